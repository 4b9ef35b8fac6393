import type { KeyRange } from "@quorate/wire";
import { digestOf } from "../../kv/mvcc/key-hash.ts";
import { endOf, isOneKey } from "../../kv/mvcc/key-range.ts";

/** A watcher's range must not change while the watcher is in the index. */
export interface Watched {
  readonly range: KeyRange;
}

interface Interval<W> {
  readonly start: string;
  /** Null if the range is unbounded. */
  readonly end: string | null;
  readonly watchers: Set<W>;
}

/** Selects the digest bits that form a key's bucket: a small integer, which is a fast map key. */
const BUCKET_MASK = 0x3fff_ffff;

/** Converts bytes to a string that sorts in the same order, and can be a map key. */
function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}

/**
 * Finds the watchers of a key without scanning all watchers. Single keys are in a map. Ranges are
 * sorted by start, with the running maximum of their ends, so a search stops as soon as no earlier
 * range can reach the key.
 */
export class WatcherIndex<W extends Watched> {
  readonly #byKey = new Map<string, Set<W>>();
  /** The number of watched keys in each non-empty bucket. */
  readonly #keysInBucket = new Map<number, number>();
  readonly #byRange = new Map<string, Interval<W>>();
  /** Null if ranges were added or removed since the last sort. */
  #sorted: { readonly intervals: Interval<W>[]; readonly furthest: (string | null)[] } | null =
    null;

  add(watcher: W): void {
    const { key, rangeEnd } = watcher.range;
    const start = keyText(key);
    if (isOneKey(watcher.range)) {
      const watchers = this.#byKey.get(start);
      if (watchers === undefined) this.#count(key, 1);
      if (watchers === undefined) this.#byKey.set(start, new Set([watcher]));
      else watchers.add(watcher);
      return;
    }
    const name = nameOf(start, rangeEnd);
    const known = this.#byRange.get(name);
    if (known !== undefined) {
      known.watchers.add(watcher);
      return;
    }
    const end = endOf(watcher.range);
    const interval = {
      start,
      end: end === null ? null : keyText(end),
      watchers: new Set([watcher]),
    };
    this.#byRange.set(name, interval);
    this.#sorted = null;
  }

  remove(watcher: W): void {
    const { key, rangeEnd } = watcher.range;
    const start = keyText(key);
    if (isOneKey(watcher.range)) {
      const watchers = this.#byKey.get(start);
      watchers?.delete(watcher);
      if (watchers?.size !== 0) return;
      this.#byKey.delete(start);
      this.#count(key, -1);
      return;
    }
    const name = nameOf(start, rangeEnd);
    const interval = this.#byRange.get(name);
    interval?.watchers.delete(watcher);
    if (interval?.watchers.size !== 0) return;
    this.#byRange.delete(name);
    this.#sorted = null;
  }

  /**
   * A filter that is much faster than {@link visit}. False if no key with this digest is watched.
   */
  mayWatch(digest: number): boolean {
    return this.#byRange.size > 0 || this.#keysInBucket.has(digest & BUCKET_MASK);
  }

  /** Calls `visit` for each watcher of `key`. */
  visit(key: Uint8Array, visit: (watcher: W) => void): void {
    const text = keyText(key);
    for (const watcher of this.#byKey.get(text) ?? []) visit(watcher);
    if (this.#byRange.size === 0) return;
    const { intervals, furthest } = this.#sort();
    for (let at = countUpTo(intervals, text) - 1; at >= 0; at--) {
      const reach = furthest[at];
      if (reach !== null && reach !== undefined && reach <= text) return;
      const interval = intervals[at];
      if (interval === undefined || (interval.end !== null && interval.end <= text)) continue;
      for (const watcher of interval.watchers) visit(watcher);
    }
  }

  #count(key: Uint8Array, change: number): void {
    const bucket = digestOf(key) & BUCKET_MASK;
    const count = (this.#keysInBucket.get(bucket) ?? 0) + change;
    if (count === 0) this.#keysInBucket.delete(bucket);
    else this.#keysInBucket.set(bucket, count);
  }

  #sort(): { readonly intervals: Interval<W>[]; readonly furthest: (string | null)[] } {
    if (this.#sorted !== null) return this.#sorted;
    const intervals = [...this.#byRange.values()].toSorted((a, b) => (a.start < b.start ? -1 : 1));
    const furthest: (string | null)[] = [];
    for (const { end } of intervals) {
      const before = furthest.length === 0 ? "" : (furthest.at(-1) ?? null);
      furthest.push(
        end === null || before === null || before > end ? (end === null ? null : before) : end,
      );
    }
    this.#sorted = { intervals, furthest };
    return this.#sorted;
  }
}

function nameOf(start: string, rangeEnd: Uint8Array): string {
  return `${start.length}:${start}${keyText(rangeEnd)}`;
}

/** The number of intervals that start at or before `text`. */
function countUpTo(intervals: readonly Interval<unknown>[], text: string): number {
  let low = 0;
  let high = intervals.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((intervals[middle]?.start ?? "") <= text) low = middle + 1;
    else high = middle;
  }
  return low;
}
