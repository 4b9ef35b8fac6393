import type { ClientReply, ClientRequest, RequestId } from "@quorate/wire";
import { encodeFrame, FRAME_BODY_MAX_BYTES } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { QUEUE_MAX_BYTES } from "@quorate/wire/net";
import type { Refusal } from "../../service/refusal.ts";
import { type ClientMemory, UNCHARGED_QUEUE_BYTES, MemoryWait } from "./client-memory.ts";
import { type ReplySource, type ReplyScheduler, BUDGET_BYTES } from "../shared/reply-scheduler.ts";

/** While more than this many bytes are queued for the client, its next large reply is not built. */
const WRITABLE_MAX_QUEUED_BYTES = 64 * 1024;

/**
 * A large reply may fill the connection's send queue only up to this size. The connection fails if
 * the queue exceeds `QUEUE_MAX_BYTES`, so the margin is left for small replies.
 */
const BACKLOG_MAX_BYTES: number = QUEUE_MAX_BYTES - 1024 * 1024;

/**
 * Once more than this is queued, a reply of the maximum size might exceed `BACKLOG_MAX_BYTES`.
 * Replies passed to `whenQueueHasSpace` are then deferred.
 */
const DEFER_ABOVE_BYTES: number = BACKLOG_MAX_BYTES - FRAME_BODY_MAX_BYTES;

/**
 * An upper bound on the size of a read's reply. Range reads are paginated, and a page can exceed
 * its size limit by at most one value.
 */
const READ_REPLY_MAX_BYTES: number = 2 * 1024 * 1024;
/**
 * A reply up to this size needs no memory reservation. The memory that was already charged for its
 * request covers it.
 */
const SMALL_REPLY_MAX_BYTES = 2048;
/**
 * The scheduler limits the reply bytes that the node sends per event loop iteration. Each reply
 * counts as at least this many bytes.
 */
const REPLY_MIN_COST_BYTES = 128;

/** A reply that has not been built yet. */
interface QueuedReply {
  readonly request: ClientRequest;
  readonly build: () => void;
}

export interface ReplyQueueOptions {
  readonly connection: Pick<Connection, "queuedBytes" | "flush" | "sendShared">;
  /** Shared by all clients of the node. */
  readonly scheduler: ReplyScheduler;
  readonly memory: ClientMemory;
  /** The memory that the reply to `request` would take now. */
  readonly estimateReplyBytes: (request: ClientRequest) => number;
  /**
   * Called if the reply will never be built. `refusal` is the error to send instead, or null if the
   * client is no longer waiting.
   */
  readonly drop: (request: ClientRequest, refusal: Refusal | null) => void;
}

/**
 * Applies backpressure to one connection's large replies. There are two queues.
 *
 * A read's reply is built only once the socket has drained and the node's memory budget has room.
 * Until then, only the request is kept, so the reply shows the store's state at the time of
 * sending. A client that does not read its replies therefore has at most one large value in flight.
 * See {@link whenWritable}.
 *
 * A reply that cannot be built later is kept in memory until the connection has space for it. See
 * {@link whenQueueHasSpace}.
 */
export class ReplyQueue implements ReplySource {
  readonly #options: ReplyQueueOptions;
  readonly #memoryWait: MemoryWait;
  #unbuiltReplies: QueuedReply[] = [];
  /** Replies that are already built, and wait for space in the connection's send queue. */
  readonly #deferredReplies = new Set<{ readonly bytes: number; readonly send: () => void }>();
  /** The running total of reply bytes sent, plus the extra cost that `queueSlowReply` adds. */
  #sentBytes = 0;

  constructor(options: ReplyQueueOptions) {
    this.#options = options;
    this.#memoryWait = new MemoryWait(options.memory, "replies", () => options.scheduler.add(this));
  }

  /** Sends a reply that is already built, regardless of backpressure. Returns its size in bytes. */
  send(reply: ClientReply): number {
    const { connection, memory } = this.#options;
    // When the node evicts a client to free memory, the client's memory account closes at once. The
    // connection closes only in the next event loop iteration, and must not buffer more until then.
    if (memory.account.isClosed) return 0;
    const bytes = connection.sendShared(reply);
    this.#sentBytes += bytes;
    // Flush a large reply before recounting the queued bytes. The kernel usually takes the whole
    // reply at once, which leaves nothing to charge to the memory budget.
    if (bytes > WRITABLE_MAX_QUEUED_BYTES) connection.flush();
    if (connection.queuedBytes > UNCHARGED_QUEUE_BYTES) memory.recountBuffers();
    return bytes;
  }

  /**
   * Whether {@link send} can queue `reply` without overflowing the connection. Replies to writes
   * need this check. A read can be postponed until there is room, but a write produces its reply as
   * soon as its entry is applied.
   * @throws EncodeError if `reply` cannot be encoded.
   */
  fits(reply: ClientReply): boolean {
    if (this.#options.connection.queuedBytes + FRAME_BODY_MAX_BYTES <= BACKLOG_MAX_BYTES) {
      return true;
    }
    return this.#flushAndCountQueuedBytes() + encodeFrame(reply).length <= BACKLOG_MAX_BYTES;
  }

  /**
   * Calls `send` once the connection's queue has space for a reply of any size. Use it for a reply
   * that cannot be built again. While it waits, the reply is charged to the memory budget, which
   * holds back further requests.
   */
  whenQueueHasSpace(sizeBytes: number, send: () => void): void {
    const { connection, memory } = this.#options;
    const hasCapacity = connection.queuedBytes <= DEFER_ABOVE_BYTES;
    if (memory.account.isClosed || (hasCapacity && this.#deferredReplies.size === 0)) return send();
    const bytes = Math.max(sizeBytes, SMALL_REPLY_MAX_BYTES);
    this.#deferredReplies.add({ bytes, send });
    memory.account.charge("replies", bytes);
    this.#sendDeferred();
  }

  #sendDeferred(): void {
    for (const deferred of this.#deferredReplies) {
      if (this.#flushAndCountQueuedBytes() > DEFER_ABOVE_BYTES) return;
      this.#deferredReplies.delete(deferred);
      this.#options.memory.account.release("replies", deferred.bytes);
      deferred.send();
    }
  }

  /**
   * Calls `build` once the connection can take the reply to `request`, which may be at once.
   * `build` must create the reply and {@link send} it. If the request is cancelled, memory cannot
   * be reserved or the connection closes, `options.drop` is called instead. An urgent reply goes to
   * the front of the queue.
   */
  whenWritable(request: ClientRequest, build: () => void, isUrgent = false): void {
    const { scheduler, memory, drop } = this.#options;
    const isNext = isUrgent || this.#unbuiltReplies.length === 0;
    if (memory.account.isClosed) {
      drop(request, null);
    } else if (
      isNext &&
      scheduler.hasBudget &&
      this.isWritable() &&
      this.#bytesToReserve(request) === 0
    ) {
      scheduler.charge(this.#buildAndMeasure(build));
    } else {
      if (isUrgent) this.#unbuiltReplies.unshift({ request, build });
      else this.#unbuiltReplies.push({ request, build });
      scheduler.add(this);
    }
  }

  /**
   * Like {@link whenWritable}, for a reply that is slow to build even if it is small. The reply
   * counts as the scheduler's whole byte budget for one event loop iteration.
   */
  queueSlowReply(request: ClientRequest, build: () => void): void {
    this.whenWritable(request, () => {
      build();
      this.#sentBytes += BUDGET_BYTES;
    });
  }

  /** Drops the queued reply to `requestId`, if there is one. */
  cancel(requestId: RequestId): void {
    const at = this.#unbuiltReplies.findIndex(({ request }) => request.requestId === requestId);
    const [cancelled] = at < 0 ? [] : this.#unbuiltReplies.splice(at, 1);
    if (cancelled === undefined) return;
    if (at === 0) this.#memoryWait.cancel();
    this.#options.drop(cancelled.request, null);
    this.onDrain();
  }

  sendNext(): number {
    const [next] = this.#unbuiltReplies;
    // If the connection is not writable, `onDrain` reschedules this queue later.
    if (next === undefined || !this.isWritable()) return 0;
    const bytes = this.#bytesToReserve(next.request);
    const result = bytes === 0 ? "granted" : this.#memoryWait.requestMemory(bytes);
    if (result === "wait") return 0;
    this.#memoryWait.cancel();
    this.#unbuiltReplies.shift();
    this.onDrain();
    if (result === "granted") return this.#buildAndMeasure(next.build);
    this.#options.drop(next.request, result);
    return REPLY_MIN_COST_BYTES;
  }

  /** Call when the connection has drained. */
  onDrain(): void {
    if (this.#deferredReplies.size > 0) this.#sendDeferred();
    if (this.#unbuiltReplies.length > 0) this.#options.scheduler.add(this);
  }

  close(): void {
    this.#deferredReplies.clear();
    this.#memoryWait.cancel();
    this.#options.scheduler.remove(this);
    for (const { request } of this.#unbuiltReplies.splice(0)) this.#options.drop(request, null);
  }

  /**
   * Whether the send queue is short enough for another large reply. If not, {@link onDrain} is
   * called once the queue has drained.
   */
  isWritable(): boolean {
    return this.#flushAndCountQueuedBytes() <= WRITABLE_MAX_QUEUED_BYTES;
  }

  /**
   * How much memory must be reserved before the reply is built. Returns 0 without estimating the
   * reply's size if plenty of memory is free.
   */
  #bytesToReserve(request: ClientRequest): number {
    const { memory, estimateReplyBytes } = this.#options;
    if (memory.account.hasRoom("replies", READ_REPLY_MAX_BYTES)) return 0;
    const bytes = Math.min(
      estimateReplyBytes(request),
      READ_REPLY_MAX_BYTES,
      memory.maxReservationBytes / 2,
    );
    return bytes <= SMALL_REPLY_MAX_BYTES ? 0 : bytes;
  }

  /**
   * The bytes still queued for the client. A large queue is flushed first, so that bytes which the
   * kernel takes at once are not counted.
   */
  #flushAndCountQueuedBytes(): number {
    const { connection, memory } = this.#options;
    if (connection.queuedBytes > WRITABLE_MAX_QUEUED_BYTES) {
      connection.flush();
      memory.recountBuffers();
    }
    return connection.queuedBytes;
  }

  #buildAndMeasure(build: () => void): number {
    const sentBytesBefore = this.#sentBytes;
    build();
    return Math.max(REPLY_MIN_COST_BYTES, this.#sentBytes - sentBytesBefore);
  }
}
