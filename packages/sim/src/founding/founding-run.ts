import { InitError } from "@quorate/wire/founding";
import type { SeededRandom } from "@quorate/wire/random";
import { majorityOf } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { HEALTHY_STREAMS } from "../network/stream-faults.ts";
import { CompetingRestores } from "./competing-restores.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { SIM_AUTO_REPLACE_MS } from "./host-group.ts";
import { SimBootstrapHosts } from "./sim-bootstrap-hosts.ts";
import { runExclusively } from "../campaign/guarded-run.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import { FaultPhase } from "../machine/testbed.ts";

const FAULT_PHASE_MS = 30_000;

/**
 * Statistics of one simulated cluster bootstrap, so that a test can check that the intended faults
 * occurred.
 */
export interface BootstrapReport {
  /** A hash of the run's events. The same seed must produce the same hash. */
  readonly digest: string;
  /** Disks wiped before the first leader was elected. `lateWipes` counts those wiped afterwards. */
  readonly earlyWipes: number;
  readonly lateWipes: number;
  /**
   * How many hosts ended up as a new member that replaces their earlier one, as happens after a
   * disk wipe. The new member's node id has the form `NAME.SUFFIX`.
   */
  readonly replacementMemberCount: number;
  readonly writes: number;
  /** Whether a majority of the disks was lost, and the remaining hosts never elected a leader again. */
  readonly endedWithoutQuorum: boolean;
}

/**
 * Simulates the creation of a cluster, with racing and interrupted `init` commands, crashes, disk
 * wipes and partitions. In most runs a majority of the disks stays intact, and every host must end
 * as a voter. In the other runs all disks but one may be wiped, and the only requirement is that no
 * second, independent cluster is created.
 * With `restoresBackups`, each `init` restores one of two different backups or none, and the
 * cluster must end with the data of one backup.
 * @throws InvariantViolation
 */
export async function simulateBootstrap(
  seed: number,
  onEvent: ((line: string) => void) | null = null,
  restoresBackups = false,
  componentOverrides: NodeParts = {},
): Promise<BootstrapReport> {
  const site = new SimBootstrapHosts(seed, seed % 5 === 0 ? 5 : 3, onEvent, componentOverrides);
  const faults = new BootstrapFaults(site, seed % 4 !== 3);
  const { testbed } = site;
  const competingRestores = restoresBackups
    ? new CompetingRestores(site, faults.neverWipedHost)
    : null;
  return await runExclusively(testbed.promiseLoop, async () => {
    site.startAll();
    site.keepWriting();
    faults.start();
    await testbed.runFor(FAULT_PHASE_MS);
    faults.stop();
    await competingRestores?.waitForInits();
    const outcome = await site.initAndWait();
    const hasInitFailed = outcome instanceof InitError;
    requireInvariant(!hasInitFailed || !faults.hasKeptMajority, "Liveness", () =>
      hasInitFailed ? [`init fails: ${outcome.message}`, ...outcome.why].join("\n") : "",
    );
    site.keepApprovingJoins();
    if (faults.hasKeptMajority) await site.untilVoters();
    await testbed.runFor(2 * SIM_AUTO_REPLACE_MS);
    if (site.leaderStatus() !== null) await site.checkAcknowledgedWrites();
    if (site.leaderStatus() !== null) await competingRestores?.check();
    return {
      digest: testbed.trace.digest(),
      ...faults.wipes,
      replacementMemberCount: site.hosts.filter(
        (host) => host.status()?.nodeId.includes(".") === true,
      ).length,
      writes: site.acknowledgedCount,
      endedWithoutQuorum: hasInitFailed,
    };
  });
}

/** Injects faults at random times, and just after each step of creating or joining the cluster. */
class BootstrapFaults {
  readonly wipes = { earlyWipes: 0, lateWipes: 0 };
  hasKeptMajority = true;
  readonly #site: SimBootstrapHosts;
  readonly #random: SeededRandom;
  readonly #mustKeepMajority: boolean;
  /**
   * The one host whose disk is never wiped. If every disk were lost, it would be correct for `init`
   * to create a second cluster, which the simulation would report as a violation.
   */
  readonly neverWipedHost: SimNode;
  /** Hosts whose disk was wiped, and that have not yet become voters again. */
  readonly #wipedHosts = new Set<SimNode>();
  #hasHadLeader = false;
  readonly #phase: FaultPhase;

  constructor(site: SimBootstrapHosts, mustKeepMajority: boolean) {
    this.#site = site;
    this.#random = site.testbed.random.fork("faults");
    this.#phase = new FaultPhase(site.testbed, this.#random);
    this.#mustKeepMajority = mustKeepMajority;
    this.neverWipedHost = this.#random.pick(site.hosts);
  }

  start(): void {
    const site = this.#site;
    const random = this.#random;
    site.testbed.streams.faults = {
      ...HEALTHY_STREAMS,
      latencyMeanUs: random.pick([150, 3000, 20_000]),
      resetChance: random.pick([0, 0, 0.01]),
    };
    const faultChance = random.pick([0.1, 0.3, 0.6]);
    const maybeScheduleFault = (host: SimNode): void => {
      if (!random.chance(faultChance)) return;
      const target = random.chance(0.5) ? host : random.pick(site.hosts);
      this.#phase.after(random.pick([0, 0, random.below(50)]), () => this.#injectFault(target));
    };
    site.onNonMemberWrite = (host) => {
      // Inject no fault after a node's first write to a blank disk. A wipe would make the node
      // repeat that write, which could trigger another wipe, and so on. A write counts as the first
      // if the node is not a member, and has not yet promised any `init` command to join its
      // cluster. `reservations` lists those promises.
      if (host.volume.member !== null || host.volume.record?.reservations.length !== 0) {
        maybeScheduleFault(host);
      }
    };
    site.onConfigurationAppended = maybeScheduleFault;
    this.#phase.repeat(
      [random.pick([1500, 5000]), () => this.#injectFault(random.pick(site.hosts))],
      [random.pick([300, 2000]), () => this.#runRacingInits()],
    );
  }

  stop(): void {
    this.#phase.end();
    this.#site.startAll();
  }

  /**
   * Starts one or two `quorate init` commands at once. Midway, each command is either killed, or
   * has its messages to one host delayed by up to 3 s.
   */
  #runRacingInits(): void {
    const { testbed, hosts } = this.#site;
    const random = this.#random;
    this.#hasHadLeader ||= this.#site.leaderStatus() !== null;
    if (this.#hasHadLeader && random.chance(0.7)) return;
    for (let count = random.between(1, 2); count > 0; count--) {
      const { machine, kill } = this.#site.init(6000, random.pick(hosts).address);
      const meanLatencyMs = testbed.streams.faults.latencyMeanUs / 1000;
      testbed.after(random.unit() * 40 * meanLatencyMs, () => {
        if (random.chance(0.5)) {
          kill();
        } else if (this.#phase.isActive) {
          const { machine: delayedMachine } = random.pick(hosts).settings;
          testbed.streams.block(machine, delayedMachine);
          testbed.after(random.below(3000), () => testbed.streams.unblock(machine, delayedMachine));
        }
      });
    }
  }

  #injectFault(host: SimNode): void {
    const { testbed } = this.#site;
    const random = this.#random;
    const kind = random.pick(["crash", "wipe", "wipe", "cut"]);
    if (kind === "cut") {
      testbed.after(random.below(2 * SIM_AUTO_REPLACE_MS), this.#site.partition(host));
      return;
    }
    if (kind === "wipe" && this.#mayWipe(host)) this.#wipe(host);
    else host.crash(random.chance(0.7));
    testbed.after(random.pick([1, 50, 1000, 12_000]) * random.unit(), () => host.start());
  }

  /**
   * Whether the host's disk may be wiped now. As a side effect, this clears `hasKeptMajority` if
   * the wipe is allowed and leaves no majority of intact disks.
   */
  #mayWipe(host: SimNode): boolean {
    const site = this.#site;
    for (const wiped of this.#wipedHosts) if (site.isVoter(wiped)) this.#wipedHosts.delete(wiped);
    const intactDisks = site.hosts.length - new Set([...this.#wipedHosts, host]).size;
    if (host === this.neverWipedHost) return false;
    if (intactDisks >= majorityOf(site.hosts.length)) return true;
    this.hasKeptMajority &&= this.#mustKeepMajority;
    return !this.#mustKeepMajority;
  }

  #wipe(host: SimNode): void {
    this.#hasHadLeader ||= this.#site.leaderStatus() !== null;
    this.wipes[this.#hasHadLeader ? "lateWipes" : "earlyWipes"] += 1;
    this.#wipedHosts.add(host);
    host.swapDisk();
  }
}
