import { InitError } from "@quorate/wire/founding";
import type { SeededRandom } from "@quorate/wire/random";
import { majorityOf } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { CALM_STREAMS } from "../network/stream-faults.ts";
import { RestoreChoices } from "./restore-choices.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { SIM_REPLACE_MS } from "./host-group.ts";
import { SimSite } from "./sim-site.ts";
import { alone } from "../campaign/guarded-run.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import { FaultPhase } from "../machine/stage.ts";

const FAULTS_MS = 30_000;

/** What happened in a run, so that a test can tell that it was not trivial. */
export interface FoundingReport {
  readonly digest: string;
  /** Disks lost before any leader, and after. */
  readonly earlyWipes: number;
  readonly lateWipes: number;
  readonly replacements: number;
  readonly writes: number;
  /** A majority of the disks was lost, and the rest never had a leader again. */
  readonly endedWithoutQuorum: boolean;
}

/**
 * One seeded run of racing and interrupted inits, crashes, wipes and partitions. Most runs keep a
 * majority of the disks, and must end with every host a voter. The others keep only one disk, and
 * must merely never found a second lineage. With `restores`, the inits restore two different backups
 * or none, and the cluster must end with the data of one backup.
 *
 * @throws InvariantViolation
 */
export async function simulateFounding(
  seed: number,
  onEvent: ((line: string) => void) | null = null,
  restores = false,
  parts: NodeParts = {},
): Promise<FoundingReport> {
  const site = new SimSite(seed, seed % 5 === 0 ? 5 : 3, onEvent, parts);
  const faults = new FoundingFaults(site, seed % 4 !== 3);
  const { stage } = site;
  const choices = restores ? new RestoreChoices(site, faults.anchor) : null;
  return await alone(stage.promises, async () => {
    site.startAll();
    site.keepWriting();
    faults.start();
    await stage.runFor(FAULTS_MS);
    faults.stop();
    await choices?.settle();
    const outcome = await site.initialize();
    const isLost = outcome instanceof InitError;
    requireInvariant(!isLost || !faults.hasKeptMajority, "Liveness", () =>
      isLost ? [`init fails: ${outcome.message}`, ...outcome.why].join("\n") : "",
    );
    site.keepConfirming();
    if (faults.hasKeptMajority) await site.untilVoters();
    await stage.runFor(2 * SIM_REPLACE_MS);
    if (site.leader() !== null) await site.checkWrites();
    if (site.leader() !== null) await choices?.check();
    return {
      digest: stage.trace.digest(),
      ...faults.wipes,
      replacements: site.hosts.filter((host) => host.status()?.nodeId.includes(".") === true)
        .length,
      writes: site.acknowledgedCount,
      endedWithoutQuorum: isLost,
    };
  });
}

/** Faults at random times, and aimed at the moments just after a step of founding or joining. */
class FoundingFaults {
  readonly wipes = { earlyWipes: 0, lateWipes: 0 };
  hasKeptMajority = true;
  readonly #site: SimSite;
  readonly #random: SeededRandom;
  readonly #keepsMajority: boolean;
  /** Keeps its disk. With all disks gone, a new lineage is what `init` is for. */
  readonly anchor: SimNode;
  /** Hosts that have lost a disk, and do not vote again yet. */
  readonly #wiped = new Set<SimNode>();
  #hasLed = false;
  readonly #phase: FaultPhase;

  constructor(site: SimSite, keepsMajority: boolean) {
    this.#site = site;
    this.#random = site.stage.random.fork("faults");
    this.#phase = new FaultPhase(site.stage, this.#random);
    this.#keepsMajority = keepsMajority;
    this.anchor = this.#random.pick(site.hosts);
  }

  start(): void {
    const site = this.#site;
    const random = this.#random;
    site.stage.streams.faults = {
      ...CALM_STREAMS,
      latencyMeanUs: random.pick([150, 3000, 20_000]),
      resetChance: random.pick([0, 0, 0.01]),
    };
    const aimChance = random.pick([0.1, 0.3, 0.6]);
    const aim = (host: SimNode): void => {
      if (!random.chance(aimChance)) return;
      const target = random.chance(0.5) ? host : random.pick(site.hosts);
      this.#phase.after(random.pick([0, 0, random.below(50)]), () => this.#strike(target));
    };
    site.onWritten = (host) => {
      // The first record of a blank disk is no step: a fault there would only repeat itself.
      if (host.volume.member !== null || host.volume.record?.reservations.length !== 0) aim(host);
    };
    site.onChange = aim;
    this.#phase.repeat(
      [random.pick([1500, 5000]), () => this.#strike(random.pick(site.hosts))],
      [random.pick([300, 2000]), () => this.#runInit()],
    );
  }

  stop(): void {
    this.#phase.end();
    this.#site.startAll();
  }

  /** Several at once, some killed midway, and some with messages that arrive seconds late. */
  #runInit(): void {
    const { stage, hosts } = this.#site;
    const random = this.#random;
    this.#hasLed ||= this.#site.leader() !== null;
    if (this.#hasLed && random.chance(0.7)) return;
    for (let count = random.between(1, 2); count > 0; count--) {
      const { machine, kill } = this.#site.init(6000, random.pick(hosts).address);
      const stepMs = stage.streams.faults.latencyMeanUs / 1000;
      stage.after(random.unit() * 40 * stepMs, () => {
        if (random.chance(0.5)) {
          kill();
        } else if (this.#phase.isOn) {
          const { machine: slow } = random.pick(hosts).settings;
          stage.streams.block(machine, slow);
          stage.after(random.below(3000), () => stage.streams.unblock(machine, slow));
        }
      });
    }
  }

  #strike(host: SimNode): void {
    const { stage } = this.#site;
    const random = this.#random;
    const kind = random.pick(["crash", "wipe", "wipe", "cut"]);
    if (kind === "cut") {
      stage.after(random.below(2 * SIM_REPLACE_MS), this.#site.cut(host));
      return;
    }
    if (kind === "wipe" && this.#mayWipe(host)) this.#wipe(host);
    else host.crash(random.chance(0.7));
    stage.after(random.pick([1, 50, 1000, 12_000]) * random.unit(), () => host.start());
  }

  #mayWipe(host: SimNode): boolean {
    const site = this.#site;
    for (const wiped of this.#wiped) if (site.isVoter(wiped)) this.#wiped.delete(wiped);
    const kept = site.hosts.length - new Set([...this.#wiped, host]).size;
    if (host === this.anchor) return false;
    if (kept >= majorityOf(site.hosts.length)) return true;
    this.hasKeptMajority &&= this.#keepsMajority;
    return !this.#keepsMajority;
  }

  #wipe(host: SimNode): void {
    this.#hasLed ||= this.#site.leader() !== null;
    this.wipes[this.#hasLed ? "lateWipes" : "earlyWipes"] += 1;
    this.#wiped.add(host);
    host.swapDisk();
  }
}
