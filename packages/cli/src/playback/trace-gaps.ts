import { type NodeId, SLOW } from "@quorate/wire";
import type { OrderedEvent } from "./causal-order.ts";
import type { Episode, TraceGapNote, NodeSnapshot } from "./episode.ts";
import { WRITE_EVENTS_MAX } from "./retained-events.ts";
import type { NodeRecord, TraceSpan, Traces } from "./trace-event.ts";

/**
 * The dashboard replays an election or a write, called an episode, from the nodes' traces: their
 * recordings of Raft events. A trace still counts as covering the episode if it starts this much
 * too late, or ends this much too early.
 */
const COVERAGE_TOLERANCE_MS = 15;

/**
 * A message is drawn as lost if its recipient's trace covers this much time after the send, and
 * shows no arrival.
 */
const LOST_AFTER_MS = 100;

/** Works out which nodes' traces cover the time of an episode, and describes the gaps. */
export class TraceCoverage {
  readonly #traces: Traces;
  readonly #episodeKind: Episode["kind"];
  readonly #orderedEvents: readonly OrderedEvent[];
  readonly #clockShifts: ReadonlyMap<NodeId, number>;

  constructor(
    traces: Traces,
    kind: Episode["kind"],
    orderedEvents: readonly OrderedEvent[],
    clockShifts: ReadonlyMap<NodeId, number>,
  ) {
    this.#traces = traces;
    this.#episodeKind = kind;
    this.#orderedEvents = orderedEvents;
    this.#clockShifts = clockShifts;
  }

  /**
   * Whether the trace of `id` is unbroken from `fromMs` to `toMs`. Both times are corrected for
   * clock skew: `#clockShifts` holds the offset to add to each node's own clock.
   */
  covers(id: NodeId, fromMs: number, toMs: number): boolean {
    const shift = this.#clockShifts.get(id) ?? 0;
    return this.#spansOf(id).some(
      (span) => (span.fromMs ?? 0) + shift <= fromMs && span.toMs + shift >= toMs,
    );
  }

  /** Whether the trace of `id` would show a message that was sent to it at `sentMs`. */
  coversArrival(id: NodeId, sentMs: number): boolean {
    const delayMs = this.#spansOf(id).at(-1)?.isSlowCluster === true ? SLOW.messageDelayMs : 0;
    return this.covers(id, sentMs, sentMs + delayMs + LOST_AFTER_MS);
  }

  /** The states of the nodes that ran throughout and took no part, such as a cut-off leader. */
  uninvolvedStates(): Map<NodeId, NodeSnapshot> {
    const [fromMs = 0, toMs = 0] = [this.#orderedEvents[0]?.atMs, this.#orderedEvents.at(-1)?.atMs];
    const states = new Map<NodeId, NodeSnapshot>();
    for (const record of this.#traces.records) {
      const { nodeId } = record;
      if (this.#orderedEvents.some(({ event }) => event.nodeId === nodeId)) continue;
      if (!this.covers(nodeId, fromMs, toMs + COVERAGE_TOLERANCE_MS)) continue;
      const state = stateAt(record, fromMs - (this.#clockShifts.get(nodeId) ?? 0));
      if (state !== null) states.set(nodeId, state);
    }
    return states;
  }

  findGaps(nodes: readonly NodeId[]): TraceGapNote[] {
    const uninvolved = this.uninvolvedStates();
    return nodes.flatMap((nodeId) => {
      const description = uninvolved.has(nodeId) ? null : this.#describeGap(nodeId);
      return description === null ? [] : [{ nodeId, text: `${nodeId}'s trace ${description}.` }];
    });
  }

  #describeGap(id: NodeId): string | null {
    const [fromMs = 0, toMs = 0] = [this.#orderedEvents[0]?.atMs, this.#orderedEvents.at(-1)?.atMs];
    const tookPart = this.#orderedEvents.some(({ event }) => event.nodeId === id);
    if (this.covers(id, fromMs + COVERAGE_TOLERANCE_MS, toMs - COVERAGE_TOLERANCE_MS)) {
      if (tookPart) return null;
      if (this.covers(id, fromMs, toMs + COVERAGE_TOLERANCE_MS)) {
        return `shows nothing of this ${this.#episodeKind}`;
      }
    }
    return tookPart && this.#coversUsingFallbackSkew(id)
      ? null
      : this.#describeMissingTrace(id, tookPart, toMs);
  }

  /**
   * Like {@link covers} for the whole episode, but with another estimate of clock skew:
   * `rawSkewMs`, which was measured when the CLI fetched each node's trace. {@link covers}
   * estimates skew from the times of messages, which can be far off if messages went in only one
   * direction.
   */
  #coversUsingFallbackSkew(id: NodeId): boolean {
    const skewByNode = new Map(
      this.#traces.records.map(({ nodeId, rawSkewMs }) => [nodeId, rawSkewMs]),
    );
    const ownSkewMs = skewByNode.get(id) ?? 0;
    const times = this.#orderedEvents.map(
      ({ event }) => event.atMs - (skewByNode.get(event.nodeId) ?? 0) + ownSkewMs,
    );
    return this.#spansOf(id).some(({ fromMs, toMs }) =>
      times.every(
        (atMs) =>
          (fromMs ?? 0) <= atMs + COVERAGE_TOLERANCE_MS && toMs >= atMs - COVERAGE_TOLERANCE_MS,
      ),
    );
  }

  #describeMissingTrace(id: NodeId, tookPart: boolean, toMs: number): string {
    const episode = `this ${this.#episodeKind}`;
    const problem = this.#traces.problems.get(id);
    const reasonSuffix = problem === undefined ? "" : `: ${problem}`;
    const spans = this.#spansOf(id);
    if (tookPart) return `covers only a part of ${episode}${reasonSuffix}`;
    if (problem !== undefined || spans.length === 0) return `is missing${reasonSuffix}`;
    const lastMs = (spans.at(-1)?.toMs ?? 0) + (this.#clockShifts.get(id) ?? 0);
    return lastMs < toMs + COVERAGE_TOLERANCE_MS
      ? `is missing: it ends before ${episode}`
      : `is missing for ${episode}: the node was not running, or has overwritten that part`;
  }

  /** The periods that the node's trace covers without a gap. */
  #spansOf(id: NodeId): readonly TraceSpan[] {
    return this.#traces.records.find(({ nodeId }) => nodeId === id)?.spans ?? [];
  }
}

/**
 * A node's state after its last event before `atMs`. Null if the state may have changed since then
 * without the trace showing it.
 */
function stateAt(
  { electionEvents, writeEvents, spans }: NodeRecord,
  atMs: number,
): NodeSnapshot | null {
  const [electionEvent, writeEvent] = [electionEvents, writeEvents].map((events) =>
    events.findLast((one) => one.atMs <= atMs),
  );
  if (writeEvent === undefined && writeEvents.length >= WRITE_EVENTS_MAX) return null;
  const lastEvent =
    (writeEvent?.atMs ?? -Infinity) > (electionEvent?.atMs ?? -Infinity)
      ? writeEvent
      : electionEvent;
  const spanStartMs = spans.findLast(({ fromMs }) => (fromMs ?? 0) <= atMs)?.fromMs ?? 0;
  // A pre-candidate's state may be stale: a heartbeat makes it a follower again, and no event
  // records that.
  if (
    lastEvent === undefined ||
    lastEvent.atMs < spanStartMs ||
    lastEvent.after.role === "preCandidate"
  ) {
    return null;
  }
  return lastEvent.after;
}
