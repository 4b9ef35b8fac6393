import { LASTING_MIN_BYTES, unclearedBytes } from "@quorate/wire";
import { WarmBlocks } from "./warm-blocks.ts";

const BLOCK_BYTES = 1024 * 1024;

/** Less would fill a block so slowly that little is gained, and a quiet node needs none. */
const SHARED_MIN_BYTES = 4096;

const blocks = new WarmBlocks(() => unclearedBytes(BLOCK_BYTES).buffer);
let block = new ArrayBuffer(0);
let usedBytes = 0;

/**
 * Memory for the data of an entry, not cleared. Entries leave the log in the order in which they came, so
 * they can share blocks. A large one has memory of its own: the store may keep it for longer.
 */
export function entryMemory(sizeBytes: number): Uint8Array {
  if (sizeBytes < SHARED_MIN_BYTES || sizeBytes >= LASTING_MIN_BYTES) {
    return unclearedBytes(sizeBytes);
  }
  if (usedBytes + sizeBytes > block.byteLength) {
    block = blocks.take();
    usedBytes = 0;
  }
  const data = new Uint8Array(block, usedBytes, sizeBytes);
  usedBytes += sizeBytes;
  return data;
}
