import type { KeyRange } from "@quorate/wire";
import { KEY_MAX_BYTES } from "@quorate/wire";
import { compareBytes } from "../primitives/compare-bytes.ts";
import type { LeafSliceVisitor } from "./key-order.ts";
import { tallyLeaf } from "./leaf-tally.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/**
 * The estimated CPU cost of moving a scan to the next leaf of the sorted key index. Costs are
 * counted in work units: one unit is about the cost of visiting one key. See ports/work.ts.
 */
export const WORK_PER_LEAF = 3;

/**
 * Called for each visited version of a key, with the number that identifies that version in the
 * store. Returning false ends the scan.
 */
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
 * Copies a range so that it can be retained. A very long `rangeEnd` is cut to `KEY_MAX_BYTES + 1`
 * bytes. No key is that long, so the range still holds the same keys.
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

/**
 * Visits the version that each key in a range had at `moment`, in key order. One revision can
 * contain several changes. The scan sees the first `moment.sub` changes of `moment.revision`, or
 * all of them if `moment.sub` is Infinity.
 */
export function visitRange(
  store: VersionStore,
  range: KeyRange,
  moment: RevisionPoint,
  visit: VersionVisitor,
): void {
  visitRangeUntilWorkLimit(store, { range, moment, workLimit: Infinity }, visit);
}

interface LimitedScan {
  readonly range: KeyRange;
  readonly moment: RevisionPoint;
  readonly workLimit: number;
  /** If the rest then ends at the key "\0", it is empty, although as a range it would have no end. */
  readonly isDescending?: boolean;
}

/**
 * Like {@link visitRange}, but stops once `store.work`, the running total of CPU cost, reaches
 * `workLimit`. Returns the part of the range that is left to scan, or null if the scan has ended.
 *
 * The scan reads the key index one leaf at a time. A leaf lists its keys by their numeric ids,
 * called slots. Deleted keys stay in the index and do not count toward a request's limit, so even a
 * small request may have to scan many of them. If most keys in a leaf are deleted, this function
 * therefore caches the slots of the remaining keys in `leaf.liveKeyCache`. Later
 * scans use that cache if they read at or after its `validFromRevision`.
 */
export function visitRangeUntilWorkLimit(
  store: VersionStore,
  { range, moment, workLimit, isDescending = false }: LimitedScan,
  visit: VersionVisitor,
): KeyRange | null {
  if (isOneKey(range)) {
    const version = store.findAt(range.key, moment);
    if (version !== NO_SLOT) visit(version);
    return null;
  }
  const lastFullRevision = moment.sub === Infinity ? moment.revision : moment.revision - 1;
  let remainingRange: KeyRange | null = null;
  const visitLeaf: LeafSliceVisitor = (slots, leaf) => {
    const leafSummary = leaf?.liveKeyCache ?? null;
    const cachedLiveSlots =
      leafSummary !== null && leafSummary.validFromRevision <= lastFullRevision
        ? leafSummary.sparseLiveSlots
        : null;
    const candidates = cachedLiveSlots ?? slots;
    let absentKeyCount = 0;
    store.work += WORK_PER_LEAF;
    for (let at = 0; at < candidates.length; at++) {
      const slot = candidates[isDescending ? candidates.length - 1 - at : at] ?? 0;
      const version = store.versionAt(slot, moment);
      if (version === NO_SLOT) absentKeyCount += 1;
      else if (!visit(version)) return false;
      if (store.work < workLimit) continue;
      remainingRange = rangeBeyond(range, store.keyOf(store.newestVersionOf(slot)), isDescending);
      return false;
    }
    if (leaf?.liveKeyCache === null && 2 * absentKeyCount > slots.length) {
      leaf.liveKeyCache = tallyLeaf(store, slots);
    }
    return true;
  };
  store.visitRuns(range.key, endOf(range), visitLeaf, isDescending);
  return remainingRange;
}

/** What is left of `range` once a scan has passed `key`. */
export function rangeBeyond(range: KeyRange, key: Uint8Array, isDescending: boolean): KeyRange {
  if (isDescending) return { key: range.key, rangeEnd: new Uint8Array(key) };
  return { key: keyAfter(key), rangeEnd: range.rangeEnd };
}

export function isInRange(range: KeyRange, key: Uint8Array): boolean {
  if (isOneKey(range)) return compareBytes(key, range.key) === 0;
  const end = endOf(range);
  return compareBytes(key, range.key) >= 0 && (end === null || compareBytes(key, end) < 0);
}
