import type { RequestId, WatchEvents, WatchRequest } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import type { RevocableWatch, NodeService } from "../../service/node-service.ts";
import type { Refusal } from "../../service/refusal.ts";
import type { RequestContext } from "../../service/request-context.ts";
import type { Watcher, WatchSink } from "../../service/watch/watch-hub.ts";
import { type ClientMemory, MemoryWait } from "./client-memory.ts";
import type { ReplyQueue } from "./reply-queue.ts";
import type { ReplySource, ReplyScheduler } from "../shared/reply-scheduler.ts";

/** The memory that one watch takes, as measured, excluding its keys. */
const WATCH_OVERHEAD_BYTES = 2560;

/**
 * The memory that must be free before a message is built. It is enough for a full batch of events.
 * The message's real size is counted against the memory budget once the message exists.
 */
const MESSAGE_RESERVE_BYTES: number = 512 * 1024;
/**
 * The reply scheduler limits how many bytes it sends before yielding. Each message counts as at
 * least this many bytes.
 */
const MESSAGE_MIN_CHARGE_BYTES = 1024;
/**
 * Watches that are due to receive the same events can share one message. This is the maximum number
 * of recipients besides the first. The client creates event objects for every recipient before the
 * application can consume any. So this limit bounds the client's memory per socket read.
 */
const EXTRA_RECIPIENTS_MAX = 63;

export interface ClientWatchesOptions {
  readonly service: Pick<NodeService, "watch" | "progress">;
  readonly context: RequestContext;
  readonly memory: ClientMemory;
  readonly replies: ReplyQueue;
  readonly scheduler: ReplyScheduler;
  /**
   * Whether the client understands `alsoFor`, which addresses one message of events to several
   * watches.
   */
  readonly supportsSharedEvents: boolean;
  /** Ends a watch with an ErrorReply. */
  readonly refuse: (requestId: RequestId, refusal: Refusal) => void;
}

/**
 * The watches of one connection. Backpressure: events are built one message at a time, once the
 * client has read the previous ones and the memory budget has room. A waiting watch buffers no
 * events. It only remembers how far it has read in the store's history.
 */
export class ClientWatches implements WatchSink, ReplySource {
  readonly #options: ClientWatchesOptions;
  readonly #memoryWait: MemoryWait;
  readonly #watches = new Map<RequestId, RevocableWatch>();
  /** Watches that may have events, in round-robin order. */
  readonly #readyWatchIds = new Set<RequestId>();
  /**
   * The position in `#readyWatchIds`. It is kept between calls, because a new Set iterator would
   * have to skip all deleted entries again.
   */
  #readyIterator = this.#readyWatchIds.values();
  /**
   * The watch to serve before all others. `#withExtraRecipients` took this watch from the queue,
   * but the watch could not share the message being sent. Without this field, the watch would lose
   * its turn.
   */
  #nextToServe: RequestId | null = null;

  constructor(options: ClientWatchesOptions) {
    this.#options = options;
    this.#memoryWait = new MemoryWait(options.memory.account, "replies", () =>
      options.scheduler.add(this),
    );
  }

  open(request: WatchRequest): void {
    const { service, context, memory, replies, refuse } = this.#options;
    const { requestId } = request;
    const watch =
      this.#checkNewWatch(requestId) ??
      service.progress.readRefusal() ??
      service.watch(request, context, this);
    if ("code" in watch) {
      refuse(requestId, watch);
      return;
    }
    const memoryRefusal = memory.tryCharge("watches", watchBytes(watch.request));
    if (memoryRefusal !== null) {
      this.#dequeue(requestId);
      watch.close();
      refuse(requestId, memoryRefusal);
      return;
    }
    this.#watches.set(requestId, watch);
    replies.send(watch.createdReply);
  }

  cancel(requestId: RequestId): void {
    const watch = this.#watches.get(requestId);
    if (watch === undefined) return;
    watch.close();
    this.#options.memory.release("watches", watchBytes(watch.request));
    this.#watches.delete(requestId);
    this.#dequeue(requestId);
  }

  /**
   * Ends the watches whose caller has lost permission, and all watches if this member has stopped
   * keeping up with the cluster. Undelivered events are not sent.
   */
  endWatchesIfUnauthorizedOrLagging(): void {
    const laggingMemberRefusal = this.#options.service.progress.readRefusal();
    for (const [requestId, watch] of this.#watches) {
      const refusal = watch.recheckPermission() ?? laggingMemberRefusal;
      if (refusal === null) continue;
      this.cancel(requestId);
      this.#options.refuse(requestId, refusal);
    }
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
    this.#readyWatchIds.clear();
    this.#nextToServe = null;
    this.#memoryWait.cancel();
    this.#options.scheduler.remove(this);
  }

  onWatcherReady({ request }: Watcher): void {
    this.#readyWatchIds.add(request.requestId);
    this.#options.scheduler.add(this);
  }

  /** Call when the connection has drained. */
  onDrain(): void {
    if (this.#readyWatchIds.size > 0) this.#options.scheduler.add(this);
  }

  sendNext(): number {
    const { replies, scheduler, refuse } = this.#options;
    if (this.#readyWatchIds.size === 0 || !replies.isWritable()) {
      this.#memoryWait.cancel();
      return 0;
    }
    const memoryOutcome = this.#requestMemory();
    if (memoryOutcome === "wait") return 0;
    const requestId = this.#takeReady();
    if (requestId === null) return 0;
    const message =
      memoryOutcome === "granted" ? (this.#watches.get(requestId)?.next() ?? null) : memoryOutcome;
    let bytes = 0;
    if (message !== null && "code" in message) {
      this.cancel(requestId);
      refuse(requestId, message);
    } else if (message !== null) {
      bytes = replies.send(
        this.#options.supportsSharedEvents ? this.#withExtraRecipients(message) : message,
      );
    }
    if (this.#readyWatchIds.size > 0) scheduler.add(this);
    return Math.max(bytes, MESSAGE_MIN_CHARGE_BYTES);
  }

  /**
   * Requests memory for the next message. If the budget refuses, this method normally asks again,
   * and the watches fall behind while they wait.
   *
   * Waiting is useless if open connections and watches leave too little memory for a message,
   * because they keep their memory until they close. This method then returns the refusal, and the
   * caller ends one watch with that error.
   */
  #requestMemory(): "granted" | "wait" | Refusal {
    const { account, maxReservationBytes } = this.#options.memory;
    if (account.isClosed) return "wait";
    const bytes = Math.min(MESSAGE_RESERVE_BYTES, maxReservationBytes / 16);
    if (account.hasRoom("replies", bytes)) {
      this.#memoryWait.cancel();
      return "granted";
    }
    const result = this.#memoryWait.requestMemory(bytes);
    const shouldNotRetry = typeof result === "string" || bytes > account.attainableBytes;
    return shouldNotRetry ? result : this.#memoryWait.requestMemory(bytes);
  }

  /**
   * Adds more recipients to `message`. It takes the ready watches in order, and stops at the first
   * one that would not receive the same events.
   */
  #withExtraRecipients(message: WatchEvents): WatchEvents {
    const alsoFor: RequestId[] = [];
    while (alsoFor.length < EXTRA_RECIPIENTS_MAX) {
      const requestId = this.#takeReady();
      if (requestId === null) break;
      if (this.#watches.get(requestId)?.tryShareMessage(message) !== true) {
        this.#readyWatchIds.add(requestId);
        this.#nextToServe = requestId;
        break;
      }
      alsoFor.push(requestId);
    }
    return alsoFor.length === 0 ? message : { ...message, alsoFor };
  }

  #takeReady(): RequestId | null {
    if (this.#readyWatchIds.size === 0) return null;
    let requestId = this.#nextToServe ?? this.#readyIterator.next().value;
    if (requestId === undefined) {
      this.#readyIterator = this.#readyWatchIds.values();
      requestId = this.#readyIterator.next().value;
    }
    if (requestId !== undefined) this.#dequeue(requestId);
    return requestId ?? null;
  }

  #dequeue(requestId: RequestId): void {
    this.#readyWatchIds.delete(requestId);
    if (this.#nextToServe === requestId) this.#nextToServe = null;
  }

  #checkNewWatch(requestId: RequestId): Refusal | null {
    if (this.#watches.has(requestId)) {
      return { code: "invalid", message: `watch ${requestId} is already open` };
    }
    if (this.#watches.size < LIMITS.watches.value) return null;
    return {
      code: "overloaded",
      message: `a connection can have at most ${LIMITS.watches.value} watches`,
    };
  }
}

/**
 * The memory of a watch. Its key range is stored three times: in the request, in the watcher, and
 * in the index of all watches.
 */
function watchBytes({ key, rangeEnd }: WatchRequest): number {
  return WATCH_OVERHEAD_BYTES + 3 * (key.length + rangeEnd.length);
}
