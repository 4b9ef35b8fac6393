import { isSlow, type NodeId, type NodeStatus } from "@quorate/wire";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import type { NodeRecord, TraceEvent } from "../../playback/trace-event.ts";
import { type LiveFrame, buildLiveFrame } from "./live-frame.ts";
import { observedFacts } from "./observed-facts.ts";
import { type Inspector, TraceTailer } from "./trace-tailer.ts";

/** The animation uses events up to this old. No election or write that it shows takes longer. */
const WINDOW_MS = 30_000;
const RETRY_MS = 1000;
/**
 * An estimated clock skew below this is ignored. The skew is estimated from the timestamp of the
 * node's last trace record, so a slightly old record looks like a small skew.
 */
const SKEW_MIN_MS = 200;

interface PollState {
  nextReadMs: number;
  problem: string | null;
  /** The processes whose traces have been read. */
  readonly bootIds: Set<string>;
}

/**
 * Polls the Raft event traces of nodes that run in slow mode (`up --slow`), so that the dashboard
 * can animate them. Other nodes are never polled.
 */
export class LiveTraces {
  readonly #inspect: (address: string) => Inspector;
  readonly #nowMs: () => number;
  readonly #nodes = new Map<string, PollState>();
  /** For each node, when the last successful read of its trace began. */
  readonly #readUntilMs = new Map<NodeId, number>();
  #tailer: TraceTailer;
  #generation = 0;

  constructor(inspect: (address: string) => Inspector, nowMs: () => number) {
    this.#inspect = inspect;
    this.#nowMs = nowMs;
    this.#tailer = new TraceTailer(nowMs);
  }

  get isPolling(): boolean {
    return this.#nodes.size > 0;
  }

  /**
   * Fetches new trace records from each node that has no request in flight. Call it for every
   * frame.
   */
  poll({ links, generation }: ClusterState): void {
    if (generation !== this.#generation) {
      this.#generation = generation;
      this.#nodes.clear();
      this.#tailer = new TraceTailer(this.#nowMs);
    }
    for (const address of this.#nodes.keys()) if (!links.has(address)) this.#nodes.delete(address);
    for (const { address, status, verdict: linkState } of links.values()) {
      if (status === null || !isSlow(status)) continue;
      const node = this.#nodes.get(address) ?? { nextReadMs: 0, problem: null, bootIds: new Set() };
      this.#nodes.set(address, node);
      if (linkState !== "live" || status.members.length === 0) node.problem = null;
      else if (node.nextReadMs <= this.#nowMs()) void this.#read(node, address, status);
    }
  }

  /** The animated frame for the time of `view`. Null unless the cluster runs in slow mode. */
  at(view: ClusterView, selectedId: NodeId | null): LiveFrame | null {
    if (!this.isPolling) return null;
    const nodes = [...this.#nodes.values()];
    // Ignore a trace that can no longer be read, or that belongs to an earlier process. The node's
    // status is then used instead.
    const isCurrent = ({ nodeId }: NodeRecord): boolean => {
      const bootId = view.rows.find(({ id }) => id === nodeId)?.status?.bootId ?? "";
      return nodes.some(({ problem, bootIds }) => problem === null && bootIds.has(bootId));
    };
    const { records, entryAt } = this.#tailer;
    const events = records.filter(isCurrent).flatMap((one) => eventsUntil(one, view.nowMs));
    events.sort((one, other) => one.atMs - other.atMs);
    const problem = nodes.find((node) => node.problem !== null)?.problem ?? null;
    const activity = { events, entryAt, problem, readUntilMs: this.#readUntilMs };
    return buildLiveFrame(activity, observedFacts(view, selectedId));
  }

  async #read(node: PollState, address: string, { nodeId, bootId }: NodeStatus): Promise<void> {
    const isRetry = node.nextReadMs > 0;
    const startMs = this.#nowMs();
    node.nextReadMs = Infinity;
    try {
      await this.#tailer.read(nodeId, this.#inspect(address));
      this.#readUntilMs.set(nodeId, startMs);
      node.bootIds.add(bootId);
      node.problem = null;
      node.nextReadMs = 0;
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      // Report only repeated failures: the first may just mean that the node was killed.
      if (isRetry) node.problem = `${nodeId}'s messages are missing: cannot read its trace: ${why}`;
      node.nextReadMs = this.#nowMs() + RETRY_MS;
    }
  }
}

/**
 * A node's recent events, converted to the dashboard's clock. Includes the last event before the
 * window, which supplies the node's state.
 */
function eventsUntil({ events, aheadMs }: NodeRecord, nowMs: number): TraceEvent[] {
  if (aheadMs === null) return [];
  const skewMs = Math.abs(aheadMs) < SKEW_MIN_MS ? 0 : aheadMs;
  const lastIndexAtOrBefore = (ms: number): number =>
    events.findLastIndex(({ atMs }) => atMs - skewMs <= ms);
  const recent = events.slice(
    Math.max(0, lastIndexAtOrBefore(nowMs - WINDOW_MS)),
    lastIndexAtOrBefore(nowMs) + 1,
  );
  const shifted = (event: TraceEvent): TraceEvent => ({ ...event, atMs: event.atMs - skewMs });
  return skewMs === 0 ? recent : recent.map(shifted);
}
