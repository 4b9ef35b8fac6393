import type { KeyRange } from "@quorate/wire";
import { keyText } from "../../kv/primitives/compare-bytes.ts";
import { digestOf } from "../../kv/mvcc/key-hash.ts";
import { endOf, isOneKey } from "../../kv/mvcc/key-range.ts";
import { type Interval, IntervalTree } from "./interval-tree.ts";

/** A watcher's range must not change while the watcher is in the index. */
export interface WatcherWithRange {
  readonly range: KeyRange;
}

/**
 * The end of an unbounded range. Keys are strings with one byte per character, so this sorts after
 * all of them.
 */
const UNBOUNDED_END = "\u0100";

/**
 * A key's bucket is the low 30 bits of its digest (hash). V8 stores such small integers unboxed,
 * which makes them fast `Map` keys.
 */
const BUCKET_MASK = 0x3fff_ffff;

/** Finds the watchers of a key without scanning all watchers. */
export class WatcherIndex<W extends WatcherWithRange> {
  readonly #byKey = new Map<string, Set<W>>();
  /** The number of watched keys in each non-empty bucket. */
  readonly #keyCountByBucket = new Map<number, number>();
  readonly #byRange = new IntervalTree<Interval & { readonly watchers: Set<W> }>();

  add(watcher: W): void {
    const { key } = watcher.range;
    const start = keyText(key);
    if (isOneKey(watcher.range)) {
      const watchers = this.#byKey.get(start);
      if (watchers === undefined) this.#adjustBucketCount(key, 1);
      if (watchers === undefined) this.#byKey.set(start, new Set([watcher]));
      else watchers.add(watcher);
      return;
    }
    const interval = { start, end: rangeEndText(watcher.range) };
    const existingInterval = this.#byRange.find(interval);
    if (existingInterval === null) this.#byRange.add({ ...interval, watchers: new Set([watcher]) });
    else existingInterval.watchers.add(watcher);
  }

  remove(watcher: W): void {
    const { key } = watcher.range;
    const start = keyText(key);
    if (isOneKey(watcher.range)) {
      const watchers = this.#byKey.get(start);
      watchers?.delete(watcher);
      if (watchers?.size !== 0) return;
      this.#byKey.delete(start);
      this.#adjustBucketCount(key, -1);
      return;
    }
    const interval = this.#byRange.find({ start, end: rangeEndText(watcher.range) });
    interval?.watchers.delete(watcher);
    if (interval?.watchers.size === 0) this.#byRange.remove(interval);
  }

  /**
   * A quick check to run before the much slower {@link visit}. False means that no key with this
   * digest is watched. True may be a false positive.
   */
  mayHaveWatchers(digest: number): boolean {
    return !this.#byRange.isEmpty || this.#keyCountByBucket.has(digest & BUCKET_MASK);
  }

  /** Calls `visit` for each watcher of `key`. The callback may remove the watcher that it is given. */
  visit(key: Uint8Array, visit: (watcher: W) => void): void {
    const text = keyText(key);
    for (const watcher of this.#byKey.get(text) ?? []) visit(watcher);
    if (this.#byRange.isEmpty) return;
    for (const { watchers } of this.#byRange.containing(text)) {
      for (const watcher of watchers) visit(watcher);
    }
  }

  #adjustBucketCount(key: Uint8Array, change: number): void {
    const bucket = digestOf(key) & BUCKET_MASK;
    const count = (this.#keyCountByBucket.get(bucket) ?? 0) + change;
    if (count === 0) this.#keyCountByBucket.delete(bucket);
    else this.#keyCountByBucket.set(bucket, count);
  }
}

function rangeEndText(range: KeyRange): string {
  const end = endOf(range);
  return end === null ? UNBOUNDED_END : keyText(end);
}
