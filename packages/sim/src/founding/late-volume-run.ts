import { InitError } from "@quorate/wire/founding";
import type { SeededRandom } from "@quorate/wire/random";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimNode } from "../machine/sim-node.ts";
import { SIM_AUTO_REPLACE_MS } from "./host-group.ts";
import { SimBootstrapHosts } from "./sim-bootstrap-hosts.ts";
import type { SimVolume } from "../disk/sim-volume.ts";
import { runExclusively } from "../campaign/guarded-run.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import { FaultPhase } from "../machine/testbed.ts";

const FAULT_PHASE_MS = 45_000;
const CLUSTER_SIZES = [7, 3, 4, 5] as const;

/** Statistics of a run, so that a test can check that the intended faults occurred. */
export interface LateVolumeReport {
  readonly digest: string;
  /** Times that a host booted before its data volume was mounted. */
  readonly lateBoots: number;
  /** Volumes that were mounted while their node was running without data, waiting to join. */
  readonly mountsWhileWaiting: number;
  /** Volumes that were mounted too late: their host had already rejoined as a new voter. */
  readonly returnsAfterReplacement: number;
  /**
   * Volumes that were mounted while their node was waiting for an operator to approve its request
   * to join.
   */
  readonly returnsWhileHeld: number;
}

/**
 * One seeded run in which hosts boot before their data volume is mounted, amid crashes, partitions
 * and lost disks. Once every volume is mounted again, the cluster must serve without an operator's
 * help, and no leftover learner may need removing by hand.
 *
 * @throws InvariantViolation
 */
export async function simulateLateVolumes(
  seed: number,
  onEvent: ((line: string) => void) | null = null,
  parts: NodeParts = {},
): Promise<LateVolumeReport> {
  const site = new SimBootstrapHosts(
    seed,
    CLUSTER_SIZES[seed % CLUSTER_SIZES.length] ?? 3,
    onEvent,
    parts,
  );
  const faults = new VolumeFaults(site);
  const { testbed } = site;
  return await runExclusively(testbed.promiseLoop, async () => {
    site.startAll();
    const outcome = await site.initAndWait();
    requireInvariant(!(outcome instanceof InitError), "Liveness", () => "init fails");
    await site.untilVoters();
    site.keepWriting();
    faults.start();
    await testbed.runFor(FAULT_PHASE_MS);
    faults.stop();
    await site.until("the cluster has a leader on its volumes", () => site.leaderStatus() !== null);
    await site.requestWithRetries((client) => client.put("after", "the volumes are back"));
    site.keepApprovingJoins();
    await site.until("every host votes with its volume", () => {
      for (const host of site.hosts) faults.wipeIfReplaced(host);
      return (
        site.committedMembers()?.length === site.hosts.length && faults.areAllMountedAndVoting()
      );
    });
    await site.untilVoters();
    await site.checkAcknowledgedWrites();
    return { digest: testbed.trace.digest(), ...faults.counts };
  });
}

class VolumeFaults {
  readonly counts = {
    lateBoots: 0,
    mountsWhileWaiting: 0,
    returnsAfterReplacement: 0,
    returnsWhileHeld: 0,
  };
  readonly #site: SimBootstrapHosts;
  readonly #random: SeededRandom;
  /** The volumes that are not mounted. */
  readonly #unmountedVolumes = new Map<SimNode, SimVolume>();
  /**
   * What each host wrote to its root disk while its volume was missing. Mounting the volume hides
   * these files.
   */
  readonly #rootDisks = new Map<SimNode, SimVolume>();
  readonly #phase: FaultPhase;

  constructor(site: SimBootstrapHosts) {
    this.#site = site;
    this.#random = site.testbed.random.fork("volumes");
    this.#phase = new FaultPhase(site.testbed, this.#random);
  }

  start(): void {
    const site = this.#site;
    const random = this.#random;
    const anyHost = (): SimNode => random.pick(site.hosts);
    const mountChance = random.pick([0, 0.15, 0.4]);
    // A host that boots without its volume joins as a new member, and replaces the member that the
    // host ran before. To provoke races, mount a missing volume or crash the leader just as the new
    // member is added or promoted.
    site.onConfigurationAppended = (leader) => {
      const hostsWithoutVolume = [...this.#unmountedVolumes.keys()];
      if (hostsWithoutVolume.length > 0 && random.chance(mountChance)) {
        this.#phase.after(random.pick([0, 1, 20]), () =>
          this.#mount(random.pick(hostsWithoutVolume)),
        );
      }
      if (random.chance(0.1)) this.#phase.after(random.below(20), () => this.#restart(leader));
    };
    this.#phase.repeat(
      [random.pick([700, 2000]), () => this.#bootWithoutVolume(anyHost())],
      [random.pick([4000, 15_000]), () => this.#injectFault(anyHost())],
      [random.pick([2000, 20_000]), () => this.#actAsOperator(anyHost())],
    );
  }

  stop(): void {
    this.#phase.end();
    for (const host of this.#unmountedVolumes.keys()) this.#mount(host);
    this.#site.startAll();
  }

  /** Whether every host has its volume mounted and is a voter. */
  areAllMountedAndVoting(): boolean {
    return (
      this.#unmountedVolumes.size === 0 &&
      this.#site.hosts.every((host) => this.#site.isVoter(host))
    );
  }

  /**
   * If the member stored on the host's volume has been replaced, wipes the volume and restarts the
   * host, as `quorate status` advises.
   */
  wipeIfReplaced(host: SimNode): void {
    if (this.#unmountedVolumes.has(host) || host.status()?.retired !== true) return;
    host.swapDisk();
    host.start();
  }

  #bootWithoutVolume(host: SimNode): void {
    const site = this.#site;
    const random = this.#random;
    // If any host is not a voter, skip this fault 90% of the time. When several hosts lack their
    // data at once, no quorum may be left to replace them.
    const mayBoot = site.hosts.every((one) => site.isVoter(one)) || random.chance(0.1);
    if (!mayBoot || this.#unmountedVolumes.has(host)) return;
    this.counts.lateBoots += 1;
    const rootDisk = random.chance(0.5) ? this.#rootDisks.get(host) : undefined;
    this.#unmountedVolumes.set(host, host.swapDisk(rootDisk));
    host.start();
    const mountDelayMs = random.pick([2, 6, 15, 30]) * SIM_AUTO_REPLACE_MS * random.unit();
    this.#phase.after(mountDelayMs, () => this.#mount(host));
  }

  #mount(host: SimNode): void {
    const volume = this.#unmountedVolumes.get(host);
    if (volume === undefined) return;
    const waiting = host.waitingStatus();
    if (waiting !== null) this.counts.mountsWhileWaiting += 1;
    if (waiting?.text.includes("an operator") === true) this.counts.returnsWhileHeld += 1;
    if (this.#site.isVoter(host)) this.counts.returnsAfterReplacement += 1;
    this.#unmountedVolumes.delete(host);
    this.#rootDisks.set(host, host.volume);
    host.mount(volume);
  }

  #injectFault(host: SimNode): void {
    const kind = this.#random.pick(["crash", "crash", "cut", "loss"]);
    if (kind === "cut") {
      this.#site.testbed.after(
        this.#random.below(2 * SIM_AUTO_REPLACE_MS),
        this.#site.partition(host),
      );
      return;
    }
    // Wipe a disk only if no voter is missing. Otherwise the quorum could be lost whatever the
    // leader does.
    if (kind === "loss" && this.areAllMountedAndVoting()) host.swapDisk();
    this.#restart(host);
  }

  /**
   * Simulates an operator who looks after a host whose volume is mounted. A member that
   * automatically replaced another is `provisional` until an operator confirms the replacement with
   * `promote`.
   */
  #actAsOperator(host: SimNode): void {
    if (this.#unmountedVolumes.has(host)) return;
    this.wipeIfReplaced(host);
    const id = host.volume.member?.id;
    const member = this.#site.committedMembers()?.find((one) => one.id === id);
    if (member?.provisional === true) this.#site.changeMembers({ kind: "promote", id: member.id });
  }

  #restart(host: SimNode): void {
    host.crash(this.#random.chance(0.7));
    this.#phase.after(this.#random.pick([50, 1000, 6000]) * this.#random.unit(), () =>
      host.start(),
    );
  }
}
