import { close, open, read } from "node:fs";

/** Reading it writes to every page of a buffer, in a thread of Node's pool. */
const ZEROS = "/dev/zero";

/** Calls `done` once, when `block` is not written to any more. */
export type Warm = (block: ArrayBufferLike, done: () => void) => void;

/**
 * Large blocks of memory, one after the other. The system gives a page its memory at the first write, which
 * costs the loop more than to fill the page: so another thread writes to the next block while this one is
 * filled. What a block holds is not defined. One that is needed sooner is fresh, and only slower.
 */
export class WarmBlocks<Block extends ArrayBufferLike> {
  readonly #allocate: () => Block;
  readonly #warm: Warm;
  #next: Block | null = null;
  #isWarming = false;

  constructor(allocate: () => Block, warm: Warm = fillWithZeros) {
    this.#allocate = allocate;
    this.#warm = warm;
  }

  /** A block that is the caller's alone. */
  take(): Block {
    const block = this.#next ?? this.#allocate();
    this.#next = null;
    if (!this.#isWarming) this.#warmNext();
    return block;
  }

  #warmNext(): void {
    const block = this.#allocate();
    this.#isWarming = true;
    this.#warm(block, () => {
      this.#isWarming = false;
      this.#next = block;
    });
  }
}

/** Where the file is missing, or no descriptor is free, the block stays as it is. */
function fillWithZeros(block: ArrayBufferLike, done: () => void): void {
  open(ZEROS, "r", (error, descriptor) => {
    if (error !== null) return done();
    read(descriptor, new Uint8Array(block), () => close(descriptor, done));
  });
}
