/*
 * Memory that is never written again. A large value that lies in it is not copied: the frame that brought it,
 * the log and the store refer to the same bytes.
 */
import { unclearedBytes } from "./bytes.ts";

/** Less than this is always copied. */
export const LASTING_MIN_BYTES: number = 64 * 1024;
/** A part keeps all of its memory alive, so it has to be this much of it. */
const KEPT_SHARE = 0.9;

const lasting = new WeakSet<ArrayBufferLike>();

/** Promises that nobody changes or transfers the memory of `bytes` any more. Returns `bytes`. */
export function markLasting(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= LASTING_MIN_BYTES) lasting.add(bytes.buffer);
  return bytes;
}

/** Whether `bytes` may be kept for any time without a copy. */
export function isLasting(bytes: Uint8Array): boolean {
  return (
    bytes.length >= LASTING_MIN_BYTES &&
    lasting.has(bytes.buffer) &&
    bytes.length >= KEPT_SHARE * bytes.buffer.byteLength
  );
}

/** `bytes` where they may be kept, or a copy of them that may. Nobody may change it. */
export function toLasting(bytes: Uint8Array): Uint8Array {
  if (isLasting(bytes)) return bytes;
  const copy = unclearedBytes(bytes.length);
  copy.set(bytes);
  return markLasting(copy);
}
