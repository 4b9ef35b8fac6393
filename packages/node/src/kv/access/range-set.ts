import type { KeyRange } from "@quorate/wire";
import { compareBytes } from "../primitives/compare-bytes.ts";
import { endOf, isOneKey, keyAfter } from "../mvcc/key-range.ts";

/** The keys from `start` up to, but not including, `end`. A null `end` is no upper bound. */
interface Interval {
  readonly start: Uint8Array;
  end: Uint8Array | null;
}

/** The smallest possible key, since keys cannot be empty. */
const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** The union of some key ranges. Ranges that overlap or adjoin are merged. */
export class RangeSet {
  /** Sorted, with a gap between any two. */
  readonly #intervals: Interval[] = [];
  readonly coversAll: boolean;

  /** No range may be empty. The set refers to the ranges' bytes without copying them. */
  constructor(ranges: readonly KeyRange[]) {
    for (const range of ranges.toSorted((a, b) => compareBytes(a.key, b.key))) {
      const end = isOneKey(range) ? keyAfter(range.key) : endOf(range);
      const last = this.#intervals.at(-1);
      if (last === undefined || !isAtOrAfter(last.end, range.key)) {
        this.#intervals.push({ start: range.key, end });
      } else if (!isAtOrAfter(last.end, end)) {
        last.end = end;
      }
    }
    this.coversAll = this.#findInterval(FIRST_KEY)?.end === null;
  }

  has(key: Uint8Array): boolean {
    return this.coversAll || this.#findInterval(key) !== null;
  }

  /**
   * Whether the set has every key of `range`. If the range ends before it starts, only its start
   * key is checked.
   */
  covers(range: KeyRange): boolean {
    if (this.coversAll) return true;
    const interval = this.#findInterval(range.key.length === 0 ? FIRST_KEY : range.key);
    return interval !== null && (isOneKey(range) || isAtOrAfter(interval.end, endOf(range)));
  }

  #findInterval(key: Uint8Array): Interval | null {
    let [low, high] = [0, this.#intervals.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const interval = this.#intervals[middle];
      if (interval === undefined || compareBytes(key, interval.start) < 0) high = middle;
      else if (interval.end !== null && compareBytes(key, interval.end) >= 0) low = middle + 1;
      else return interval;
    }
    return null;
  }
}

/** Whether the bound `end` is at or after `other`. */
function isAtOrAfter(end: Uint8Array | null, other: Uint8Array | null): boolean {
  return end === null || (other !== null && compareBytes(end, other) >= 0);
}

export const ALL_KEYS: KeyRange = { key: FIRST_KEY, rangeEnd: FIRST_KEY };
