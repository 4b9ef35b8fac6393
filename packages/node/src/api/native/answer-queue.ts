import type { ClientReply, RequestId } from "@quorate/wire";
import { encodeFrame, FRAME_BODY_MAX_BYTES } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { ConnectionError, QUEUE_MAX_BYTES } from "@quorate/wire/net";
import { type AnswerSource, type AnswerTurns, TURN_BYTES } from "./answer-turns.ts";
import type { UnreadAnswers, UnreadLine } from "./unread-answers.ts";

/** With more than this unread by the client, its next large answer is not even made. */
const UNREAD_MAX_BYTES = 64 * 1024;

/** Large replies stop here, short of what overflows a connection, so that small ones still go out. */
const BACKLOG_MAX_BYTES: number = QUEUE_MAX_BYTES - 1024 * 1024;

/** Not made yet. */
interface WaitingAnswer {
  readonly requestId: RequestId;
  readonly answer: () => void;
}

/** What the answers go out on. */
export type AnswerLine = Pick<
  Connection,
  "queuedBytes" | "flush" | "sendShared" | "destroy" | "remoteAddress"
>;

/**
 * One connection's answers that may be large. Each is made when there is room for it: until then it
 * costs as much as its request, and what it says is what is true when it is sent. So a connection
 * has one large value under way at most, however much its client asks for without reading.
 */
export class AnswerQueue implements AnswerSource, UnreadLine {
  readonly #connection: AnswerLine;
  readonly #turns: AnswerTurns;
  readonly #unread: UnreadAnswers;
  #waiting: WaitingAnswer[] = [];
  #sentBytes = 0;

  /** `turns` and `unread` are shared by all clients of the node. */
  constructor(connection: AnswerLine, turns: AnswerTurns, unread: UnreadAnswers) {
    this.#connection = connection;
    this.#turns = turns;
    this.#unread = unread;
  }

  countUnread(): number {
    const connection = this.#connection;
    if (connection.queuedBytes > UNREAD_MAX_BYTES) connection.flush();
    return connection.queuedBytes;
  }

  /** Whether something waits for room: what is kept of further requests must be copied. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Sends an answer that is made, whether there is room or not; returns its bytes. */
  send(reply: ClientReply): number {
    const bytes = this.#connection.sendShared(reply);
    this.#sentBytes += bytes;
    if (this.#connection.queuedBytes > UNREAD_MAX_BYTES) this.#unread.note(this);
    return bytes;
  }

  /**
   * Whether {@link send} can queue `reply` without overflowing the connection. The result of a write
   * exists once its entry is applied, so it cannot wait for room as a read does.
   *
   * @throws EncodeError as {@link send}.
   */
  fits(reply: ClientReply): boolean {
    if (this.#connection.queuedBytes + FRAME_BODY_MAX_BYTES <= BACKLOG_MAX_BYTES) return true;
    return this.countUnread() + encodeFrame(reply).length <= BACKLOG_MAX_BYTES;
  }

  /**
   * Calls `answer` once, now or later, to {@link send} the one to `requestId`; never after
   * {@link close}. `isUrgent`: before all that wait.
   */
  whenRoom(requestId: RequestId, answer: () => void, isUrgent = false): void {
    const isNext = isUrgent || this.#waiting.length === 0;
    if (isNext && this.#turns.hasRoom && this.hasRoom()) {
      this.#turns.answered(this.#bytesOf(answer));
      return;
    }
    if (isUrgent) this.#waiting.unshift({ requestId, answer });
    else this.#waiting.push({ requestId, answer });
    this.#turns.add(this);
  }

  /** As {@link whenRoom}, for an answer that takes long to make however small it is: it uses up its turn. */
  inOwnTurn(requestId: RequestId, answer: () => void): void {
    this.whenRoom(requestId, () => {
      answer();
      this.#sentBytes += TURN_BYTES;
    });
  }

  /** Nobody wants the answer to `requestId` any more; false: it does not wait here. */
  cancel(requestId: RequestId): boolean {
    const at = this.#waiting.findIndex((waiting) => waiting.requestId === requestId);
    if (at < 0) return false;
    this.#waiting.splice(at, 1);
    return true;
  }

  answerNext(): number {
    // Without room, the connection tells when it has drained.
    const next = this.hasRoom() ? this.#waiting.shift() : undefined;
    if (next === undefined) return 0;
    if (this.#waiting.length > 0) this.#turns.add(this);
    return this.#bytesOf(next.answer);
  }

  /** The connection has drained. */
  drained(): void {
    this.#unread.forget(this);
    if (this.#waiting.length > 0) this.#turns.add(this);
  }

  /** Its client is let go. */
  giveUp(): void {
    const { remoteAddress, queuedBytes } = this.#connection;
    const message = `${queuedBytes} bytes of answers are unread, and others need the memory`;
    this.#connection.destroy(new ConnectionError("overflow", remoteAddress, { message }));
  }

  close(): void {
    this.#unread.forget(this);
    this.#waiting = [];
    this.#turns.remove(this);
  }

  #bytesOf(answer: () => void): number {
    const before = this.#sentBytes;
    answer();
    return this.#sentBytes - before;
  }

  /** Whether the client reads what it is sent; if not, the connection tells when it has drained. */
  hasRoom(): boolean {
    // What the system takes at once does not wait for the client.
    if (this.countUnread() > UNREAD_MAX_BYTES) return false;
    this.#unread.forget(this);
    return true;
  }
}
