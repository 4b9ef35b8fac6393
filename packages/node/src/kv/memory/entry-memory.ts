import { LASTING_MIN_BYTES, unclearedBytes } from "@quorate/wire";
import { WarmBlocks } from "./warm-blocks.ts";

const BLOCK_BYTES = 1024 * 1024;

/** Less would fill a block so slowly that little is gained, and a quiet node needs none. */
const SHARED_MIN_BYTES = 4096;

/**
 * Memory for the data of entries. They leave the log in the order in which they came, so they can share
 * blocks. A large one has memory of its own: the store may keep it for longer.
 */
export class EntryMemory {
  readonly #blocks = new WarmBlocks(() => unclearedBytes(BLOCK_BYTES).buffer);
  #block = new ArrayBuffer(0);
  #usedBytes = 0;

  /** Bytes that are the caller's alone, not cleared. */
  take(sizeBytes: number): Uint8Array {
    if (sizeBytes < SHARED_MIN_BYTES || sizeBytes >= LASTING_MIN_BYTES) {
      return unclearedBytes(sizeBytes);
    }
    if (this.#usedBytes + sizeBytes > this.#block.byteLength) {
      this.#block = this.#blocks.take();
      this.#usedBytes = 0;
    }
    const data = new Uint8Array(this.#block, this.#usedBytes, sizeBytes);
    this.#usedBytes += sizeBytes;
    return data;
  }
}
