import type { KeyRange } from "@quorate/wire";
import { endOf } from "./key-range.ts";
import { tallyLeaf } from "./leaf-tally.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/** The number of keys in the first part of a range. */
export interface CountedPart {
  readonly count: number;
  /** The part of the range that was not counted, or null. */
  readonly rest: KeyRange | null;
}

/**
 * Counts the keys that a range had at the end of `revision`. Each leaf of the sorted key index
 * caches its count (`tally`) until one of its keys is created or deleted, so most leaves are not
 * scanned.
 * `examinedMax` limits the work: scanning a key costs 1, and so does using a cached count. Once the
 * limit is reached, counting stops before the next leaf.
 */
export function countPart(
  store: VersionStore,
  range: KeyRange,
  revision: number,
  examinedMax: number,
): CountedPart {
  const point = { revision, sub: Infinity };
  let count = 0;
  let examined = 0;
  let rest: KeyRange | null = null;
  store.visitRuns(range.key, endOf(range), (slots, leaf) => {
    if (examined >= examinedMax) {
      rest = {
        key: store.keyOf(store.newestVersionOf(slots[0] ?? 0)).slice(),
        rangeEnd: range.rangeEnd,
      };
      return false;
    }
    if (leaf?.liveKeyCache === null) {
      leaf.liveKeyCache = tallyLeaf(store, slots);
      examined += slots.length;
    }
    const tally = leaf?.liveKeyCache ?? null;
    const canUseCachedCount = tally !== null && tally.validFromRevision <= revision;
    store.work += 1;
    count += canUseCachedCount ? tally.liveKeys : countAt(store, slots, point);
    examined += canUseCachedCount ? 1 : slots.length;
    return true;
  });
  return { count, rest };
}

function countAt(store: VersionStore, slots: Uint32Array, point: RevisionPoint): number {
  let count = 0;
  for (const slot of slots) if (store.versionAt(slot, point) !== NO_SLOT) count += 1;
  return count;
}
