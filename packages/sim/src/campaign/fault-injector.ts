import type { SeededRandom } from "@quorate/wire/random";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { Fault, SimulationPlan } from "./simulation-plan.ts";

const DOWNTIME_MEAN_US = 250_000;
const PAUSE_MEAN_US = 250_000;
/** The mean length of a short pause, such as one for garbage collection. */
const SHORT_PAUSE_MEAN_US = 50_000;
const PARTITION_MEAN_US = 600_000;
/** Usually longer than any election timeout. */
const DISK_FAULT_MEAN_US = 700_000;
const LONG_PAUSE_MIN_US = 100_000;
const LONG_PAUSE_MAX_US = 60_000_000;
const HOUR_MS = 3_600_000;

/** Injects the faults that the plan enables, at random times. */
export class FaultInjector {
  readonly #cluster: SimCluster;
  readonly #plan: SimulationPlan;
  readonly #random: SeededRandom;
  readonly #processAndNetworkFaults: readonly (() => void)[];
  /** Disk and clock faults have their own schedule, so they do not make the others rarer. */
  readonly #diskAndClockFaults: readonly (() => void)[];
  #isActive = true;

  constructor(cluster: SimCluster, plan: SimulationPlan, random: SeededRandom) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#random = random;
    const actions: readonly (readonly [Fault, () => void])[] = [
      ["crash", () => this.#crashAndRestartLater(this.#anyNode())],
      ["crashLeader", () => this.#crashAndRestartLater(cluster.leader())],
      ["powerCut", () => this.#cutPower()],
      ["pause", () => this.#pause(this.#anyNode())],
      ["partition", () => this.#partition(this.#someNodes(), "partitions")],
      ["oneWayPartition", () => this.#partition(this.#someNodes(), "oneWayPartitions")],
      ["bridge", () => this.#partitionWithBridgeNode()],
      ["isolateLeader", () => this.#isolateLeader()],
      ["transfer", () => this.#transferLeadership()],
      ["earlyTimeout", () => this.#someNodes().forEach((node) => node.forceElectionTimeout())],
    ];
    const diskAndClockActions: readonly (readonly [Fault, () => void])[] = [
      ["diskFull", () => this.#fillDisks()],
      ["diskStall", () => this.#stallDisk(this.#leaderOrAny())],
      ["syncFailure", () => this.#failSync(this.#leaderOrAny())],
      ["readOnlyDisk", () => this.#makeReadOnly(this.#anyNode())],
      ["wipe", () => this.#cluster.wipe(this.#anyNode())],
      ["clockJump", () => this.#jumpClock(this.#anyNode())],
      ["clockStall", () => this.#stallClock(this.#leaderOrAny())],
      ["wallSkew", () => this.#skewWallClock(this.#leaderOrAny())],
      ["longPause", () => this.#pauseLong(this.#anyNode())],
      ["snapshotRot", () => cluster.rotSnapshot(this.#leaderOrAny())],
    ];
    const enabledActions = (candidates: typeof actions): readonly (() => void)[] =>
      candidates.filter(([fault]) => plan.faults.has(fault)).map(([, action]) => action);
    this.#processAndNetworkFaults = enabledActions(actions);
    this.#diskAndClockFaults = enabledActions(diskAndClockActions);
  }

  start(): void {
    const { faultGapMeanUs } = this.#plan;
    this.#scheduleNext(this.#processAndNetworkFaults, faultGapMeanUs);
    this.#scheduleNext(this.#diskAndClockFaults, 2 * faultGapMeanUs);
  }

  /** Stops injecting. Existing faults remain until {@link SimCluster.endFaults}. */
  stop(): void {
    this.#isActive = false;
    // Only a start shows whether a rotten snapshot has cost the node its data.
    for (const node of this.#cluster.nodes) {
      if (node.isDataLostOrCorrupted) this.#cluster.crash(node);
    }
  }

  #scheduleNext(actions: readonly (() => void)[], gapMeanUs: number): void {
    if (actions.length === 0) return;
    this.#afterRandomDelay(gapMeanUs, () => {
      this.#random.pick(actions)();
      this.#scheduleNext(actions, gapMeanUs);
    });
  }

  #afterRandomDelay(meanUs: number, action: () => void): void {
    this.#cluster.scheduler.schedule(1 + this.#random.exponential(meanUs), () => {
      if (this.#isActive) action();
    });
  }

  #crashAndRestartLater(node: SimNode | null): void {
    if (node === null) return;
    this.#cluster.crash(node);
    this.#afterRandomDelay(DOWNTIME_MEAN_US, () => this.#cluster.start(node));
  }

  /** Crashes all nodes at once. */
  #cutPower(): void {
    for (const node of this.#cluster.nodes) this.#crashAndRestartLater(node);
  }

  #pause(node: SimNode): void {
    if (!node.isRunning || node.isPaused) return;
    this.#cluster.coverage.add("pauses");
    node.pause();
    this.#afterRandomDelay(this.#random.pick([PAUSE_MEAN_US, SHORT_PAUSE_MEAN_US]), () =>
      node.resume(),
    );
  }

  /** Cuts `side` off from all other nodes: in both directions, or only outbound. */
  #partition(side: readonly SimNode[], kind: "partitions" | "oneWayPartitions"): void {
    const rest = this.#cluster.nodes.filter((node) => !side.includes(node));
    this.#cutLinksTemporarily(side, rest, kind);
  }

  /**
   * Splits the cluster into two halves that cannot reach each other, plus one node that both can
   * reach.
   */
  #partitionWithBridgeNode(): void {
    const [, ...partitionedNodes] = this.#random.shuffle(this.#cluster.nodes);
    const half = Math.floor(partitionedNodes.length / 2);
    this.#cutLinksTemporarily(
      partitionedNodes.slice(0, half),
      partitionedNodes.slice(half),
      "bridges",
    );
  }

  /**
   * Cuts the leader off, and sometimes also pauses it, so that it resumes unaware of any newer
   * leader.
   */
  #isolateLeader(): void {
    const leader = this.#cluster.leader();
    if (leader === null) return;
    if (this.#plan.faults.has("pause") && this.#random.chance(0.5)) this.#pause(leader);
    this.#partition([leader], this.#random.chance(0.3) ? "oneWayPartitions" : "partitions");
  }

  #cutLinksTemporarily(
    left: readonly SimNode[],
    right: readonly SimNode[],
    kind: "partitions" | "oneWayPartitions" | "bridges",
  ): void {
    if (left.length === 0 || right.length === 0) return;
    const cluster = this.#cluster;
    const traceLabel = `${formatNodeIds(left)} from ${formatNodeIds(right)}`;
    cluster.trace.record(kind === "oneWayPartitions" ? "cut one way" : "cut", null, traceLabel);
    cluster.coverage.add(kind);
    cluster.block(left, right);
    if (kind !== "oneWayPartitions") cluster.block(right, left);
    this.#afterRandomDelay(PARTITION_MEAN_US, () => {
      cluster.trace.record("join", null, traceLabel);
      cluster.unblock(left, right);
      if (kind !== "oneWayPartitions") cluster.unblock(right, left);
    });
  }

  /** Fills one disk for a while, or sometimes all disks, as if they shared a volume. */
  #fillDisks(): void {
    const { nodes } = this.#cluster;
    const filled = this.#random.chance(0.1) ? nodes : [this.#leaderOrAny()];
    for (const { id, disk } of filled) {
      this.#cluster.trace.record("full", id, 1);
      this.#cluster.coverage.add("disksFull");
      disk.trouble.isFull = true;
    }
    this.#afterRandomDelay(DISK_FAULT_MEAN_US, () => {
      for (const { id, disk } of filled) {
        this.#cluster.trace.record("full", id, 0);
        disk.trouble.isFull = false;
      }
    });
  }

  #stallDisk({ id, disk }: SimNode): void {
    const { nowUs } = this.#cluster.scheduler;
    const durationUs = this.#random.exponential(DISK_FAULT_MEAN_US * this.#random.pick([1, 8]));
    this.#cluster.trace.record("disk stall", id, durationUs);
    this.#cluster.coverage.add("disksStalled");
    disk.trouble.stalledUntilUs = Math.max(disk.trouble.stalledUntilUs, nowUs + durationUs);
  }

  #failSync({ id, disk }: SimNode): void {
    this.#cluster.trace.record("sync fails", id, 0);
    disk.trouble.failsNextSync = true;
  }

  #makeReadOnly({ id, disk }: SimNode): void {
    this.#cluster.trace.record("read-only", id, 1);
    this.#cluster.coverage.add("readOnlyDisks");
    disk.trouble.isReadOnly = true;
    this.#afterRandomDelay(DISK_FAULT_MEAN_US, () => {
      this.#cluster.trace.record("read-only", id, 0);
      disk.trouble.isReadOnly = false;
    });
  }

  #jumpClock(node: SimNode): void {
    if (!node.isRunning) return;
    this.#cluster.coverage.add("clockJumps");
    node.jumpClock(this.#random.pick([1, 200, 5000, HOUR_MS]) * this.#random.between(1, 4));
  }

  #skewWallClock({ id }: SimNode): void {
    const errorMs = this.#random.pick([2 * HOUR_MS, -2 * HOUR_MS, 5000]);
    this.#cluster.trace.record("skew", id, errorMs);
    this.#cluster.coverage.add("wallClocksSkewed");
    this.#cluster.wallClocks.skew(id, errorMs);
  }

  /** Suspends the machine, which also stops its monotonic clock. */
  #stallClock(node: SimNode): void {
    if (!node.isRunning || node.isPaused) return;
    this.#cluster.coverage.add("clockStalls");
    node.pause(true);
    this.#afterRandomDelay(PAUSE_MEAN_US, () => node.resume());
  }

  /**
   * Pauses the node for 100 ms to a minute, or until the simulation ends all faults. The duration
   * is random on a logarithmic scale.
   */
  #pauseLong(node: SimNode): void {
    if (!node.isRunning || node.isPaused) return;
    this.#cluster.coverage.add("longPauses");
    node.pause();
    const randomFraction = this.#random.below(1000) / 1000;
    const durationUs =
      LONG_PAUSE_MIN_US * (LONG_PAUSE_MAX_US / LONG_PAUSE_MIN_US) ** randomFraction;
    this.#cluster.scheduler.schedule(Math.round(durationUs), () => {
      if (this.#isActive) node.resume();
    });
  }

  #leaderOrAny(): SimNode {
    const leader = this.#random.chance(0.5) ? this.#cluster.leader() : null;
    return leader ?? this.#anyNode();
  }

  #transferLeadership(): void {
    const target = this.#random.chance(0.5) ? this.#anyNode().id : null;
    this.#cluster.leader()?.transferLeadership(target, (outcome) => {
      if (outcome.kind === "moved") this.#cluster.coverage.add("transfersMoved");
    });
  }

  #anyNode(): SimNode {
    return this.#random.pick(this.#cluster.nodes);
  }

  /** A random subset of the nodes: at least one, at most half. */
  #someNodes(): SimNode[] {
    const { nodes } = this.#cluster;
    const count = this.#random.between(1, Math.max(1, Math.floor(nodes.length / 2)));
    return this.#random.shuffle(nodes).slice(0, count);
  }
}

function formatNodeIds(nodes: readonly SimNode[]): string {
  return nodes.map((node) => node.id).join(" ");
}
