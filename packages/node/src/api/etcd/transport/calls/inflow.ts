import { Readable } from "node:stream";

const EMPTY = Buffer.alloc(0);

/**
 * The body of a request, with backpressure but without Node's buffer. A paused stream would keep its
 * chunks out of the budget's sight, and each chunk keeps a whole read of the socket alive. So this takes
 * the place of `push`, whose result tells the source to stop, as `_read` tells it to go on.
 */
export class Inflow {
  readonly #input: Readable;
  #isWanted = false;
  #hasStarted = false;
  #isStopped = false;
  #hasEnded = false;

  /** Chunks arrive even while none is wanted: as many as flow control had already allowed. */
  constructor(input: Readable, onChunk: (chunk: Buffer) => void) {
    this.#input = input;
    input.push = (chunk: Buffer | null): boolean => {
      if (chunk === null) {
        this.#hasEnded = true;
        input.resume();
        return Readable.prototype.push.call(input, null);
      }
      onChunk(chunk);
      this.#isStopped = !this.#isWanted;
      return this.#isWanted;
    };
  }

  /** What arrived before the request was announced. Call it at once. */
  takeEarly(): Buffer | null {
    const { readableLength } = this.#input;
    return readableLength > 0 ? (this.#input.read(readableLength) as Buffer) : null;
  }

  setWanted(isWanted: boolean): void {
    this.#isWanted = isWanted;
    if (!isWanted || this.#hasEnded) return;
    if (!this.#hasStarted) this.#input.resume();
    // An empty chunk ends the current read, so the stream starts another.
    if (this.#isStopped) Readable.prototype.push.call(this.#input, EMPTY);
    this.#hasStarted = true;
    this.#isStopped = false;
  }
}
