import { Readable } from "node:stream";

const EMPTY = Buffer.alloc(0);

/**
 * Reads the body of a request with backpressure, bypassing the stream's internal buffer. Chunks in
 * that buffer would not be charged to the memory budget. Each chunk is also a slice of a larger
 * socket buffer, which could not be freed while the chunk waits.
 * So this class overrides the stream's `push`, and hands each chunk straight to `onChunk`. When
 * `push` returns false, Node.js stops reading until the stream next calls `_read`.
 */
export class RequestBody {
  readonly #input: Readable;
  #isFlowing = false;
  #hasStarted = false;
  #isSourcePaused = false;
  #hasEnded = false;

  /**
   * `onChunk` may be called even while the body is paused, for data that flow control had already
   * allowed.
   */
  constructor(input: Readable, onChunk: (chunk: Buffer) => void) {
    this.#input = input;
    input.push = (chunk: Buffer | null): boolean => {
      if (chunk === null) {
        this.#hasEnded = true;
        input.resume();
        return Readable.prototype.push.call(input, null);
      }
      onChunk(chunk);
      this.#isSourcePaused = !this.#isFlowing;
      return this.#isFlowing;
    };
  }

  /**
   * Returns the bytes that Node.js had buffered before this object was created. Call it right after
   * construction.
   */
  takeBuffered(): Buffer | null {
    const { readableLength } = this.#input;
    return readableLength > 0 ? (this.#input.read(readableLength) as Buffer) : null;
  }

  setFlowing(isFlowing: boolean): void {
    this.#isFlowing = isFlowing;
    if (!isFlowing || this.#hasEnded) return;
    if (!this.#hasStarted) this.#input.resume();
    // Pushing an empty chunk tells the stream that its pending read is over. The stream then calls
    // `_read` again, which resumes the source.
    if (this.#isSourcePaused) Readable.prototype.push.call(this.#input, EMPTY);
    this.#hasStarted = true;
    this.#isSourcePaused = false;
  }
}
