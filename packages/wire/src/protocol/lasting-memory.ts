/*
 * Tracks buffers that are declared immutable. A large value in such a buffer can be retained
 * without a copy: the frame that carried it, the log and the store all share the same bytes.
 */
import { unclearedBytes } from "./bytes.ts";

/** The smallest value that may share its buffer. Smaller values are always copied. */
export const LASTING_MIN_BYTES: number = 64 * 1024;
/** A view keeps its whole buffer alive, so it must cover at least this fraction of it. */
const VIEW_MIN_FRACTION = 0.9;

const immutableBuffers = new WeakSet<ArrayBufferLike>();

/**
 * Declares that the buffer of `bytes` will never be modified or transferred again. Returns `bytes`.
 */
export function markLasting(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= LASTING_MIN_BYTES) immutableBuffers.add(bytes.buffer);
  return bytes;
}

/** Whether `bytes` can be retained indefinitely without a copy. */
export function isLasting(bytes: Uint8Array): boolean {
  return (
    bytes.length >= LASTING_MIN_BYTES &&
    immutableBuffers.has(bytes.buffer) &&
    bytes.length >= VIEW_MIN_FRACTION * bytes.buffer.byteLength
  );
}

/** Returns `bytes` if they can be retained, or else a copy. The result must not be modified. */
export function toRetainable(bytes: Uint8Array): Uint8Array {
  if (isLasting(bytes)) return bytes;
  const copy = unclearedBytes(bytes.length);
  copy.set(bytes);
  return markLasting(copy);
}
