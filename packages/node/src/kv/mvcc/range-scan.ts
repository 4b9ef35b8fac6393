import type { Compare, KeyRange, RangeSelection } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import { satisfies } from "./transaction-compare.ts";
import { countPart } from "./key-count.ts";
import { isOneKey } from "./key-range.ts";
import {
  comparisonBy,
  hasFilter,
  passesFilters,
  visitDescending,
  visitAscending,
} from "./range-reader.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/**
 * How much work a scan does before it yields to the event loop. One unit of work is the cost of
 * scanning or comparing one key. The work between two yields is a step, and takes one or two
 * milliseconds.
 */
const WORK_PER_STEP = 4096;
/**
 * The most units of work for one call of `countPart`. The keys of a large range are counted in
 * several calls, so that the scan can yield in between.
 */
const WORK_PER_COUNTED_PART = 512;
/** The units of work needed to find a position in the key index. */
const WORK_PER_SEEK = 16;
/** Comparing this many bytes takes as long as scanning a key. */
const BYTES_PER_WORK_UNIT = 2048;

const EMPTY_SLOT_LIST = new Uint32Array(0);

/** Counts work in units of one scanned key, and signals when it is time to yield. */
export class WorkCounter {
  total = 0;
  #yieldAtTotal = WORK_PER_STEP;

  get isStepOver(): boolean {
    return this.total >= this.#yieldAtTotal;
  }

  /** Returns true if the caller must yield. */
  add(work: number): boolean {
    this.total += work;
    if (!this.isStepOver) return false;
    this.#yieldAtTotal = this.total + WORK_PER_STEP;
    return true;
  }
}

/**
 * Whether every key in the range of `compare` satisfies it. If the range has no keys, `compare` is
 * evaluated as for a key that does not exist.
 */
export function* scanCompare(
  store: VersionStore,
  compare: Compare,
  revision: number,
  workCounter: WorkCounter,
): Steps<boolean> {
  const endOfRevision = { revision, sub: Infinity };
  const workPerKey =
    1 + (compare.target === "value" ? compare.operand.length / BYTES_PER_WORK_UNIT : 0);
  const visitor = {
    isFull: false,
    isEmpty: true,
    isSatisfied: true,
    add(slot: number): void {
      workCounter.total += workPerKey;
      if (slot !== NO_SLOT) {
        this.isEmpty = false;
        this.isSatisfied = satisfies(compare, store, slot);
      }
      this.isFull = !this.isSatisfied || workCounter.isStepOver;
    },
  };
  for (let rest: KeyRange | null = compare; rest !== null && visitor.isSatisfied;) {
    visitor.isFull = false;
    rest = visitAscending(store, rest, endOfRevision, visitor);
    if (workCounter.add(WORK_PER_SEEK)) yield;
  }
  return visitor.isEmpty ? satisfies(compare, store, NO_SLOT) : visitor.isSatisfied;
}

/**
 * Runs an etcd range query (count, filter, sort and limit), and yields to the event loop between
 * steps. The scan copies no records. The store keeps each version of a key in a numbered slot, and
 * the scan collects only the four-byte slot numbers.
 */
export class RangeScan {
  readonly selection: RangeSelection;
  /** Number of keys in the range, before the limit and filters are applied. */
  count = 0;
  /** Whether the limit left out records. */
  more = false;
  /** The slot numbers of the selected records, in result order. */
  versions: Uint32Array = EMPTY_SLOT_LIST;
  readonly #store: VersionStore;
  readonly #endOfRevision: RevisionPoint;
  readonly #workCounter: WorkCounter;
  /** How many records to collect: one more than the limit, to detect whether the limit left any out. */
  readonly #recordsMax: number;

  constructor(
    store: VersionStore,
    selection: RangeSelection,
    revision: number,
    workCounter: WorkCounter,
  ) {
    this.selection = selection;
    this.#store = store;
    this.#endOfRevision = { revision, sub: Infinity };
    this.#workCounter = workCounter;
    this.#recordsMax = selection.limit === 0 ? Infinity : selection.limit + 1;
  }

  /** The memory that {@link select} takes. Known after {@link countKeys}. */
  get neededBytes(): number {
    const bufferCount = this.selection.sortTarget === "key" ? 1 : 2;
    return bufferCount * this.#bufferLength * Uint32Array.BYTES_PER_ELEMENT;
  }

  get #bufferLength(): number {
    const { countOnly, sortTarget, sortOrder } = this.selection;
    if (countOnly) return 0;
    // With no sort order and no filter, etcd applies the limit first, in key order, and sorts only
    // those records.
    const limitsBeforeSorting =
      sortTarget === "key" || (sortOrder === "none" && !hasFilter(this.selection));
    return limitsBeforeSorting ? Math.min(this.count, this.#recordsMax) : this.count;
  }

  *countKeys(): Steps {
    const { selection } = this;
    if (isOneKey(selection)) {
      this.count = this.#store.findAt(selection.key, this.#endOfRevision) === NO_SLOT ? 0 : 1;
      if (this.#workCounter.add(WORK_PER_SEEK)) yield;
      return;
    }
    for (let rest: KeyRange | null = selection; rest !== null;) {
      const part = countPart(
        this.#store,
        rest,
        this.#endOfRevision.revision,
        WORK_PER_COUNTED_PART,
      );
      this.count += part.count;
      rest = part.rest;
      if (this.#workCounter.add(rest === null ? WORK_PER_SEEK : WORK_PER_COUNTED_PART)) yield;
    }
  }

  *select(): Steps {
    const { limit, sortTarget } = this.selection;
    if (this.#bufferLength === 0) return;
    let found = yield* this.#collect();
    if (sortTarget !== "key") found = yield* this.#sort(found);
    this.more = limit > 0 && found.length > limit;
    this.versions = this.more ? found.subarray(0, limit) : found;
  }

  *#collect(): Steps<Uint32Array> {
    const { selection } = this;
    const [store, workCounter] = [this.#store, this.#workCounter];
    const found = new Uint32Array(this.#bufferLength);
    let length = 0;
    const visitor = {
      isFull: false,
      add(slot: number): void {
        workCounter.total += 1;
        if (slot !== NO_SLOT && passesFilters(store, selection, slot)) found[length++] = slot;
        this.isFull = length === found.length || workCounter.isStepOver;
      },
    };
    const isDescending = selection.sortTarget === "key" && selection.sortOrder === "descend";
    for (let rest: KeyRange | null = selection; rest !== null && length < found.length;) {
      visitor.isFull = false;
      rest = (isDescending ? visitDescending : visitAscending)(
        store,
        rest,
        this.#endOfRevision,
        visitor,
      );
      if (workCounter.add(WORK_PER_SEEK)) yield;
    }
    return found.subarray(0, length);
  }

  /**
   * A bottom-up merge sort, in which ties stay in key order. Each merged run is truncated to
   * `#recordsMax`, since later records cannot be in the result.
   */
  *#sort(slots: Uint32Array): Steps<Uint32Array> {
    const { sortTarget, sortOrder } = this.selection;
    const [store, max, { length }] = [this.#store, this.#recordsMax, slots];
    const compare = comparisonBy(store, sortTarget);
    const direction = sortOrder === "descend" ? -1 : 1;
    let from = slots;
    let to: Uint32Array = new Uint32Array(length);
    for (let width = 1; width < length; width *= 2) {
      const runLength = Math.min(width, max);
      for (let start = 0; start < length; start += 2 * width) {
        let [left, right] = [start, Math.min(start + width, length)];
        const [leftEnd, rightEnd] = [
          Math.min(left + runLength, length),
          Math.min(right + runLength, length),
        ];
        const end = start + Math.min(max, leftEnd - left + rightEnd - right);
        for (let at = start; at < end; at++) {
          const [a, b] = [from[left] ?? 0, from[right] ?? 0];
          const takesLeft =
            right === rightEnd || (left < leftEnd && direction * compare(a, b) <= 0);
          to[at] = takesLeft ? a : b;
          if (takesLeft) left += 1;
          else right += 1;
          const bytes = sortTarget === "value" ? store.bytesOf(takesLeft ? a : b) : 0;
          if (this.#workCounter.add(1 + bytes / BYTES_PER_WORK_UNIT)) yield;
        }
      }
      [from, to] = [to, from];
    }
    return from.subarray(0, Math.min(length, max));
  }
}
