import { unclearedBytes } from "./bytes.ts";
import { FrameError } from "./errors.ts";
import { markLasting } from "./lasting-memory.ts";
import { FRAME_PREFIX_BYTES } from "./limits.ts";

/**
 * The initial buffer size for a body that spans several chunks. The buffer grows only as bytes
 * arrive, so a sender cannot use up memory just by declaring a large length.
 */
const FIRST_BUFFER_BYTES = 4 * 1024;
/**
 * Once `FAST_GROWTH_THRESHOLD_BYTES` of a body have arrived, the buffer grows to this multiple of
 * the received size. A large value arrives in 64 KiB chunks, so its buffer is usually allocated
 * only once.
 */
const FAST_GROWTH_FACTOR = 32;
const FAST_GROWTH_THRESHOLD_BYTES = 32 * 1024;
const GROWTH_FACTOR = 4;

const NO_BYTES: Uint8Array = new Uint8Array(0);

/**
 * Splits a byte stream into frame bodies. A body within one chunk is a view of that chunk. Only a
 * body that spans chunks is copied into a buffer. The buffer starts at 4 KiB. When it is too small,
 * it grows to 4 times the bytes received so far, or to 32 times once 32 KiB have arrived. It never
 * exceeds the body's declared length.
 */
export class FrameDecoder {
  /**
   * Maximum body size, in bytes. May be changed at any time, even from `onBody`; it applies to
   * every frame whose prefix is read afterwards.
   */
  bodyMaxBytes: number;

  #prefixBytesRead = 0;
  #prefixValue = 0;
  /** Length of the body being read; 0 while reading a prefix. */
  #declaredBodyBytes = 0;
  #buffer: Uint8Array = NO_BYTES;
  #bufferedBytes = 0;
  #failure: FrameError | null = null;

  constructor(bodyMaxBytes: number) {
    this.bodyMaxBytes = bodyMaxBytes;
  }

  /** Whether a body has partly arrived. */
  get isWithinBody(): boolean {
    return this.#declaredBodyBytes > 0;
  }

  /** Removes and returns the bytes of the frame that has partly arrived. */
  takeUnfinished(): Uint8Array {
    const prefixBytes = this.#declaredBodyBytes > 0 ? FRAME_PREFIX_BYTES : this.#prefixBytesRead;
    if (prefixBytes === 0) return NO_BYTES;
    const bytes = Buffer.allocUnsafe(prefixBytes + this.#bufferedBytes);
    bytes.writeUIntBE(this.#declaredBodyBytes + this.#prefixValue, 0, prefixBytes);
    bytes.set(this.#buffer.subarray(0, this.#bufferedBytes), prefixBytes);
    this.#prefixValue = this.#prefixBytesRead = this.#declaredBodyBytes = this.#bufferedBytes = 0;
    this.#buffer = NO_BYTES;
    return bytes;
  }

  /**
   * Consumes the next bytes of the stream, and synchronously calls `onBody` for each body that they
   * complete. A body is read-only, and valid until the chunk is modified. An exception from
   * `onBody` propagates and loses the rest of the chunk: discard the decoder then.
   *
   * @throws FrameError if a prefix declares an empty body or one over `bodyMaxBytes`. Nothing is
   *   allocated for it, and every later call throws the same error.
   */
  push(chunk: Uint8Array, onBody: (body: Uint8Array) => void): void {
    if (this.#failure !== null) throw this.#failure;
    let at = 0;
    while (at < chunk.length) {
      if (this.#declaredBodyBytes === 0) at = this.#readPrefix(chunk, at);
      else at = this.#readBody(chunk, at, onBody);
    }
  }

  #readPrefix(chunk: Uint8Array, from: number): number {
    let at = from;
    while (at < chunk.length && this.#prefixBytesRead < FRAME_PREFIX_BYTES) {
      this.#prefixValue = this.#prefixValue * 256 + (chunk[at] ?? 0);
      this.#prefixBytesRead += 1;
      at += 1;
    }
    if (this.#prefixBytesRead === FRAME_PREFIX_BYTES) this.#startBody();
    return at;
  }

  #startBody(): void {
    const declaredBytes = this.#prefixValue;
    this.#prefixValue = 0;
    this.#prefixBytesRead = 0;
    if (declaredBytes === 0) throw this.#fail("bodyEmpty", declaredBytes);
    if (declaredBytes > this.bodyMaxBytes) throw this.#fail("bodyTooLarge", declaredBytes);
    this.#declaredBodyBytes = declaredBytes;
  }

  #readBody(chunk: Uint8Array, at: number, onBody: (body: Uint8Array) => void): number {
    const missing = this.#declaredBodyBytes - this.#bufferedBytes;
    const taken = Math.min(missing, chunk.length - at);
    const part = new Uint8Array(chunk.buffer, chunk.byteOffset + at, taken);
    if (this.#bufferedBytes === 0 && taken === missing) {
      this.#declaredBodyBytes = 0;
      onBody(part);
    } else {
      this.#append(part);
      if (taken === missing) this.#finishBuffered(onBody);
    }
    return at + taken;
  }

  #append(part: Uint8Array): void {
    const needed = this.#bufferedBytes + part.length;
    if (needed > this.#buffer.length) {
      const growth = needed < FAST_GROWTH_THRESHOLD_BYTES ? GROWTH_FACTOR : FAST_GROWTH_FACTOR;
      const size = Math.min(this.#declaredBodyBytes, Math.max(FIRST_BUFFER_BYTES, needed * growth));
      const larger = unclearedBytes(size);
      larger.set(this.#buffer.subarray(0, this.#bufferedBytes));
      this.#buffer = larger;
    }
    this.#buffer.set(part, this.#bufferedBytes);
    this.#bufferedBytes = needed;
  }

  #finishBuffered(onBody: (body: Uint8Array) => void): void {
    const body = markLasting(this.#buffer.subarray(0, this.#declaredBodyBytes));
    this.#buffer = NO_BYTES;
    this.#bufferedBytes = 0;
    this.#declaredBodyBytes = 0;
    onBody(body);
  }

  #fail(code: "bodyEmpty" | "bodyTooLarge", declaredBytes: number): FrameError {
    this.#failure = new FrameError(code, declaredBytes, this.bodyMaxBytes);
    return this.#failure;
  }
}
