import { DecodeError, FrameError } from "../protocol/errors.ts";
import { FrameDecoder } from "../protocol/frame.ts";
import { FRAME_BODY_MAX_BYTES, HELLO_BODY_MAX_BYTES } from "../protocol/limits.ts";
import { BusyPoll } from "./busy-poll.ts";
import { ConnectionError, connectionErrorFrom } from "./connection-error.ts";
import type { ByteStream, NetworkStack, StackTimer } from "./network-stack.ts";
import { OutgoingFrames } from "./outgoing-frames.ts";

/** Default limit of what waits to be written on a connection: two frames of the largest size. */
export const QUEUE_MAX_BYTES: number = 2 * FRAME_BODY_MAX_BYTES;

/**
 * A large backlog is handed to the system in pieces of this size, each once the one before is
 * taken: so it shows that the other side reads, however slowly. A connection that takes less than a
 * piece in the keep-alive's `silenceMs` counts as one that is not read.
 */
const PIECE_BYTES: number = 256 * 1024;

/** After so many single frames, each behind a read, the next does not wait for company. */
const LOCKSTEP_FRAMES = 32;

/**
 * So many frames leave without waiting for the end of the turn. Else, on one busy connection, each side would
 * sit idle while the other works through everything that is under way.
 */
const GATHERED_FRAMES_MAX = 64;

/** How long a socket that was ended waits for the other side to end it too. */
const LINGER_MS = 1000;

/** What a {@link FramedSocket} tells its owner; never from within a call of one of its methods. */
export interface FramedSocketHandlers {
  /** A frame's body. A DecodeError that it throws is a violation. */
  onBody(body: Uint8Array): void;
  /** What came is not made of frames or messages. Nothing further is read. */
  onViolation(error: ConnectionError): void;
  /** The bodies of one read have been handed over. */
  onBatchEnd(): void;
  /** The system took what it had refused: the other side reads. More may be waiting by now. */
  onDrain(): void;
  /** Once, and last. Null: this side closed it. */
  onClose(error: ConnectionError | null): void;
}

/** Frames over one socket: few writes a turn, bounded queue, and every fault as a ConnectionError. */
export class FramedSocket {
  readonly address: string;
  handlers: FramedSocketHandlers;
  readonly #socket: ByteStream;
  readonly #stack: NetworkStack;
  readonly #decoder: FrameDecoder = new FrameDecoder(HELLO_BODY_MAX_BYTES);
  readonly #outgoing: OutgoingFrames = new OutgoingFrames();
  readonly #queueMaxBytes: number;
  readonly #poll: BusyPoll | null;
  readonly #flushLater = (): void => this.flush();
  #flushTimer: StackTimer | null = null;
  #lingerTimer: StackTimer | null = null;
  /** Why it closed, as soon as that is decided. Null: this side wanted it. */
  #error: ConnectionError | null | undefined;
  #state: "open" | "ending" | "closed" = "open";
  #isFull = false;
  /** Whether something came since the last frame was written, and for how many frames in a row that held. */
  #wasRead = false;
  #lockstepFrames = 0;
  #gatheredFrames = 0;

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
    this.#poll = options.stack.wakesSlowly === true ? new BusyPoll(options.stack) : null;
    this.address = options.address;
    this.#queueMaxBytes = options.queueMaxBytes;
    this.handlers = options.handlers;
    socket.setNoDelay(true);
    socket.on("data", (chunk) => this.#receive(chunk));
    socket.on("drain", () => this.#drained());
    socket.on("end", () => this.#remoteEnded());
    socket.on("error", (error) => this.#decide(connectionErrorFrom(error, this.address)));
    socket.on("close", () => this.#closed());
  }

  /** Whether frames can still be written. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Bytes that wait here or in the socket for the other side to read; none once it is destroyed. */
  get queuedBytes(): number {
    // Until it is closed, a stream still counts what it will not write any more.
    return this.#socket.destroyed ? 0 : this.#outgoing.sizeBytes + this.#socket.writableLength;
  }

  /**
   * The system takes no more until the other side reads; `onDrain` follows then. Where this is
   * false after a {@link flush}, nothing follows: what is left, if anything, is below 64 KiB and on
   * its way.
   */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether a part of a frame has arrived, and the rest has not. */
  get isWithinFrame(): boolean {
    return this.#decoder.isWithinBody;
  }

  /** The largest body from the next frame on. */
  set bodyMaxBytes(bytes: number) {
    this.#decoder.bodyMaxBytes = bytes;
  }

  /**
   * Queues a frame, or a part of one, until {@link flush} or the end of this turn; where the two sides take turns, or many
   * wait, it leaves at once. Dropped when not open.
   */
  write(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (this.#state !== "open") return;
    this.#outgoing.add(bytes, start, end);
    const isInStep = this.#wasRead && this.#gatheredFrames === 0;
    this.#lockstepFrames = isInStep ? this.#lockstepFrames + 1 : 0;
    this.#wasRead = false;
    this.#gatheredFrames += 1;
    if (this.#lockstepFrames > LOCKSTEP_FRAMES) {
      this.flush();
      this.#poll?.wait();
    } else if (this.#gatheredFrames >= GATHERED_FRAMES_MAX) {
      this.flush();
    }
    this.#queued();
  }

  /** As {@link write}, for a Ping or a Pong: it does not interrupt two sides that take turns. */
  writeControl(frame: Uint8Array): void {
    if (this.#state !== "open") return;
    this.#outgoing.add(frame);
    this.#queued();
  }

  #queued(): void {
    if (this.#overflows()) {
      const message = `the other side does not read: ${this.queuedBytes} bytes wait for it`;
      this.destroy(new ConnectionError("overflow", this.address, { message }));
      return;
    }
    if (!this.#isFull && this.#outgoing.sizeBytes > 0) {
      this.#flushTimer ??= this.#stack.soon(this.#flushLater);
    }
  }

  #overflows(): boolean {
    if (this.queuedBytes <= this.#queueMaxBytes) return false;
    // What the system takes at once does not wait for the other side.
    this.flush();
    return this.queuedBytes > this.#queueMaxBytes;
  }

  /** Writes what is queued now, in one call to the system where it takes it. */
  flush(): void {
    this.#flushTimer?.cancel();
    this.#flushTimer = null;
    this.#gatheredFrames = 0;
    if (this.#state !== "open") return;
    while (!this.#isFull && this.#outgoing.sizeBytes > 0) this.#hand(PIECE_BYTES);
  }

  /**
   * A stream says by `write` whether it will tell of a drain: it does not where the system took
   * everything at once, however much that was.
   */
  #hand(maxBytes: number): void {
    const chunks = this.#outgoing.take(maxBytes);
    if (chunks.length > 1) this.#socket.cork();
    for (const chunk of chunks) if (this.#socket.write(chunk) === false) this.#isFull = true;
    if (chunks.length > 1) this.#socket.uncork();
  }

  /** Once it is ending it reads on, to see the other side's end. */
  pause(): void {
    if (this.#state === "open") this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /**
   * Writes what is queued, then ends the connection; what still comes in is dropped unread,
   * because closing on it would reset the connection and lose the last frames.
   */
  end(error: ConnectionError | null): void {
    if (this.#state !== "open") return;
    this.flush();
    this.#hand(Infinity);
    this.#decide(error);
    this.#socket.end();
    this.#socket.resume();
    this.#linger();
  }

  /** Closes at once; what is queued is lost. */
  destroy(error: ConnectionError | null): void {
    if (this.#state === "closed" || this.#socket.destroyed) return;
    this.#decide(error);
    this.#outgoing.clear();
    this.#socket.destroy();
  }

  #decide(error: ConnectionError | null): void {
    if (error?.kind === "protocol") this.#stack.onViolation?.(error);
    if (this.#error === undefined) this.#error = error;
    this.#state = "ending";
  }

  #linger(): void {
    this.#lingerTimer ??= this.#stack.after(LINGER_MS, () => this.#socket.destroy());
  }

  /** Hands over bodies that came earlier, as if they came now. */
  redeliver(bodies: readonly Uint8Array[]): void {
    this.#deliver(() => {
      for (const body of bodies) this.#handOver(body);
    });
  }

  #receive(chunk: Uint8Array): void {
    this.#wasRead = true;
    if (this.#lockstepFrames > LOCKSTEP_FRAMES) this.#poll?.heard();
    this.#deliver(() => this.#decoder.push(chunk, (body) => this.#handOver(body)));
  }

  #handOver(body: Uint8Array): void {
    if (this.#state === "open") this.handlers.onBody(body);
  }

  #deliver(bodies: () => void): void {
    if (this.#state !== "open") return;
    try {
      bodies();
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof DecodeError)) throw error;
      const message = `what it sent is not the protocol: ${error.message}`;
      this.handlers.onViolation(
        new ConnectionError("protocol", this.address, { message, cause: error }),
      );
    }
    this.handlers.onBatchEnd();
  }

  #drained(): void {
    this.#isFull = false;
    if (this.#state !== "open") return;
    this.flush();
    this.handlers.onDrain();
  }

  #remoteEnded(): void {
    const message = "the other side closed the connection";
    this.#decide(new ConnectionError("closed", this.address, { message }));
    this.#outgoing.clear();
    this.#linger();
  }

  #closed(): void {
    this.#state = "closed";
    this.#outgoing.clear();
    this.#flushTimer?.cancel();
    this.#lingerTimer?.cancel();
    this.handlers.onClose(this.#error ?? null);
  }
}
