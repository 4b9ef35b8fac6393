import type { KeyRecord, RangeSelection } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import type { Pacer } from "./pace.ts";
import type { VersionStore } from "./version-store.ts";

export type RecordRevisions = Pick<KeyRecord, "createRevision" | "modRevision" | "version">;

/**
 * The record accessors needed for filtering and sorting. Implemented by the store, and by
 * `TransactionDraft`, which adds a transaction's uncommitted writes.
 *
 * The store keeps one record for each write to a key. In this file, variables named `version` or
 * `versions` hold the numeric handles of such records. Only the record field `version` is etcd's
 * per-key write counter.
 */
export interface RangeSource {
  keyOf(version: number): Uint8Array;
  /** The record's value, without copying it. */
  viewOf(version: number): Uint8Array;
  fieldsOf(version: number): RecordRevisions;
}

/** A `RangeSource` that also knows the size of a record's key and value. */
export type SizedSource = RangeSource & { bytesOf(version: number): number };

type Order = Pick<RangeSelection, "sortTarget" | "sortOrder" | "limit">;

/** Values of up to this total size are sorted without yielding to the event loop. */
const SORT_STEP_MAX_BYTES: number = 1024 * 1024;

/**
 * `keysInOrder` sorts up to this many keys directly, whatever their length. For more keys it uses
 * the store's sorted index.
 */
const DIRECT_SORT_KEYS_MAX = 1024;

const FIELD_BY_SORT_TARGET = {
  version: "version",
  create: "createRevision",
  mod: "modRevision",
} as const;

/**
 * Sorts `versions` as the selection asks, and returns the first `limit` of them, or all if `limit`
 * is 0. The input must be in key order.
 */
export function sortAndLimit(
  store: RangeSource,
  { sortOrder, sortTarget, limit }: Order,
  versions: readonly number[],
): number[] {
  const count = limit > 0 ? Math.min(limit, versions.length) : versions.length;
  const direction = sortOrder === "descend" ? -1 : 1;
  if (sortTarget === "key") {
    return direction > 0 ? versions.slice(0, count) : versions.slice(-count).reverse();
  }
  if (sortTarget === "value") {
    const valueOf = (version: number): Uint8Array => store.viewOf(version);
    return selectSmallest(versions, count, valueOf, (a, b) => direction * compareBytes(a, b));
  }
  const field = FIELD_BY_SORT_TARGET[sortTarget];
  const numberOf = (version: number): number => store.fieldsOf(version)[field];
  return selectSmallest(versions, count, numberOf, (a, b) => direction * (a - b));
}

/**
 * Like {@link sortAndLimit}, but it yields to the event loop. Comparing large values is slow, so a
 * sort by value is split into short runs, which are then merged.
 */
export function* sortAndLimitInSteps(
  store: SizedSource,
  selection: Order,
  versions: readonly number[],
  pacer: Pick<Pacer, "shouldYield">,
): Steps<number[]> {
  const { sortTarget, sortOrder, limit } = selection;
  if (pacer.shouldYield) yield;
  if (sortTarget !== "value" || fitsInOneStep(store, versions)) {
    return sortAndLimit(store, selection, versions);
  }
  const middle = versions.length >>> 1;
  const left = yield* sortAndLimitInSteps(store, selection, versions.slice(0, middle), pacer);
  const right = yield* sortAndLimitInSteps(store, selection, versions.slice(middle), pacer);
  const direction = sortOrder === "descend" ? -1 : 1;
  const count = Math.min(limit > 0 ? limit : Infinity, left.length + right.length);
  const merged: number[] = [];
  for (let leftIndex = 0; merged.length < count;) {
    const [a, b] = [left[leftIndex], right[merged.length - leftIndex]];
    const takesLeft =
      b === undefined ||
      (a !== undefined && direction * compareBytes(store.viewOf(a), store.viewOf(b)) <= 0);
    merged.push((takesLeft ? a : b) as number);
    if (takesLeft) leftIndex += 1;
    if (pacer.shouldYield) yield;
  }
  return merged;
}

/**
 * Sorts versions by key, yielding to the event loop between steps. {@link sortAndLimitInSteps}
 * works in small steps only when it sorts by value, so this function passes each key as if it were
 * the value. It also adds 512 bytes to each key's size, so that even with tiny keys one step sorts
 * at most 2,048 versions (`SORT_STEP_MAX_BYTES` / 512).
 */
export function sortedByKey(
  store: VersionStore,
  versions: readonly number[],
  pacer: Pick<Pacer, "shouldYield">,
): Steps<number[]> {
  /** Reads a key, and adds the estimated CPU cost of comparing it to the counter `store.work`. */
  const keyOf = (version: number): Uint8Array => {
    store.work += 4 + (store.keyBytesOf(version) >>> 8);
    return store.keyOf(version);
  };
  const keysAsValues: SizedSource = {
    keyOf,
    viewOf: keyOf,
    fieldsOf: (version) => store.fieldsOf(version),
    bytesOf: (version) => 512 + store.keyBytesOf(version),
  };
  const order = { sortTarget: "value", sortOrder: "ascend", limit: 0 } as const;
  return sortAndLimitInSteps(keysAsValues, order, versions, pacer);
}

/**
 * Returns the keys in `slots` that are greater than `after`, sorted and without copying them. A
 * slot is the store's numeric handle for a key. A large set is not sorted here. Instead, this walks
 * the store's sorted index of all keys, and picks those in the set. Walking past a million keys
 * costs less than sorting 20,000.
 */
export function keysInOrder(
  store: VersionStore,
  slots: ReadonlySet<number>,
  after: Uint8Array,
): Uint8Array[] {
  const keyOf = (slot: number): Uint8Array => store.keyOf(store.newestVersionOf(slot));
  if (slots.size <= DIRECT_SORT_KEYS_MAX) {
    const compare = (a: Uint8Array, b: Uint8Array): number => {
      store.work += 2 + (a.length >>> 9);
      return compareBytes(a, b);
    };
    return Array.from(slots, keyOf)
      .filter((key) => compare(key, after) > 0)
      .sort(compare);
  }
  // Convert the set to a bitmap, because testing a bit is ten times faster than a lookup in a Set.
  const slotBitmap = new Uint8Array(([...slots].reduce((a, b) => Math.max(a, b)) >>> 3) + 1);
  for (const slot of slots) {
    slotBitmap[slot >>> 3] = (slotBitmap[slot >>> 3] ?? 0) | (1 << (slot & 7));
  }
  const keys: Uint8Array[] = [];
  store.visitRuns(Buffer.concat([after, Uint8Array.of(0)]), null, (sortedSlots) => {
    store.work += sortedSlots.length >>> 4;
    for (let at = 0; at < sortedSlots.length; at++) {
      const slot = sortedSlots[at] ?? 0;
      if (((slotBitmap[slot >>> 3] ?? 0) & (1 << (slot & 7))) !== 0) keys.push(keyOf(slot));
    }
    return keys.length < slots.size;
  });
  return keys;
}

function fitsInOneStep(store: SizedSource, versions: readonly number[]): boolean {
  let bytes = 0;
  const fits = (version: number): boolean =>
    (bytes += store.bytesOf(version)) <= SORT_STEP_MAX_BYTES;
  return versions.length <= 1 || versions.every(fits);
}

/**
 * Returns the `count` versions with the smallest sort keys, sorted. Ties keep their input order. It
 * never sorts more than `2 * count` versions at a time.
 */
function selectSmallest<SortKey>(
  versions: readonly number[],
  count: number,
  sortKeyOf: (version: number) => SortKey,
  compare: (a: SortKey, b: SortKey) => number,
): number[] {
  const kept: { readonly version: number; readonly sortKey: SortKey }[] = [];
  const sortAndTruncate = (): void => {
    kept.sort((a, b) => compare(a.sortKey, b.sortKey));
    kept.length = count;
  };
  let cutoffSortKey: SortKey | undefined;
  for (const version of versions) {
    const sortKey = sortKeyOf(version);
    if (cutoffSortKey !== undefined && compare(sortKey, cutoffSortKey) >= 0) continue;
    if (kept.push({ version, sortKey }) < 2 * count) continue;
    sortAndTruncate();
    cutoffSortKey = kept.at(-1)?.sortKey;
  }
  sortAndTruncate();
  return kept.map(({ version }) => version);
}
