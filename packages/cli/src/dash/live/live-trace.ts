import type { NodeId, TracePage } from "@quorate/wire";
import { parseShallowJson } from "@quorate/wire/text";
import { FROM_LATEST, TRACE_VERSION } from "@quorate/wire/trace";
import type { NodeReplay } from "../../playback/node-replay.ts";
import type { Exchanged, TraceEvent } from "../../playback/trace-event.ts";
import type { TraceLine } from "../../playback/trace-page.ts";
import { type EventSink, TraceReader } from "../../playback/trace-reader.ts";

/** About eight minutes of an idle leader with four followers. */
const EVENTS_MAX = 2000;

/** A smaller difference between two clocks may be only the age of the last row. */
const SKEW_MIN_MS = 200;

export interface LiveEvent extends TraceEvent {
  /** Whether this AppendEntries has replaced entries of the node that received it. */
  readonly overwrites?: boolean;
}

/** Follows one node's trace as it grows, and keeps all of its latest events, even heartbeats. */
export class LiveTrace implements EventSink {
  /** Where the next page begins. */
  cursor: Pick<TracePage, "bootId" | "position"> = FROM_LATEST;
  /** The last entry of its log, when it last sent or received a message. */
  logEnd: { readonly index: number; readonly term: number } = { index: 0, term: 0 };
  readonly #nodeId: NodeId;
  #events: LiveEvent[] = [];
  #reader: TraceReader | null = null;
  #aheadMs = -Infinity;
  #overwrites = false;

  constructor(nodeId: NodeId) {
    this.#nodeId = nodeId;
  }

  /** @throws Error if the page is damaged, or not from this node. */
  take(page: TracePage, nowMs: number): void {
    const line = parseShallowJson(Buffer.from(page.line).toString()) as TraceLine;
    if (line.version !== TRACE_VERSION || line.nodeId !== this.#nodeId) {
      throw new Error("it has another format, or comes from another node");
    }
    if (line.checkpoint !== undefined) {
      this.#reader = new TraceReader(this.#nodeId, line.checkpoint, this);
    }
    this.#reader?.read(line.rows);
    this.cursor = { bootId: page.bootId, position: page.position };
    if (page.hasMore) return;
    this.#aheadMs = Math.max(this.#aheadMs, (this.#reader?.span.toMs ?? 0) - nowMs);
  }

  /** The events of this period, on the dashboard's clock. None until the trace is read to its end. */
  between(fromMs: number, toMs: number): LiveEvent[] {
    const skewMs = Math.abs(this.#aheadMs) < SKEW_MIN_MS ? 0 : this.#aheadMs;
    const events: LiveEvent[] = [];
    for (const event of this.#events) {
      const atMs = event.atMs - skewMs;
      if (atMs > fromMs && atMs <= toMs) events.push({ ...event, atMs });
    }
    return events;
  }

  advancesWrites(_: Exchanged, { core }: NodeReplay): boolean {
    if (core === null) return true;
    const { index, term } = this.logEnd;
    this.#overwrites = index > core.lastLogIndex || (core.termAt(index) ?? term) !== term;
    this.logEnd = { index: core.lastLogIndex, term: core.termAt(core.lastLogIndex) ?? 0 };
    return true;
  }

  addToWrites(event: TraceEvent): void {
    this.#events.push(this.#overwrites ? { ...event, overwrites: true } : event);
    this.#overwrites = false;
    if (this.#events.length > 2 * EVENTS_MAX) this.#events = this.#events.slice(-EVENTS_MAX);
  }

  /** Every message has already been passed to {@link addToWrites}. */
  addToElection(event: TraceEvent): void {
    if (event.fact.kind === "turn") this.addToWrites(event);
  }

  electionOf(): null {
    return null;
  }

  restart(): void {
    this.logEnd = { index: 0, term: 0 };
  }
}
