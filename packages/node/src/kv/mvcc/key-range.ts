import type { KeyRange } from "@quorate/wire";
import { KEY_MAX_BYTES } from "@quorate/wire";
import type { Moment, VersionStore } from "./version-store.ts";
import { NONE } from "./version-table.ts";

/** Looks at a version; false: no more are wanted. */
export type VersionVisitor = (version: number) => boolean;

/** Whether the range is a single key. */
export function isOneKey({ rangeEnd }: KeyRange): boolean {
  return rangeEnd.length === 0;
}

/** The first key behind the range, or null where it has no end. Not for a single key. */
export function endOf({ rangeEnd }: KeyRange): Uint8Array | null {
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? null : rangeEnd;
}

/**
 * The same range in memory of its own, to be kept. One byte more than the longest key decides as much as
 * a longer end does, so the rest is dropped.
 */
export function copyRange({ key, rangeEnd }: KeyRange): KeyRange {
  return {
    key: new Uint8Array(key),
    rangeEnd: new Uint8Array(rangeEnd.subarray(0, KEY_MAX_BYTES + 1)),
  };
}

/** The key that follows `key` with nothing between them. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** Visits what the keys of a range were at `moment`, in the order of the keys. */
export function visitRange(
  store: VersionStore,
  range: KeyRange,
  moment: Moment,
  visit: VersionVisitor,
): void {
  if (isOneKey(range)) {
    const version = store.findAt(range.key, moment);
    if (version !== NONE) visit(version);
    return;
  }
  const end = endOf(range);
  store.visitFrom(range.key, (slot) => {
    if (end !== null && !store.isBelow(slot, end)) return false;
    const version = store.versionAt(slot, moment);
    return version === NONE || visit(version);
  });
}

/** Whether `key` is in the range. */
export function isInRange(range: KeyRange, key: Uint8Array): boolean {
  if (isOneKey(range)) return Buffer.compare(key, range.key) === 0;
  const end = endOf(range);
  return Buffer.compare(key, range.key) >= 0 && (end === null || Buffer.compare(key, end) < 0);
}
