import type { KeyRecord, RangeSelection } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import type { Pacer } from "./pace.ts";
import type { VersionStore } from "./version-store.ts";

export type RecordRevisions = Pick<KeyRecord, "createRevision" | "modRevision" | "version">;

/**
 * The record accessors needed for filtering and sorting. Implemented by the store, and by
 * `TransactionDraft`, which adds a transaction's uncommitted writes. A `version` argument is the
 * numeric handle of one stored record, not etcd's per-key version counter.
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
const RUN_MAX_BYTES: number = 1024 * 1024;

/** Up to this many keys are sorted in one step, however long they are. */
const SORTED_KEYS_MAX = 1024;

const FIELDS = { version: "version", create: "createRevision", mod: "modRevision" } as const;

/**
 * Sorts `versions` as the selection asks, and returns the first `limit` of them, or all if `limit`
 * is 0. The input must be in key order.
 */
export function firstSorted(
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
    return smallest(versions, count, valueOf, (a, b) => direction * compareBytes(a, b));
  }
  const field = FIELDS[sortTarget];
  const numberOf = (version: number): number => store.fieldsOf(version)[field];
  return smallest(versions, count, numberOf, (a, b) => direction * (a - b));
}

/**
 * Like {@link firstSorted}, but it yields to the event loop. Comparing large values is slow, so a
 * sort by value is split into short runs, which are then merged.
 */
export function* firstSortedInSteps(
  store: SizedSource,
  selection: Order,
  versions: readonly number[],
  pacer: Pick<Pacer, "isDue">,
): Steps<number[]> {
  const { sortTarget, sortOrder, limit } = selection;
  if (pacer.isDue) yield;
  if (sortTarget !== "value" || fitsInOneRun(store, versions)) {
    return firstSorted(store, selection, versions);
  }
  const middle = versions.length >>> 1;
  const left = yield* firstSortedInSteps(store, selection, versions.slice(0, middle), pacer);
  const right = yield* firstSortedInSteps(store, selection, versions.slice(middle), pacer);
  const direction = sortOrder === "descend" ? -1 : 1;
  const count = Math.min(limit > 0 ? limit : Infinity, left.length + right.length);
  const merged: number[] = [];
  for (let fromLeft = 0; merged.length < count;) {
    const [a, b] = [left[fromLeft], right[merged.length - fromLeft]];
    const isLeft =
      b === undefined ||
      (a !== undefined && direction * compareBytes(store.viewOf(a), store.viewOf(b)) <= 0);
    merged.push((isLeft ? a : b) as number);
    if (isLeft) fromLeft += 1;
    if (pacer.isDue) yield;
  }
  return merged;
}

/**
 * Sorts versions by key. It reuses the incremental sort by value, presenting each key as the value.
 * Each key counts as 512 bytes more than its size, so `RUN_MAX_BYTES` allows at most 2,048 versions
 * in one step.
 */
export function sortedByKey(
  store: VersionStore,
  versions: readonly number[],
  pacer: Pick<Pacer, "isDue">,
): Steps<number[]> {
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
  return firstSortedInSteps(keysAsValues, order, versions, pacer);
}

/**
 * Returns the keys in `slots` that are greater than `after`, sorted and without copying them. A
 * slot is the store's numeric handle for a key. For a large set, this filters the store's sorted
 * index instead of sorting: skipping a million other slots costs less than sorting 20,000 keys.
 */
export function keysInOrder(
  store: VersionStore,
  slots: ReadonlySet<number>,
  after: Uint8Array,
): Uint8Array[] {
  const keyOf = (slot: number): Uint8Array => store.keyOf(store.newestOf(slot));
  if (slots.size <= SORTED_KEYS_MAX) {
    const compare = (a: Uint8Array, b: Uint8Array): number => {
      store.work += 2 + (a.length >>> 9);
      return compareBytes(a, b);
    };
    return Array.from(slots, keyOf)
      .filter((key) => compare(key, after) > 0)
      .sort(compare);
  }
  // Convert the set to a bitmap, because testing a bit is ten times faster than a lookup in a Set.
  const bits = new Uint8Array(([...slots].reduce((a, b) => Math.max(a, b)) >>> 3) + 1);
  for (const slot of slots) bits[slot >>> 3] = (bits[slot >>> 3] ?? 0) | (1 << (slot & 7));
  const keys: Uint8Array[] = [];
  store.visitRuns(Buffer.concat([after, Uint8Array.of(0)]), null, (run) => {
    store.work += run.length >>> 4;
    for (let at = 0; at < run.length; at++) {
      const slot = run[at] ?? 0;
      if (((bits[slot >>> 3] ?? 0) & (1 << (slot & 7))) !== 0) keys.push(keyOf(slot));
    }
    return keys.length < slots.size;
  });
  return keys;
}

function fitsInOneRun(store: SizedSource, versions: readonly number[]): boolean {
  let bytes = 0;
  const fits = (version: number): boolean => (bytes += store.bytesOf(version)) <= RUN_MAX_BYTES;
  return versions.length <= 1 || versions.every(fits);
}

/** A stable partial sort. It never sorts more than twice `count` versions at a time. */
function smallest<Rank>(
  versions: readonly number[],
  count: number,
  rankOf: (version: number) => Rank,
  compare: (a: Rank, b: Rank) => number,
): number[] {
  const kept: { readonly version: number; readonly rank: Rank }[] = [];
  const trim = (): void => {
    kept.sort((a, b) => compare(a.rank, b.rank));
    kept.length = count;
  };
  let cutoffRank: Rank | undefined;
  for (const version of versions) {
    const rank = rankOf(version);
    if (cutoffRank !== undefined && compare(rank, cutoffRank) >= 0) continue;
    if (kept.push({ version, rank }) < 2 * count) continue;
    trim();
    cutoffRank = kept.at(-1)?.rank;
  }
  trim();
  return kept.map(({ version }) => version);
}
