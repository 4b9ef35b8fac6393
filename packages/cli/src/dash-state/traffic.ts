import type { LogIndex, NodeId, NodeStatus } from "@quorate/wire";
import { roundTripBetween } from "../cluster/health/node-health.ts";
import type { NodeLink } from "./node-link.ts";

/** The time between samples. Each sample is one point in the traffic graphs. */
const SAMPLE_INTERVAL_MS = 500;

/** How far back the graphs reach. */
export const TRAFFIC_SPAN_MS = 30_000;

const SAMPLES_MAX = TRAFFIC_SPAN_MS / SAMPLE_INTERVAL_MS;

/** Counters of one process, from which rates are computed. */
interface ProcessCounters {
  readonly writesApplied: number;
  readonly readsServed: number;
}

/** The cluster's traffic during one sample interval. Unknown values are null. */
export interface TrafficSample {
  readonly atMs: number;
  readonly writesPerSecond: number | null;
  readonly readsPerSecond: number | null;
  /**
   * The leader's latencies. Null while there are no writes, because an idle leader keeps reporting
   * its old values.
   */
  readonly commitP50Ms: number | null;
  readonly commitP99Ms: number | null;
  readonly persistP50Ms: number | null;
  readonly persistP99Ms: number | null;
  /** The number of entries in the leader's log after its commit index. */
  readonly uncommitted: number | null;
  /** The round-trip time from the leader to each follower. */
  readonly roundTripsMs: ReadonlyMap<NodeId, number | null>;
  /** Last index of the longest log; 0 if unknown. */
  readonly lastIndex: LogIndex;
  /**
   * Each node's counters, keyed by `bootId`, which is unique to one run of a process. Keying by
   * node id would give a negative rate after a restart, which resets the counters.
   */
  readonly counters: ReadonlyMap<string, ProcessCounters>;
}

/** Appends a new sample if the last one is old enough. */
export function addSample(
  samples: readonly TrafficSample[],
  links: Iterable<NodeLink>,
  atMs: number,
): readonly TrafficSample[] {
  const previousSample = samples.at(-1);
  if (previousSample !== undefined && atMs - previousSample.atMs < SAMPLE_INTERVAL_MS) {
    return samples;
  }
  return [...samples.slice(1 - SAMPLES_MAX), takeSample(previousSample, links, atMs)];
}

function takeSample(
  previousSample: TrafficSample | undefined,
  links: Iterable<NodeLink>,
  atMs: number,
): TrafficSample {
  const counters = new Map<string, ProcessCounters>();
  const elapsedSeconds = previousSample === undefined ? 0 : (atMs - previousSample.atMs) / 1000;
  let writesPerSecond: number | null = null;
  let readsPerSecond: number | null = null;
  const liveStatuses = [...links].flatMap(({ linkState, status }) =>
    linkState === "live" ? (status ?? []) : [],
  );
  // Remove duplicates. Each link is one of the dashboard's connections, and with a load balancer
  // two connections may lead to the same node.
  const statuses = liveStatuses.filter(
    (status) => status === liveStatuses.find(({ bootId }) => bootId === status.bootId),
  );
  const [leader = null] = statuses
    .filter(({ role }) => role === "leader")
    .toSorted((a, b) => b.currentTerm - a.currentTerm);
  for (const status of statuses) {
    counters.set(status.bootId, {
      writesApplied: status.writesApplied,
      readsServed: status.readsServed,
    });
    const previousCounters = previousSample?.counters.get(status.bootId);
    if (previousCounters !== undefined && elapsedSeconds > 0) {
      // Prefer the leader's write rate. Every node applies every write, but a node that is catching
      // up applies them in a burst, which would overstate the rate.
      const applied = Math.max(0, status.writesApplied - previousCounters.writesApplied);
      if (leader === null || status === leader) {
        writesPerSecond = Math.max(writesPerSecond ?? 0, applied / elapsedSeconds);
      }
      readsPerSecond =
        (readsPerSecond ?? 0) +
        Math.max(0, status.readsServed - previousCounters.readsServed) / elapsedSeconds;
    }
  }
  return {
    atMs,
    writesPerSecond,
    readsPerSecond,
    ...latenciesOf((writesPerSecond ?? 0) > 0 ? leader : null),
    uncommitted: leader === null ? null : leader.lastLogIndex - leader.commitIndex,
    roundTripsMs: new Map(
      statuses.map((peer) => [peer.nodeId, roundTripBetween(leader, peer.nodeId, peer)]),
    ),
    lastIndex: Math.max(0, ...statuses.map(({ lastLogIndex }) => lastLogIndex)),
    counters,
  };
}

function latenciesOf(
  leader: NodeStatus | null,
): Pick<TrafficSample, `${"commit" | "persist"}P${50 | 99}Ms`> {
  return {
    commitP50Ms: leader?.commitP50Ms ?? null,
    commitP99Ms: leader?.commitP99Ms ?? null,
    persistP50Ms: leader?.persistP50Ms ?? null,
    persistP99Ms: leader?.persistP99Ms ?? null,
  };
}

/** Mean rate over about the last two seconds, ignoring unknown values. */
export function recentRate(
  samples: readonly TrafficSample[],
  rate: "writesPerSecond" | "readsPerSecond",
): number | null {
  const knownRates = samples.slice(-4).flatMap((sample) => sample[rate] ?? []);
  return knownRates.length === 0
    ? null
    : knownRates.reduce((sum, value) => sum + value, 0) / knownRates.length;
}
