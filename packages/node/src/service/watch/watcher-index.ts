import type { KeyRange } from "@quorate/wire";
import { digestOf } from "../../kv/mvcc/key-hash.ts";
import { endOf, isOneKey } from "../../kv/mvcc/key-range.ts";

/** What is watched, by a watcher that holds it as long as it is in the index. */
export interface Watched {
  readonly range: KeyRange;
}

interface Interval<W> {
  readonly start: string;
  /** Null: there is no end. */
  readonly end: string | null;
  readonly watchers: Set<W>;
}

/** The bits of a key's digest that are its class: a number that a map finds at once. */
const CLASS_MASK = 0x3fff_ffff;

/** Bytes as text of one character each: it has their order, and can be the key of a map. */
function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}

/**
 * Finds the watchers of a key, however many watch others. Watchers of single keys are in a map. Ranges are
 * sorted by their starts, and know the furthest end up to them: a search ends where no range reaches
 * the key any more.
 */
export class WatcherIndex<W extends Watched> {
  readonly #byKey = new Map<string, Set<W>>();
  /** How many watched keys are in a class, for those that have any. */
  readonly #keysInClass = new Map<number, number>();
  readonly #byRange = new Map<string, Interval<W>>();
  /** Null: ranges have come or gone since they were sorted. */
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

  /** False: nobody watches a key with this digest. That takes a fraction of the time of a visit. */
  mayWatch(digest: number): boolean {
    return this.#byRange.size > 0 || this.#keysInClass.has(digest & CLASS_MASK);
  }

  /** Calls `visit` for everybody who watches `key`. */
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
    const itsClass = digestOf(key) & CLASS_MASK;
    const count = (this.#keysInClass.get(itsClass) ?? 0) + change;
    if (count === 0) this.#keysInClass.delete(itsClass);
    else this.#keysInClass.set(itsClass, count);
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

/** How many of the intervals begin at `text` or before it. */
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
