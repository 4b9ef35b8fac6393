import type { Readable } from "node:stream";
import type { ApiConnection } from "./api-connection.ts";
import { PAUSED_CALL_MAX_BYTES, SMALL_REQUEST_BYTES } from "./limits.ts";
import type { Permit } from "./semaphore.ts";

/** Splits the body of a call into messages. Its methods throw an `EtcdError` for bad input. */
export interface Framing {
  /** What it has received and not yet returned. */
  readonly bufferedBytes: number;
  push(chunk: Buffer): void;
  /** The most that the next message can take in memory, as far as that is known yet. */
  expectedBytes(): number;
  /** The next message in protobuf, or null if it is incomplete. */
  next(): Buffer | null;
  /** The body has ended. Returns the message that it stands for if it was empty, or null. */
  finish(): Buffer | null;
}

export interface RequestReceiver {
  /** The receiver releases `permit` when it is done with the message. */
  onMessage(message: Buffer, permit: Permit | null): void;
  onInputEnd(): void;
  onInputError(error: unknown): void;
}

/** Reads the requests of one call, no faster than its handler and its connection take them. */
export class RequestReader {
  readonly #input: Readable;
  readonly #framing: Framing;
  readonly #connection: ApiConnection;
  /** Null once the rest of the input is discarded. */
  #receiver: RequestReceiver | null;
  #permit: Permit | null = null;
  #countedBytes = 0;
  #isPaused = true;
  #isInputPaused = false;
  #isReading = false;
  #hasEnded = false;

  /** It starts paused. */
  constructor(input: Readable, framing: Framing, connection: ApiConnection, to: RequestReceiver) {
    this.#input = input;
    this.#framing = framing;
    this.#connection = connection;
    this.#receiver = to;
    input.on("data", (chunk: Buffer) => {
      if (this.#receiver === null) return;
      framing.push(chunk);
      this.#read();
    });
    input.on("end", () => {
      this.#hasEnded = true;
      this.#read();
    });
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (!isPaused) this.#read();
  }

  /** Discards the rest of the input. */
  stop(): void {
    if (this.#receiver === null) return;
    this.#receiver = null;
    this.#permit?.release();
    this.#permit = null;
    this.#settle();
  }

  #read(): void {
    const receiver = this.#receiver;
    if (receiver === null || this.#isReading) return;
    this.#isReading = true;
    try {
      while (this.#receiver !== null && !this.#isPaused && this.#deliver(receiver));
    } catch (error) {
      receiver.onInputError(error);
    }
    this.#isReading = false;
    this.#settle();
  }

  /** Returns false if it has to wait. */
  #deliver(receiver: RequestReceiver): boolean {
    const expectedBytes = this.#framing.expectedBytes();
    if (expectedBytes > SMALL_REQUEST_BYTES) {
      this.#permit ??= this.#connection.largeRequests.acquire(expectedBytes, () => this.#read());
      if (!this.#permit.isGranted) return false;
    }
    const message = this.#framing.next() ?? (this.#hasEnded ? this.#framing.finish() : null);
    if (message !== null) {
      const permit = this.#permit;
      this.#permit = null;
      permit?.shrink(message.length > SMALL_REQUEST_BYTES ? message.length : 0);
      receiver.onMessage(message, permit);
    } else if (this.#hasEnded) {
      this.stop();
      receiver.onInputEnd();
    }
    return message !== null;
  }

  /** Applies backpressure, and counts what is buffered. */
  #settle(): void {
    const isWaiting = this.#permit?.isGranted === false;
    const heldBytes = this.#receiver === null ? 0 : this.#framing.bufferedBytes;
    const mustPause = heldBytes > 0 && (isWaiting || this.#isPaused);
    if (mustPause !== this.#isInputPaused) {
      this.#isInputPaused = mustPause;
      if (mustPause) this.#input.pause();
      else this.#input.resume();
    }
    const stillToCome = isWaiting ? this.#framing.expectedBytes() : 0;
    const bytes = Math.max(heldBytes, Math.min(stillToCome, PAUSED_CALL_MAX_BYTES));
    const grownBytes = bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    if (grownBytes !== 0) this.#connection.buffer(grownBytes, "request");
  }
}
