import type { RequestId, WatchRequest } from "@quorate/wire";
import type { NodeService } from "../../service/node-service.ts";
import type { Refusal } from "../../service/refusal.ts";
import type { RequestContext } from "../../service/request-context.ts";
import type { Watcher, WatchLine } from "../../service/watch/watch-hub.ts";
import type { OpenWatch } from "../../service/watch/watch-requests.ts";
import type { AnswerQueue } from "./answer-queue.ts";
import type { AnswerSource, AnswerTurns } from "./answer-turns.ts";

/** Watches of one connection. */
const WATCHES_MAX = 50_000;
/** Each message counts as at least this many bytes towards the budget of a turn of the event loop. */
const MESSAGE_MIN_BYTES = 1024;

export interface ClientWatchesOptions {
  readonly service: Pick<NodeService, "watch">;
  readonly context: RequestContext;
  readonly answers: AnswerQueue;
  readonly turns: AnswerTurns;
  /** Ends a watch with an ErrorReply. */
  readonly refuse: (requestId: RequestId, refusal: Refusal) => void;
}

/**
 * The watches of one connection. Backpressure: events are built one message at a time, once the client has
 * read the previous ones. Until then a watch holds only its position.
 */
export class ClientWatches implements WatchLine, AnswerSource {
  readonly #options: ClientWatchesOptions;
  readonly #watches = new Map<RequestId, OpenWatch>();
  /** Watches that may have events, in the order of their turns. */
  readonly #ready = new Set<RequestId>();
  /** Kept between turns: a new iterator would scan all deleted entries again. */
  #turn = this.#ready.values();

  constructor(options: ClientWatchesOptions) {
    this.#options = options;
  }

  open(request: WatchRequest): void {
    const { service, context, answers, refuse } = this.#options;
    const { requestId } = request;
    const watch = this.#refuseByConnection(requestId) ?? service.watch(request, context, this);
    if ("code" in watch) {
      refuse(requestId, watch);
      return;
    }
    this.#watches.set(requestId, watch);
    answers.send(watch.created);
  }

  cancel(requestId: RequestId): void {
    this.#watches.get(requestId)?.close();
    this.#watches.delete(requestId);
    this.#ready.delete(requestId);
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
    this.#ready.clear();
    this.#options.turns.remove(this);
  }

  ready({ request }: Watcher): void {
    this.#ready.add(request.requestId);
    this.#options.turns.add(this);
  }

  /** The client has read what was queued for it. */
  drained(): void {
    if (this.#ready.size > 0) this.#options.turns.add(this);
  }

  answerNext(): number {
    const { answers, turns, refuse } = this.#options;
    if (!answers.hasRoom()) return 0;
    const requestId = this.#takeReady();
    if (requestId === null) return 0;
    const message = this.#watches.get(requestId)?.next() ?? null;
    let bytes = 0;
    if (message !== null && "code" in message) {
      this.cancel(requestId);
      refuse(requestId, message);
    } else if (message !== null) {
      bytes = answers.send(message);
    }
    if (this.#ready.size > 0) turns.add(this);
    return Math.max(bytes, MESSAGE_MIN_BYTES);
  }

  #takeReady(): RequestId | null {
    if (this.#ready.size === 0) return null;
    let turn = this.#turn.next();
    if (turn.done === true) {
      this.#turn = this.#ready.values();
      turn = this.#turn.next();
    }
    const requestId = turn.value ?? null;
    if (requestId !== null) this.#ready.delete(requestId);
    return requestId;
  }

  #refuseByConnection(requestId: RequestId): Refusal | null {
    if (this.#watches.has(requestId)) {
      return { code: "invalid", message: `watch ${requestId} is open` };
    }
    if (this.#watches.size < WATCHES_MAX) return null;
    return { code: "overloaded", message: `a connection has at most ${WATCHES_MAX} watches` };
  }
}
