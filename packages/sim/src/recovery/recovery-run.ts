import type { SeededRandom } from "@quorate/wire/random";
import { cancelRecovery, type RecoveryError } from "@quorate/wire/recovery";
import { majorityOf } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimNode } from "../machine/sim-node.ts";
import { HEALTHY_STREAMS } from "../network/stream-faults.ts";
import { RecoveryHostGroup } from "./recovery-host-group.ts";
import { runExclusively } from "../campaign/guarded-run.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import { FaultPhase } from "../machine/testbed.ts";

const FAULT_PHASE_MAX_MS = 20_000;

/** Statistics of a run, so that a test can check that the intended situations occurred. */
export interface RecoveryReport {
  /** A hash of the run's event trace. */
  readonly digest: string;
  /** Recoveries that kept log entries beyond the known commit index. */
  readonly keptTails: number;
  /** Recoveries in which the survivors' logs differed. */
  readonly unequalLogs: number;
  /** Crashes that were timed to come just after a durable write. */
  readonly crashesAfterWrite: number;
  /** `quorate recover` commands that were killed while they applied their plan. */
  readonly killedCommands: number;
  /** How many nodes returned to the original cluster because a recovery was cancelled. */
  readonly nodesReturnedByCancel: number;
  /** The number of keys that were checked to be present at the end. */
  readonly checkedKeyCount: number;
  /**
   * Whether the lost members returned in time, so that the original cluster continued without a
   * recovery.
   */
  readonly hasOriginalClusterSurvived: boolean;
}

/**
 * One seeded run: a cluster loses its majority under load, and several uncoordinated operators run
 * `quorate recover`. Meanwhile their commands are killed, surviving members crash, and links fail.
 * In every third run, the lost members return during the recovery. In the end, every host must be a
 * voter again.
 *
 * @throws InvariantViolation
 */
export async function simulateRecovery(
  seed: number,
  onEvent: ((line: string) => void) | null = null,
  componentOverrides: NodeParts = {},
): Promise<RecoveryReport> {
  const hostGroup = new RecoveryHostGroup(
    seed,
    [3, 5, 5, 7][seed % 4] ?? 3,
    onEvent,
    componentOverrides,
  );
  const { testbed, checks } = hostGroup;
  const random = testbed.random.fork("faults");
  return await runExclusively(testbed.promiseLoop, async () => {
    await hostGroup.initialize();
    const latencyMeanUs = random.pick([150, 3000, 15_000]);
    testbed.streams.faults = { ...HEALTHY_STREAMS, latencyMeanUs };
    for (const intervalMs of [40, 90]) hostGroup.addWriter(intervalMs);
    const survivors = await loseMajority(hostGroup, random);
    const faults = new RecoveryFaults(hostGroup, survivors, random, seed % 3 === 0);
    await testbed.runFor(1000);
    await testbed.runUntil(() => hostGroup.leaders().length > 0, FAULT_PHASE_MAX_MS);
    await testbed.runFor(random.pick([500, 3000]));
    faults.stop();
    hostGroup.isWriting = false;
    const leader = await finishRecovery(hostGroup, faults.counts.nodesReturnedByCancel > 0);
    const keys = [...checks.expectedKeys(originOf(leader))];
    await hostGroup.requireKeys(hostGroup.createProgram([leader]), keys);
    const hasOriginalClusterSurvived = !checks.isRecovered(originOf(leader));
    await replaceStaleHosts(hostGroup, leader);
    const { keptTails, unequalLogs } = checks;
    return {
      digest: testbed.trace.digest(),
      keptTails,
      unequalLogs,
      ...faults.counts,
      checkedKeyCount: keys.length,
      hasOriginalClusterSurvived,
    };
  });
}

/**
 * Crashes a majority, and returns the survivors. Their logs differ: some lag, and a deposed leader
 * has uncommitted entries.
 */
async function loseMajority(
  hostGroup: RecoveryHostGroup,
  random: SeededRandom,
): Promise<SimNode[]> {
  const { testbed, hosts } = hostGroup;
  const lost = [...hosts];
  const survivorCount = hosts.length - majorityOf(hosts.length);
  const survivors = Array.from({ length: survivorCount }, () =>
    lost.splice(random.below(lost.length), 1),
  ).flat();
  await testbed.runFor(random.between(300, 1500));
  const healCallbacks: (() => void)[] = [];
  for (const host of survivors.filter(() => random.chance(0.4))) {
    healCallbacks.push(hostGroup.partition(host));
    await testbed.runFor(random.pick([20, 300, 2000]));
  }
  // Usually kill only the processes, and leave the machines on, so that connections to them fail at
  // once. A connection to a powered-off machine has to time out. Those waits use up time in which
  // the run could inject other faults.
  const hasPower = random.chance(0.8);
  for (const host of lost) host.crash(hasPower);
  for (const heal of healCallbacks) heal();
  if (!hasPower) await testbed.runFor(8000);
  return survivors;
}

/**
 * Runs concurrent recovery commands, kills or cancels some, and crashes survivors between recovery
 * steps.
 */
class RecoveryFaults {
  readonly counts = { crashesAfterWrite: 0, killedCommands: 0, nodesReturnedByCancel: 0 };
  readonly #hostGroup: RecoveryHostGroup;
  readonly #survivors: readonly SimNode[];
  readonly #random: SeededRandom;
  readonly #killCallbacks: (() => void)[] = [];
  readonly #phase: FaultPhase;

  constructor(
    hostGroup: RecoveryHostGroup,
    survivors: readonly SimNode[],
    random: SeededRandom,
    restartsLostMembers: boolean,
  ) {
    this.#hostGroup = hostGroup;
    this.#survivors = survivors;
    this.#random = random;
    this.#phase = new FaultPhase(hostGroup.testbed, this.#random);
    const crashChance = random.pick([0.2, 0.4, 0.6]);
    let writesUntilLostMembersRestart = restartsLostMembers
      ? random.between(1, 4 * survivors.length)
      : Infinity;
    hostGroup.onNonMemberWrite = (host) => {
      writesUntilLostMembersRestart -= 1;
      if (writesUntilLostMembersRestart === 0) this.#phase.after(0, () => hostGroup.startAll());
      if (!this.#phase.isActive || !random.chance(crashChance)) return;
      this.counts.crashesAfterWrite += 1;
      const target = random.chance(0.7) ? host : random.pick(survivors);
      this.#phase.after(random.pick([0, 0, random.below(30)]), () => this.#crash(target));
    };
    this.#phase.repeat([random.pick([500, 1500]), () => this.#runCommand()]);
  }

  stop(): void {
    for (const kill of this.#killCallbacks) kill();
    this.#phase.end();
    for (const host of this.#survivors) host.start();
  }

  #crash(host: SimNode): void {
    host.crash(this.#random.chance(0.7));
    const downMs = this.#random.pick([1, 200, 4000]) * this.#random.unit();
    this.#hostGroup.testbed.after(downMs, () => host.start());
  }

  #runCommand(): void {
    const [hostGroup, random] = [this.#hostGroup, this.#random];
    if (random.chance(0.25)) {
      const cancel = hostGroup.launchCommand(async (target) => {
        this.counts.nodesReturnedByCancel += (await cancelRecovery(target)).length;
      });
      this.#killCallbacks.push(cancel.kill);
      return;
    }
    const command = hostGroup.recover(random.below(500), () => {
      const stepMs = 1 + hostGroup.testbed.streams.faults.latencyMeanUs / 1000;
      const delayMs = random.unit() * random.pick([1200, 60 * stepMs]);
      if (random.chance(0.7)) hostGroup.testbed.after(delayMs, disruptCommand);
    });
    const disruptCommand = (): void => {
      if (!this.#phase.isActive || command.outcome !== null) return;
      if (random.chance(0.6)) {
        this.counts.killedCommands += 1;
        command.kill();
        return;
      }
      // Delay this command's messages to one survivor by seconds, so that other commands overtake
      // it.
      const { machine } = random.pick(this.#survivors).settings;
      hostGroup.testbed.after(
        random.below(3000),
        hostGroup.testbed.partition(command.machine, [machine]),
      );
    };
    this.#killCallbacks.push(command.kill);
  }
}

/**
 * Makes sure that the cluster has a leader once the faults have ended, and returns that leader. If
 * there is none, runs `quorate recover`. After the errors `quorum` (enough voters are up) and
 * `unfinished` (a survivor is about to join the recovered cluster), a leader must emerge unaided.
 * After `sealedQuorum`, it must emerge once this function has cancelled the unfinished recovery.
 */
async function finishRecovery(
  hostGroup: RecoveryHostGroup,
  wasCancelled: boolean,
): Promise<SimNode> {
  await hostGroup.testbed.runFor(3000);
  const recover = async () =>
    hostGroup.leaders().length > 0 ? "ok" : await hostGroup.waitForOutcome(hostGroup.recover());
  let outcome = await recover();
  const stranded = outcome !== "ok" && wasCancelled ? strandedByCancel(hostGroup, outcome) : [];
  if (stranded.length > 0) {
    for (const host of stranded) host.crash(true);
    outcome = await recover();
  }
  if (outcome !== "ok" && outcome.code === "sealedQuorum") {
    await hostGroup.waitForOutcome(hostGroup.launchCommand(cancelRecovery));
  } else if (outcome !== "ok") {
    requireInvariant(outcome.code === "quorum" || outcome.code === "unfinished", "Liveness", () =>
      [`recover fails: ${outcome.message}`, ...outcome.why].join("\n"),
    );
  }
  await hostGroup.until("a node leads", () => hostGroup.leaders().length > 0);
  return hostGroup.leaders().reduce((a) => a).host;
}

/**
 * One operator's cancel can unseal some founders while another's apply reserves the rest. Such a
 * reservation then names directories that are gone. Its node cannot tell them from lost disks on
 * which that cluster has run, so it is right to refuse every later plan. The refusal says to give
 * the node up, and the recovery must then succeed without it.
 */
function strandedByCancel({ hosts }: RecoveryHostGroup, { why }: RecoveryError): SimNode[] {
  return hosts.filter((host) =>
    why.some((line) =>
      line.startsWith(`${host.address}: ${host.host} was reserved for a cluster with`),
    ),
  );
}

/**
 * Wipes every host whose data is not from the leader's cluster. Each must then rejoin
 * automatically.
 */
async function replaceStaleHosts(hostGroup: RecoveryHostGroup, leader: SimNode): Promise<void> {
  const staleHosts = hostGroup.hosts.filter((host) => originOf(host) !== originOf(leader));
  for (const host of staleHosts) host.swapDisk();
  for (const host of staleHosts) host.start();
  await hostGroup.until("every host is a voter", () =>
    hostGroup
      .leaders()
      .some(
        ({ status }) =>
          status.members.filter(({ voter }) => voter).length === hostGroup.hosts.length,
      ),
  );
}

/**
 * The id of the cluster that a host's data belongs to (its "origin"). A recovery assigns a new id,
 * so the old cluster and the recovered cluster can be told apart.
 */
function originOf({ volume }: SimNode): string {
  return volume.member?.plan.configuration.origin?.id ?? "";
}
