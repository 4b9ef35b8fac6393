/** Beyond this many bytes, `Buffer.compare` is faster than a loop, despite its call overhead. */
export const COMPARE_LOOP_MAX_BYTES = 48;

/** Same order as `Buffer.compare`, and faster for a typical key. */
export function compareBytes(one: Uint8Array, other: Uint8Array): number {
  const commonLength = Math.min(one.length, other.length);
  if (commonLength > COMPARE_LOOP_MAX_BYTES) return Buffer.compare(one, other);
  for (let at = 0; at < commonLength; at++) {
    const difference = (one[at] ?? 0) - (other[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return one.length - other.length;
}

/** Converts bytes to a string that sorts in the same order, and can be a map key. */
export function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}
