import type { NodeId } from "@quorate/wire";
import { TRACE_VERSION } from "@quorate/wire/trace";
import { parseShallowJson } from "@quorate/wire/text";
import { DetailedEvents } from "./detailed-events.ts";
import { RetainedEvents } from "./retained-events.ts";
import type { NodeRecord, TraceSpan, TraceEvent, Traces } from "./trace-event.ts";
import { parseNodeId, type TraceLine } from "./trace-page.ts";
import { TraceReader } from "./trace-reader.ts";

/**
 * Clock skews below this are ignored as measurement noise. A node's skew is estimated as the last
 * timestamp in its trace minus the time when the trace was fetched. Saved recordings store the
 * fetch time only to within 250 ms.
 */
const SKEW_MIN_MS = 500;
/**
 * A span is a part of a trace without gaps. This many spans are kept per node, in addition to the
 * span that is being read.
 */
const SPANS_MAX = 64;
/**
 * The most nodes whose traces are kept: several times the largest cluster, to allow for membership
 * changes.
 */
const NODES_MAX = 64;

/**
 * Reads each node's trace (its record of Raft events), and keeps a bounded number of the events. A
 * trace is fetched from its node in batches, called pages.
 */
export class ClusterTraces implements Traces {
  /** For each node whose trace is currently unreadable, the reason. */
  readonly problems: Map<NodeId, string> = new Map();
  readonly #nodes = new Map<NodeId, TracedNode>();
  readonly #detailedEventsMax: number;

  /**
   * @param detailedEventsMax - normally only events about elections and writes are kept. In
   * addition, this many of each node's latest events of any kind are kept, including heartbeats.
   * Collecting those events makes reading much slower.
   */
  constructor(detailedEventsMax = 0) {
    this.#detailedEventsMax = detailedEventsMax;
  }

  get records(): readonly NodeRecord[] {
    return [...this.#nodes.values()].sort((one, other) => (one.nodeId < other.nodeId ? -1 : 1));
  }

  /**
   * Reads one page of a trace. `text` is the page as a line of JSON, in the format of a recording's
   * `trace` lines. If the page is not from the node `expectedNodeId`, ignores the page and returns
   * false.
   */
  addLine(text: string, expectedNodeId?: NodeId): boolean {
    let line: TraceLine;
    try {
      line = parseShallowJson(text) as TraceLine;
      parseNodeId(line.nodeId);
    } catch {
      // The line's node is unknown, so any node's trace may now have a gap.
      for (const node of this.#nodes.values()) this.#markUnreadable(node, "it is damaged");
      return true;
    }
    if (line.nodeId !== (expectedNodeId ?? line.nodeId)) return false;
    const node = this.#getOrAddNode(line.nodeId);
    if (line.version !== TRACE_VERSION) {
      this.#markUnreadable(node, "it has a format that this Quorate cannot read");
      return true;
    }
    try {
      if (node.read(line)) this.problems.delete(line.nodeId);
    } catch {
      this.#markUnreadable(node, "it is damaged");
    }
    return true;
  }

  /**
   * Updates the estimate of each node's clock skew. `nowMs` is a time by which all pages added so
   * far had been fetched.
   */
  estimateSkew(nowMs: number, onlyNodeId?: NodeId): void {
    for (const node of this.#nodes.values()) {
      if (node.nodeId === (onlyNodeId ?? node.nodeId)) node.estimateSkew(nowMs);
    }
  }

  #markUnreadable(node: TracedNode, problem: string): void {
    node.skipToNextCheckpoint();
    this.problems.set(node.nodeId, problem);
  }

  #getOrAddNode(nodeId: NodeId): TracedNode {
    const node = this.#nodes.get(nodeId) ?? new TracedNode(nodeId, this.#detailedEventsMax);
    this.#nodes.delete(nodeId);
    this.#nodes.set(nodeId, node);
    for (const oldest of [...this.#nodes.keys()].slice(0, -NODES_MAX)) {
      this.#nodes.delete(oldest);
      this.problems.delete(oldest);
    }
    return node;
  }
}

class TracedNode implements NodeRecord {
  readonly nodeId: NodeId;
  spans: readonly TraceSpan[] = [];
  rawSkewMs: number | null = null;
  readonly #retainedEvents = new RetainedEvents();
  readonly #detailedEvents: DetailedEvents | null;
  #reader: TraceReader | null = null;

  constructor(nodeId: NodeId, detailedEventsMax: number) {
    this.nodeId = nodeId;
    this.#detailedEvents = detailedEventsMax === 0 ? null : new DetailedEvents(detailedEventsMax);
  }

  get detailedEvents(): readonly TraceEvent[] {
    return this.#detailedEvents?.events ?? [];
  }

  get electionEvents(): readonly TraceEvent[] {
    return this.#retainedEvents.electionEvents;
  }

  get writeEvents(): readonly TraceEvent[] {
    return this.#retainedEvents.writeEvents;
  }

  get skewMs(): number {
    const rawSkewMs = this.rawSkewMs ?? 0;
    return Math.abs(rawSkewMs) < SKEW_MIN_MS ? 0 : rawSkewMs;
  }

  estimateSkew(nowMs: number): void {
    const traceEndMs = this.spans.at(-1)?.toMs;
    if (traceEndMs !== undefined) {
      this.rawSkewMs = Math.max(this.rawSkewMs ?? -Infinity, traceEndMs - nowMs);
    }
  }

  /**
   * Reads one page. Returns false if the page is skipped: after an unreadable page, reading can
   * resume only at a page with a checkpoint (a copy of the node's Raft state).
   */
  read({ checkpoint, rows }: TraceLine): boolean {
    if (checkpoint !== undefined) {
      this.#reader = new TraceReader(
        this.nodeId,
        checkpoint,
        this.#retainedEvents,
        this.#detailedEvents,
      );
      this.spans = [...this.spans.slice(-SPANS_MAX), this.#reader.span];
    }
    this.#reader?.read(rows);
    return this.#reader !== null;
  }

  skipToNextCheckpoint(): void {
    this.#reader = null;
  }
}
