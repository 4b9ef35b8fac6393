import { DecodeError, FrameError } from "../protocol/errors.ts";
import { FrameDecoder } from "../protocol/frame.ts";
import { FRAME_BODY_MAX_BYTES, HELLO_BODY_MAX_BYTES } from "../protocol/limits.ts";
import type { AdmissionReader } from "./flow/admission-reader.ts";
import { BusyPoll } from "./flow/busy-poll.ts";
import { ConnectionError, connectionErrorFrom } from "./connection-error.ts";
import type { ByteStream, NetworkStack, StackTimer } from "./network-stack.ts";
import { OutgoingFrames, copyIfView } from "./flow/outgoing-frames.ts";

/** Default limit of a connection's send queue: two frames of the maximum size. */
export const QUEUE_MAX_BYTES: number = 2 * FRAME_BODY_MAX_BYTES;

/**
 * A large backlog is written in chunks of this size, so that drain events occur even if the other
 * side reads slowly. The connection's keep-alive check takes those events as signs of progress. The
 * other side counts as stalled if it reads less than one chunk per keep-alive timeout.
 */
const CHUNK_BYTES: number = 256 * 1024;

/**
 * A connection is "in lockstep" when reads and writes strictly alternate, as when a client waits
 * for each reply before it sends the next request. Batching then only adds delay. So after this
 * many such writes, each frame is flushed at once.
 */
const LOCKSTEP_THRESHOLD_FRAMES = 32;

/**
 * A batch is flushed as soon as it has this many frames, without waiting for the end of the event
 * loop turn. The other side can then start on these frames while this side produces more. Otherwise
 * the two sides of a busy connection would take turns being idle.
 */
const BATCH_FRAMES_MAX = 64;

/**
 * Each pending socket write uses hundreds of bytes of memory, however little data it has. Once this
 * many writes are pending, further frames are held back and coalesced into one write. That write is
 * made when the pending writes complete, or when the held frames reach
 * {@link COALESCED_FLUSH_BYTES}.
 */
const PENDING_WRITES_MAX = 16;
const COALESCED_FLUSH_BYTES: number = 8 * 1024;

/** How long a half-closed socket waits for the other side to close. */
const LINGER_MS = 1000;

/**
 * Callbacks of a {@link FramedSocket}. They normally run from socket events. Only two methods call
 * them synchronously: `deliverBufferedBodies` and `resumeFrames`.
 */
export interface FramedSocketHandlers {
  /** Receives a frame's body. Throwing a DecodeError signals a protocol violation. */
  onBody(body: Uint8Array): void;
  /** The other side sent an invalid frame or message. Reading stops. */
  onProtocolViolation(error: ConnectionError): void;
  /** All bodies from one read have been delivered. */
  onBatchEnd(): void;
  /** The socket's buffer has drained. It may have filled up again since. */
  onDrain(): void;
  /** Called once, last. `error` is null if this side closed the socket. */
  onClose(error: ConnectionError | null): void;
}

/**
 * Sends and receives length-prefixed frames over one socket, with batched writes and a bounded send
 * queue. Every failure is a ConnectionError.
 */
export class FramedSocket {
  readonly address: string;
  handlers: FramedSocketHandlers;
  /**
   * An optional replacement for the built-in frame decoder, for admission control. It can pause
   * before any frame, until the server has the capacity to process that frame. Once set, it
   * receives all further input, and `handlers.onBody` is not called.
   */
  admissionReader: AdmissionReader | null = null;
  readonly #socket: ByteStream;
  readonly #stack: NetworkStack;
  readonly #decoder: FrameDecoder = new FrameDecoder(HELLO_BODY_MAX_BYTES);
  readonly #outgoing: OutgoingFrames = new OutgoingFrames();
  readonly #queueMaxBytes: number;
  /**
   * Keeps the event loop spinning briefly while a quick reply is expected. Null unless waking an
   * idle event loop takes noticeable time.
   */
  readonly #busyPoll: BusyPoll | null;
  readonly #onFlushTimer = (): void => this.flush();
  #flushTimer: StackTimer | null = null;
  #lingerTimer: StackTimer | null = null;
  /** The reason for closing, once known. Null: this side chose to close. */
  #closeReason: ConnectionError | null | undefined;
  #state: "open" | "ending" | "closed" = "open";
  #isFull = false;
  /** Whether data has arrived since the last write. */
  #hasReadSinceWrite = false;
  /** The number of consecutive writes that each followed a read. */
  #lockstepFrames = 0;
  #batchedFrames = 0;
  /** Writes that were made while the socket had unsent bytes. */
  #pendingWrites = 0;
  #isCoalescing = false;
  readonly #endCoalescing = (): void => {
    this.#isCoalescing = false;
    this.#pendingWrites = 0;
    this.flush();
  };

  constructor(
    socket: ByteStream,
    options: {
      address: string;
      queueMaxBytes: number;
      stack: NetworkStack;
      handlers: FramedSocketHandlers;
    },
  ) {
    this.#socket = socket;
    this.#stack = options.stack;
    this.#busyPoll = options.stack.wakesSlowly === true ? new BusyPoll(options.stack) : null;
    this.address = options.address;
    this.#queueMaxBytes = options.queueMaxBytes;
    this.handlers = options.handlers;
    socket.setNoDelay(true);
    socket.on("data", (chunk) => this.#receive(chunk));
    socket.on("drain", () => this.#onDrain());
    socket.on("end", () => this.#onRemoteEnd());
    socket.on("error", (error) => this.#beginClosing(connectionErrorFrom(error, this.address)));
    socket.on("close", () => this.#onClose());
  }

  get stream(): Pick<ByteStream, "encrypted" | "remoteCertificate" | "once"> {
    return this.#socket;
  }

  /** Whether frames can still be written. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Bytes queued for sending, here or in the socket; 0 once it is destroyed. */
  get queuedBytes(): number {
    // Until it has closed, a destroyed stream still counts bytes that it will never write.
    return this.#socket.destroyed ? 0 : this.#outgoing.sizeBytes + this.#socket.writableLength;
  }

  /**
   * Whether the socket applies backpressure. `onDrain` follows only if this is true.
   *
   * If this is false after a {@link flush}, up to 72 KiB may still be queued: the socket's own
   * buffer plus {@link COALESCED_FLUSH_BYTES}. Those bytes are sent automatically, so do not wait
   * for `onDrain`.
   */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether a frame has partly arrived. */
  get hasPartialInboundFrame(): boolean {
    return this.#decoder.isWithinBody;
  }

  /** Bytes of input that {@link admissionReader} has not delivered yet. */
  get undeliveredInboundBytes(): number {
    return (this.admissionReader?.bufferedBytes ?? 0) + (this.#socket.readableLength ?? 0);
  }

  /** Limits the size of a body, starting with the next frame. */
  set bodyMaxBytes(bytes: number) {
    this.#decoder.bodyMaxBytes = bytes;
  }

  /**
   * Queues a frame, or part of one, until {@link flush} or the end of this event loop turn. Flushes
   * at once if the batch is full, or if reads and writes are alternating (see
   * {@link LOCKSTEP_THRESHOLD_FRAMES}). Does nothing unless the socket is open.
   */
  write(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (this.#state !== "open") return;
    this.#enqueue(bytes, start, end);
    const isLockstep = this.#hasReadSinceWrite && this.#batchedFrames === 0;
    this.#lockstepFrames = isLockstep ? this.#lockstepFrames + 1 : 0;
    this.#hasReadSinceWrite = false;
    this.#batchedFrames += 1;
    if (this.#lockstepFrames > LOCKSTEP_THRESHOLD_FRAMES) {
      this.flush();
      this.#busyPoll?.startPolling();
    } else if (this.#batchedFrames >= BATCH_FRAMES_MAX) {
      this.flush();
    }
    this.#afterEnqueue();
  }

  /**
   * Queues a Ping or Pong. Unlike {@link write}, it is not counted when detecting whether reads and
   * writes alternate.
   */
  writeControl(frame: Uint8Array): void {
    if (this.#state !== "open") return;
    this.#enqueue(frame, 0, frame.length);
    this.#afterEnqueue();
  }

  #enqueue(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isFull || this.#isCoalescing) this.#outgoing.addLongLived(bytes, start, end);
    else this.#outgoing.add(bytes, start, end);
  }

  #afterEnqueue(): void {
    if (this.#isOverLimitAfterFlush()) {
      const message = `the other side reads too slowly: ${this.queuedBytes} bytes are queued for it`;
      this.destroy(new ConnectionError("overflow", this.address, { message }));
      return;
    }
    if (!this.#isFull && this.#outgoing.sizeBytes > 0) {
      this.#flushTimer ??= this.#stack.soon(this.#onFlushTimer);
    }
  }

  #isOverLimitAfterFlush(): boolean {
    if (this.queuedBytes <= this.#queueMaxBytes) return false;
    // Bytes that the operating system accepts right away do not count against the limit.
    this.flush();
    return this.queuedBytes > this.#queueMaxBytes;
  }

  /** Writes the queue now, as far as the operating system accepts it. */
  flush(): void {
    this.#flushTimer?.cancel();
    this.#flushTimer = null;
    this.#batchedFrames = 0;
    if (this.#state !== "open") return;
    if (this.#isCoalescing && this.#outgoing.sizeBytes < COALESCED_FLUSH_BYTES) return;
    while (!this.#isFull && this.#outgoing.sizeBytes > 0) this.#writeChunk(CHUNK_BYTES);
  }

  /**
   * Writes up to `maxBytes` of the queue. `#isFull` is set only if `socket.write` returns false,
   * because only then will a drain event clear the flag. A large write does not imply backpressure:
   * the operating system may accept all of it at once.
   */
  #writeChunk(maxBytes: number): void {
    const chunks = this.#outgoing.take(maxBytes);
    const hasUnsentData = this.#socket.writableLength > 0;
    if (!hasUnsentData) this.#pendingWrites = 0;
    if (chunks.length > 1) this.#socket.cork();
    for (const chunk of chunks) {
      const canWriteMore = hasUnsentData
        ? this.#writeToBackloggedSocket(chunk)
        : this.#socket.write(chunk);
      if (canWriteMore === false) this.#isFull = true;
    }
    if (chunks.length > 1) this.#socket.uncork();
  }

  /**
   * Writes to a socket that still has unsent data. If the other side has stopped reading, `chunk`
   * stays queued for a long time. `chunk` may be a view into a much larger buffer, and is then
   * copied so that the buffer can be freed.
   */
  #writeToBackloggedSocket(chunk: Uint8Array): unknown {
    this.#pendingWrites += 1;
    const startsCoalescing = !this.#isCoalescing && this.#pendingWrites >= PENDING_WRITES_MAX;
    if (startsCoalescing) this.#isCoalescing = true;
    return this.#socket.write(
      copyIfView(chunk),
      startsCoalescing ? this.#endCoalescing : undefined,
    );
  }

  /**
   * Pauses reading, unless the socket is closing: then it must keep reading to see the other side
   * close.
   */
  pause(): void {
    if (this.#state === "open") this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /**
   * Writes the queue, then half-closes. Further input is read and discarded, because closing with
   * unread data would reset the connection and lose the last frames.
   */
  end(error: ConnectionError | null): void {
    if (this.#state !== "open") return;
    this.flush();
    this.#writeChunk(Infinity);
    this.#beginClosing(error);
    this.#socket.end();
    this.#socket.resume();
    this.#startLingerTimer();
  }

  /** Closes immediately and discards the queue. */
  destroy(error: ConnectionError | null): void {
    if (this.#state === "closed" || this.#socket.destroyed) return;
    this.#beginClosing(error);
    this.#outgoing.clear();
    this.#socket.destroy();
  }

  #beginClosing(error: ConnectionError | null): void {
    if (error?.kind === "protocol") this.#stack.onViolation?.(error);
    if (this.#closeReason === undefined) this.#closeReason = error;
    this.#state = "ending";
  }

  #startLingerTimer(): void {
    this.#lingerTimer ??= this.#stack.after(LINGER_MS, () => this.#socket.destroy());
  }

  /** Delivers buffered bodies as if they had just arrived. */
  deliverBufferedBodies(bodies: readonly Uint8Array[]): void {
    this.#deliver(() => {
      for (const body of bodies) this.#deliverBody(body);
    });
  }

  /** Resumes delivering frames after {@link admissionReader} has paused. */
  resumeFrames(): void {
    this.#deliver(() => this.admissionReader?.resume());
  }

  #receive(chunk: Uint8Array): void {
    this.#hasReadSinceWrite = true;
    if (this.#lockstepFrames > LOCKSTEP_THRESHOLD_FRAMES) this.#busyPoll?.dataReceived();
    this.#deliver(() => this.#splitIntoFrames(chunk));
  }

  #splitIntoFrames(chunk: Uint8Array): void {
    const { admissionReader } = this;
    if (admissionReader === null) this.#decoder.push(chunk, (body) => this.#deliverBody(body));
    // `this.admissionReader` may have been set just now, by the handler of the connection's first
    // frame (the hello). If `chunk` ended in a partial frame, move those bytes from the decoder to
    // the new reader.
    this.admissionReader?.push(this.#decoder.takeUnfinished());
    admissionReader?.push(chunk);
  }

  #deliverBody(body: Uint8Array): void {
    if (this.#state === "open") this.handlers.onBody(body);
  }

  #deliver(deliverBodies: () => void): void {
    if (this.#state !== "open") return;
    try {
      deliverBodies();
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof DecodeError)) throw error;
      const message = `protocol violation: ${error.message}`;
      this.handlers.onProtocolViolation(
        new ConnectionError("protocol", this.address, { message, cause: error }),
      );
    }
    this.handlers.onBatchEnd();
  }

  #onDrain(): void {
    this.#isFull = false;
    if (this.#state !== "open") return;
    this.flush();
    this.handlers.onDrain();
  }

  #onRemoteEnd(): void {
    const message = "the other side closed the connection";
    this.#beginClosing(new ConnectionError("closed", this.address, { message }));
    this.#outgoing.clear();
    this.#startLingerTimer();
  }

  #onClose(): void {
    this.#state = "closed";
    this.#outgoing.clear();
    this.#flushTimer?.cancel();
    this.#lingerTimer?.cancel();
    this.handlers.onClose(this.#closeReason ?? null);
  }
}
