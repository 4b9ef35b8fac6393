import type { KeyRange } from "@quorate/wire";
import { KEY_MAX_BYTES } from "@quorate/wire";
import type { Moment, VersionStore } from "./version-store.ts";
import { NONE } from "./version-table.ts";

/** Called for each version until it returns false. */
export type VersionVisitor = (version: number) => boolean;

/** Whether the range is a single key. */
export function isOneKey({ rangeEnd }: KeyRange): boolean {
  return rangeEnd.length === 0;
}

/** The exclusive end of the range, or null if it is unbounded. Not valid for a single key. */
export function endOf({ rangeEnd }: KeyRange): Uint8Array | null {
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? null : rangeEnd;
}

/**
 * Copies a range so that it can be retained. The end is truncated to one byte more than the longest
 * key, which does not change the result of any comparison.
 */
export function copyRange({ key, rangeEnd }: KeyRange): KeyRange {
  return {
    key: new Uint8Array(key),
    rangeEnd: new Uint8Array(rangeEnd.subarray(0, KEY_MAX_BYTES + 1)),
  };
}

/** The smallest key that is greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** Visits the version that each key in a range had at `moment`, in key order. */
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

export function isInRange(range: KeyRange, key: Uint8Array): boolean {
  if (isOneKey(range)) return Buffer.compare(key, range.key) === 0;
  const end = endOf(range);
  return Buffer.compare(key, range.key) >= 0 && (end === null || Buffer.compare(key, end) < 0);
}
