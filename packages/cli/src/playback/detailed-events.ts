import type { RaftCore } from "@quorate/node/playback";
import type { NodeSnapshot } from "./episode.ts";
import { detailOf } from "./node-detail.ts";
import { isExchange, type Message, type TraceEvent } from "./trace-event.ts";

/** All of one node's latest events. Each has the node's whole state, so any may be left out. */
export class DetailedEvents {
  events: TraceEvent[] = [];
  readonly #max: number;
  readonly #lastMessages = new Map<string, Message>();
  readonly #clientReads = new Set<number>();
  /** How many of the last events rest on the replay alone so far. */
  #unsettled = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** @param core - null once the replay has diverged */
  add(event: TraceEvent, core: RaftCore | null): void {
    const { fact } = event;
    if (fact.kind === "read") this.#clientReads.add(fact.requestId);
    if (fact.kind === "readDone" && !this.#clientReads.delete(fact.requestId)) return;
    const last = this.events.at(-1);
    const isStart = fact.kind === "start";
    if (isStart) this.#lastMessages.clear();
    const detail =
      core === null ? undefined : detailOf(event.nodeId, core, last?.detail, this.#clientReads);
    this.events.push({
      ...event,
      // The time of a tick is an estimate, which the next reading of the clock may fall short of.
      atMs: Math.max(event.atMs, last?.atMs ?? 0),
      detail,
      detailBefore: isStart ? detail : last?.detail,
      previous: this.#replaceLast(event),
    });
    this.#unsettled = isStart ? 0 : this.#unsettled + 1;
    if (this.events.length > 2 * this.#max) this.events = this.events.slice(-this.#max);
  }

  /** If the replay was wrong, its last events are withdrawn. */
  settle(stateIfWrong: NodeSnapshot | null): void {
    if (stateIfWrong !== null && this.#unsettled > 0) this.events.splice(-this.#unsettled);
    this.#unsettled = 0;
  }

  #replaceLast(event: TraceEvent): Message | undefined {
    if (!isExchange(event)) return undefined;
    const { kind, peer, message } = event.fact;
    const key = `${kind} ${peer} ${message.type}`;
    const previous = this.#lastMessages.get(key);
    this.#lastMessages.set(key, message);
    return previous?.term === message.term ? previous : undefined;
  }
}
