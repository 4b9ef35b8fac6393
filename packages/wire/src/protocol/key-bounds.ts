import { KEY_MAX_BYTES } from "./limits.ts";
import type { KeyRange } from "./store.ts";

/**
 * Returns an equivalent range whose bounds fit the key length limit. A derived bound, such as the
 * start of the next page, can exceed that limit.
 * If no valid key can be in the range, the result is an empty range located at the truncated start
 * key. That location ensures that a permission for the original range also covers the result.
 */
export function withLegalBounds(range: KeyRange): KeyRange {
  const { key } = range;
  if (key.length <= KEY_MAX_BYTES && range.rangeEnd.length <= KEY_MAX_BYTES) return range;
  const rangeEnd = legalEnd(range.rangeEnd);
  if (key.length <= KEY_MAX_BYTES) return { key, rangeEnd };
  const truncatedKey = key.subarray(0, KEY_MAX_BYTES);
  const next = keyAfterPrefix(truncatedKey);
  const isUnbounded = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return next !== null && (isUnbounded || Buffer.compare(next, rangeEnd) < 0)
    ? { key: next, rangeEnd }
    : { key: truncatedKey, rangeEnd: truncatedKey };
}

/** The first key after all that start with `prefix`, or null if there is none. */
export function keyAfterPrefix(prefix: Uint8Array): Uint8Array | null {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last < 0) return null;
  const next = new Uint8Array(prefix.subarray(0, last + 1));
  next[last] = (prefix[last] ?? 0) + 1;
  return next;
}

/**
 * Shortens a range end that is too long. Its first `KEY_MAX_BYTES` bytes are the last valid key in
 * the range, so the new end is that key followed by a zero byte.
 */
function legalEnd(end: Uint8Array): Uint8Array {
  if (end.length <= KEY_MAX_BYTES) return end;
  const legal = new Uint8Array(KEY_MAX_BYTES + 1);
  legal.set(end.subarray(0, KEY_MAX_BYTES));
  return legal;
}
