import { KEY_MAX_BYTES } from "./limits.ts";
import type { KeyRange } from "./store.ts";

/**
 * Returns a range that covers the same valid keys, but whose bounds fit the length limit. A
 * computed bound, such as the start of the next page, can be longer than any valid key.
 * If the range cannot contain a valid key, the result is an empty range that starts and ends at the
 * truncated start key. That key is chosen so that a user with permission for the original range
 * also has permission for the result.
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
