import type { ClientReply, RequestId } from "@quorate/wire";
import { encodeFrame, FRAME_BODY_MAX_BYTES } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { ConnectionError, QUEUE_MAX_BYTES } from "@quorate/wire/net";
import { type ReplySource, type ReplyScheduler, BUDGET_BYTES } from "./reply-scheduler.ts";
import type { UnreadReplies, ReplyBacklog } from "./unread-replies.ts";

/** While the client has more unread bytes than this, its next large reply is not built. */
const UNREAD_MAX_BYTES = 64 * 1024;

/** Large replies stop short of the connection's overflow limit, so that small ones still fit. */
const BACKLOG_MAX_BYTES: number = QUEUE_MAX_BYTES - 1024 * 1024;

/** A reply that has not been built yet. */
interface QueuedReply {
  readonly requestId: RequestId;
  readonly build: () => void;
}

export type ReplyConnection = Pick<
  Connection,
  "queuedBytes" | "flush" | "sendShared" | "destroy" | "remoteAddress"
>;

/**
 * Backpressure for one connection's replies that may be large. A reply is built only once the
 * socket has drained. Until then it takes only the memory of its request, and it reflects the state
 * at the time it is sent. A connection therefore has at most one large value in flight, however
 * much its client requests without reading.
 */
export class ReplyQueue implements ReplySource, ReplyBacklog {
  readonly #connection: ReplyConnection;
  readonly #scheduler: ReplyScheduler;
  readonly #unread: UnreadReplies;
  #waiting: QueuedReply[] = [];
  #sentBytes = 0;

  /** `scheduler` and `unread` are shared by all clients of the node. */
  constructor(connection: ReplyConnection, scheduler: ReplyScheduler, unread: UnreadReplies) {
    this.#connection = connection;
    this.#scheduler = scheduler;
    this.#unread = unread;
  }

  countUnread(): number {
    const connection = this.#connection;
    if (connection.queuedBytes > UNREAD_MAX_BYTES) connection.flush();
    return connection.queuedBytes;
  }

  /**
   * Whether replies are queued. If so, further requests wait too, and their bytes must be copied.
   */
  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Sends a reply that is already built, regardless of backpressure. Returns its size in bytes. */
  send(reply: ClientReply): number {
    const bytes = this.#connection.sendShared(reply);
    this.#sentBytes += bytes;
    if (this.#connection.queuedBytes > UNREAD_MAX_BYTES) this.#unread.update(this);
    return bytes;
  }

  /**
   * Whether {@link send} can queue `reply` without overflowing the connection. The result of a
   * write exists once its entry is applied, so it cannot be deferred as a read can.
   *
   * @throws EncodeError as {@link send}.
   */
  fits(reply: ClientReply): boolean {
    if (this.#connection.queuedBytes + FRAME_BODY_MAX_BYTES <= BACKLOG_MAX_BYTES) return true;
    return this.countUnread() + encodeFrame(reply).length <= BACKLOG_MAX_BYTES;
  }

  /**
   * Calls `build` once, now or later, to {@link send} the reply to `requestId`; never after
   * {@link close}. An urgent reply goes to the front of the queue.
   */
  whenWritable(requestId: RequestId, build: () => void, isUrgent = false): void {
    const isNext = isUrgent || this.#waiting.length === 0;
    if (isNext && this.#scheduler.hasBudget && this.isWritable()) {
      this.#scheduler.charge(this.#bytesOf(build));
      return;
    }
    if (isUrgent) this.#waiting.unshift({ requestId, build });
    else this.#waiting.push({ requestId, build });
    this.#scheduler.add(this);
  }

  /**
   * Like {@link whenWritable}, for a reply that is slow to build however small it is. It is charged a
   * whole budget.
   */
  whenWritableAlone(requestId: RequestId, build: () => void): void {
    this.whenWritable(requestId, () => {
      build();
      this.#sentBytes += BUDGET_BYTES;
    });
  }

  /** Drops the queued reply to `requestId`. Returns false if there is none. */
  cancel(requestId: RequestId): boolean {
    const at = this.#waiting.findIndex((waiting) => waiting.requestId === requestId);
    if (at < 0) return false;
    this.#waiting.splice(at, 1);
    return true;
  }

  sendNext(): number {
    // If the connection is not writable, `drained` reschedules this queue later.
    const next = this.isWritable() ? this.#waiting.shift() : undefined;
    if (next === undefined) return 0;
    if (this.#waiting.length > 0) this.#scheduler.add(this);
    return this.#bytesOf(next.build);
  }

  /** Call when the connection has drained. */
  drained(): void {
    this.#unread.remove(this);
    if (this.#waiting.length > 0) this.#scheduler.add(this);
  }

  disconnect(): void {
    const { remoteAddress, queuedBytes } = this.#connection;
    const message = `${queuedBytes} bytes of replies are unread, and the node needs the memory for other clients`;
    this.#connection.destroy(new ConnectionError("overflow", remoteAddress, { message }));
  }

  close(): void {
    this.#unread.remove(this);
    this.#waiting = [];
    this.#scheduler.remove(this);
  }

  #bytesOf(build: () => void): number {
    const before = this.#sentBytes;
    build();
    return this.#sentBytes - before;
  }

  /** Whether the client keeps up. If not, the connection signals when it has drained. */
  isWritable(): boolean {
    // Bytes that the kernel accepts immediately do not count as unread.
    if (this.countUnread() > UNREAD_MAX_BYTES) return false;
    this.#unread.remove(this);
    return true;
  }
}
