import type { ClusterState } from "./cluster-state.ts";
import { newestLineNumber } from "./event-feed.ts";

/**
 * The cluster as the dashboard saw it at one moment. Successive moments share the objects that did
 * not change.
 */
export interface ClusterMoment {
  readonly atMs: number;
  readonly cluster: ClusterState;
}

/**
 * The minimum time between two stored moments when the only change is that the nodes' logs have
 * grown.
 */
const LOG_GROWTH_INTERVAL_MS = 1000;

/**
 * The moments available for rewinding: one per event or role change, and periodic ones as logs
 * grow.
 */
export class RewindBuffer {
  readonly #moments: ClusterMoment[] = [];
  readonly #capacity: number;

  /** Beyond `capacity` moments, the oldest are evicted. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Ordered by strictly increasing time. */
  get moments(): readonly ClusterMoment[] {
    return this.#moments;
  }

  get isFull(): boolean {
    return this.#moments.length >= this.#capacity;
  }

  /**
   * Stores `currentMoment` if something has happened since the last stored moment. Nothing is
   * stored until the members are known and the dashboard is no longer connecting to any voter.
   */
  addIfChanged(currentMoment: ClusterMoment): void {
    const last = this.#moments.at(-1);
    const { report, connectingVoters } = currentMoment.cluster;
    if (
      last === undefined
        ? report.members.length > 0 && connectingVoters === 0
        : hasChanged(last, currentMoment)
    ) {
      this.add(currentMoment);
    }
  }

  add(currentMoment: ClusterMoment): void {
    if (currentMoment.atMs === this.#moments.at(-1)?.atMs) this.#moments.pop();
    else if (this.isFull) this.#moments.shift();
    this.#moments.push(currentMoment);
  }

  /** Index of the last moment at or before `atMs`; -1 if none. */
  indexAt(atMs: number): number {
    return this.#moments.findLastIndex((moment) => moment.atMs <= atMs);
  }

  /** The moment `steps` after `from` (before it, if negative), clamped to those that are kept. */
  stepFrom(from: ClusterMoment, steps: number): ClusterMoment {
    const position = this.indexAt(from.atMs);
    const stepsBackFromBetweenMoments = steps < 0 && this.#moments[position]?.atMs !== from.atMs;
    const targetPosition = position + steps + (stepsBackFromBetweenMoments ? 1 : 0);
    const found =
      this.#moments[Math.max(0, Math.min(targetPosition, this.#moments.length - 1))] ?? from;
    return steps > 0 && found.atMs < from.atMs ? from : found;
  }

  /** The next or previous moment at which the leader changed; null if none. */
  findLeaderChange({ atMs }: ClusterMoment, direction: 1 | -1): ClusterMoment | null {
    const changes = this.#moments.filter(
      ({ cluster }, at) =>
        at > 0 &&
        cluster.timeline.leaderPeriods !== this.#moments[at - 1]?.cluster.timeline.leaderPeriods,
    );
    return (
      (direction > 0
        ? changes.find((moment) => moment.atMs > atMs)
        : changes.findLast((moment) => moment.atMs < atMs)) ?? null
    );
  }
}

function hasChanged(
  { cluster: before, atMs: beforeMs }: ClusterMoment,
  { cluster, atMs }: ClusterMoment,
): boolean {
  const { rolePeriods, leaderPeriods } = cluster.timeline;
  if (newestLineNumber(cluster.feed) !== newestLineNumber(before.feed)) return true;
  if (
    rolePeriods !== before.timeline.rolePeriods ||
    leaderPeriods !== before.timeline.leaderPeriods
  ) {
    return true;
  }
  return (
    atMs - beforeMs >= LOG_GROWTH_INTERVAL_MS && logFingerprint(cluster) !== logFingerprint(before)
  );
}

function logFingerprint({ report }: ClusterState): string {
  return report.nodes
    .map(({ lastLogIndex, commitIndex }) => `${lastLogIndex} ${commitIndex}`)
    .join();
}
