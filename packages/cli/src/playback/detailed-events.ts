import type { RaftCore } from "@quorate/node/playback";
import type { NodeSnapshot } from "./episode.ts";
import { captureDetail } from "./node-detail.ts";
import { isMessageEvent, type Message, type TraceEvent } from "./trace-event.ts";

/**
 * One node's latest trace events, unfiltered. The node's recorded inputs are replayed on a local
 * Raft core, whose state is attached to each event as `detail`. Each event thus carries the node's
 * whole state, so a consumer can skip any of them.
 */
export class DetailedEvents {
  events: TraceEvent[] = [];
  readonly #maxEvents: number;
  readonly #lastMessages = new Map<string, Message>();
  readonly #pendingClientReadIds = new Set<number>();
  /**
   * How many of the last events were derived by replaying the trace on a Raft core, and have not
   * yet been checked against the outputs that the node recorded.
   */
  #unconfirmedCount = 0;

  constructor(maxEvents: number) {
    this.#maxEvents = maxEvents;
  }

  /**
   * @param core - the Raft core that replays the trace; null once its outputs have differed from
   * the recorded ones
   */
  add(event: TraceEvent, core: RaftCore | null): void {
    const { fact } = event;
    if (fact.kind === "read") this.#pendingClientReadIds.add(fact.requestId);
    if (fact.kind === "readDone" && !this.#pendingClientReadIds.delete(fact.requestId)) return;
    const previousEvent = this.events.at(-1);
    const isStart = fact.kind === "start";
    if (isStart) this.#lastMessages.clear();
    const detail =
      core === null
        ? undefined
        : captureDetail(event.nodeId, core, previousEvent?.detail, this.#pendingClientReadIds);
    this.events.push({
      ...event,
      // Keep times monotonic. The time of a Raft tick is only estimated, so it may be later than
      // the recorded time of the next event.
      atMs: Math.max(event.atMs, previousEvent?.atMs ?? 0),
      detail,
      detailBefore: isStart ? detail : previousEvent?.detail,
      previousMessage: this.#swapLastMessage(event),
    });
    this.#unconfirmedCount = isStart ? 0 : this.#unconfirmedCount + 1;
    if (this.events.length > 2 * this.#maxEvents) this.events = this.events.slice(-this.#maxEvents);
  }

  /**
   * Call once the replay has been compared with the node's recorded outputs. If `stateIfDiverged`
   * is null, they matched, and the unconfirmed events are kept. Otherwise those events are removed.
   */
  confirmOrRevert(stateIfDiverged: NodeSnapshot | null): void {
    if (stateIfDiverged !== null && this.#unconfirmedCount > 0) {
      this.events.splice(-this.#unconfirmedCount);
    }
    this.#unconfirmedCount = 0;
  }

  /**
   * Remembers the event's message. Returns the previous message with the same direction, peer and
   * type, if that was in the same term.
   */
  #swapLastMessage(event: TraceEvent): Message | undefined {
    if (!isMessageEvent(event)) return undefined;
    const { kind, peer, message } = event.fact;
    const key = `${kind} ${peer} ${message.type}`;
    const previous = this.#lastMessages.get(key);
    this.#lastMessages.set(key, message);
    return previous?.term === message.term ? previous : undefined;
  }
}
