import { isLeftOut } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { OrderSearch } from "./order-search.ts";
import type { ChosenRow } from "./placement-problem.ts";
import { createProblem } from "./placement-problem.ts";
import type { OperationTable } from "../model/terms.ts";
import { ABSENT, PRESENT, TERM_EFFECT, TERM_UNLESS } from "../model/terms.ts";

/** The smallest set of contradicting operations that was found. */
export interface Window {
  /** The rows (completed operations) that have no valid order, sorted by call time. */
  readonly rows: readonly number[];
  /** The row of {@link rows} that the search could not place. */
  readonly culprit: number;
  /** The longest valid order found, which leads up to the contradiction. */
  readonly best: readonly number[];
  /** Whether the contradiction holds whatever the keys held at the start of the window. */
  readonly startsAnywhere: boolean;
}

/** Step limits for one search, and for all of them together. */
const STEPS_PER_SEARCH = 100_000;
const STEPS_FIRST_SEARCH = 5_000_000;
const STEPS_TOTAL = 15_000_000;
const SEARCHES_MAX = 2_000;
/**
 * A suspect is the row at which replaying the recorded order failed. At most this many rows before
 * it are searched for a contradiction.
 */
const SUSPECT_ROWS_MAX = 4_096;
const STEPS_PER_SUSPECT = 20_000;

/**
 * Where to look for a contradiction.
 * - `furthest`: a valid order exists up to this time.
 * - `rows`: these rows are known to have no valid order.
 * - `suspect`: this row may be near a contradiction.
 */
export type WindowHint =
  | { readonly furthest: number }
  | { readonly rows: readonly number[] }
  | { readonly suspect: number };

/**
 * Shrinks a set of rows that has no valid order to a small subset (a window) that also has none. It
 * uses only the exact search, which has no hash collisions. Each reduction only relaxes the
 * problem: rows that ended before the window are replaced by an arbitrary start state, reads are
 * dropped, and writes become optional. So a window without an order proves that the whole history
 * has none. Returns null if the search finds an order or runs out of steps.
 */
export function smallestWindow(
  compiled: CompiledHistory,
  partition: Partition,
  hint: WindowHint,
): Window | null {
  return new Shrinker(compiled, partition).run(hint);
}

class Shrinker {
  readonly #compiled: CompiledHistory;
  readonly #partition: Partition;
  #steps = 0;
  #searches = 0;
  #startsAnywhere = false;

  constructor(compiled: CompiledHistory, partition: Partition) {
    this.#compiled = compiled;
    this.#partition = partition;
  }

  run(hint: WindowHint): Window | null {
    const contradictingRows = this.#find(hint);
    if (contradictingRows === null) return null;
    return this.#finish(this.#dropOneByOne(this.#dropHalves(contradictingRows)));
  }

  #find(hint: WindowHint): readonly ChosenRow[] | null {
    if ("rows" in hint) return this.#fromRows(hint.rows);
    return "suspect" in hint ? this.#fromSuspect(hint.suspect) : this.#fromPrefix(hint.furthest);
  }

  /**
   * Looks for a contradiction among the last rows called before the suspect ended, allowing any
   * start state.
   */
  #fromSuspect(suspect: number): readonly ChosenRow[] | null {
    const prefix = this.#rowsUntil(this.#compiled.table.end[suspect] ?? 0);
    const shortest = this.#shortestSuffix(prefix, SUSPECT_ROWS_MAX, STEPS_PER_SUSPECT);
    return shortest === prefix ? null : shortest;
  }

  /** Requires the given rows, and makes all other writes optional. */
  #fromRows(rows: readonly number[]): readonly ChosenRow[] | null {
    const wanted = new Set(rows);
    const chosen = this.#rowsUntil(Infinity).filter(
      ({ row }) => wanted.has(row) || this.#compiled.table.readOnly[row] === 0,
    );
    const relaxed = chosen.map(({ row, required }) => ({
      row,
      required: required && wanted.has(row),
    }));
    if (this.#hasNoOrder(relaxed, false)) return this.#relevantRows(relaxed);
    return this.#fromPrefix(-1);
  }

  /**
   * Finds the shortest prefix of the history that has no valid order, then drops rows from its
   * start as long as the contradiction remains.
   */
  #fromPrefix(furthest: number): readonly ChosenRow[] | null {
    const ends = this.#endsFrom(furthest);
    let low = 0;
    let high = 0;
    // Exponential search, because the first candidate is usually the answer.
    while (high < ends.length - 1 && !this.#hasNoOrderUntil(ends[high] ?? 0)) {
      low = high + 1;
      high = Math.min(ends.length - 1, high * 2 + 1);
    }
    if (!this.#hasNoOrderUntil(ends[high] ?? Infinity)) return null;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#hasNoOrderUntil(ends[middle] ?? 0)) high = middle;
      else low = middle + 1;
    }
    return this.#shortestSuffix(this.#rowsUntil(ends[high] ?? Infinity));
  }

  /** The end times of the required rows that end at or after `time`, in ascending order. */
  #endsFrom(time: number): number[] {
    const ends: number[] = [];
    for (const { row, required } of this.#rowsUntil(Infinity)) {
      const end = this.#compiled.table.end[row] ?? Infinity;
      if (required && end >= time) ends.push(end);
    }
    return ends.sort((a, b) => a - b);
  }

  #hasNoOrderUntil(time: number): boolean {
    return this.#hasNoOrder(this.#rowsUntil(time), false, STEPS_FIRST_SEARCH);
  }

  /** The rows called by `time`. Those that had not ended by then are optional. */
  #rowsUntil(time: number): ChosenRow[] {
    const { table } = this.#compiled;
    const chosen: ChosenRow[] = [];
    for (let row = this.#partition.firstRow; row < this.#partition.endRow; row++) {
      if (isLeftOut(table, row) || (table.call[row] ?? 0) > time) continue;
      const required = this.#isCompleted(row) && (table.end[row] ?? Infinity) <= time;
      if (required || table.readOnly[row] === 0) chosen.push({ row, required });
    }
    return chosen;
  }

  /**
   * Whether the row's operation succeeded. Only such rows are required here. An operation with an
   * unknown outcome stays optional, because shrinking may drop the read that proves it happened.
   */
  #isCompleted(row: number): boolean {
    const { operations, table } = this.#compiled;
    return operations[table.source[row] ?? -1]?.outcome === "ok";
  }

  /** Drops early rows, if the rest has no order from any start state. */
  #shortestSuffix(
    prefix: readonly ChosenRow[],
    rowsMax = Infinity,
    stepsMax = STEPS_PER_SEARCH,
  ): readonly ChosenRow[] {
    for (let count = 2; count < Math.min(prefix.length, rowsMax); count *= 2) {
      const from = this.#compiled.table.call[prefix.at(-count)?.row ?? 0] ?? 0;
      const suffix = this.#rowsFrom(prefix, from);
      if (!this.#hasNoOrder(suffix, true, stepsMax)) continue;
      this.#startsAnywhere = true;
      return this.#relevantRows(suffix);
    }
    return prefix;
  }

  #rowsFrom(rows: readonly ChosenRow[], time: number): ChosenRow[] {
    const { table } = this.#compiled;
    const chosen: ChosenRow[] = [];
    for (const { row, required } of rows) {
      if (required && (table.end[row] ?? 0) < time) continue;
      const isInside = (table.call[row] ?? 0) >= time;
      // A row that was open at that time may already have taken effect.
      if (isInside) chosen.push({ row, required });
      else if (table.readOnly[row] === 0) chosen.push({ row, required: false });
    }
    return chosen;
  }

  #dropHalves(rows: readonly ChosenRow[]): readonly ChosenRow[] {
    let kept = rows;
    for (let size = requiredRows(kept).length >>> 1; size >= 2; size >>>= 1) {
      const required = requiredRows(kept);
      for (let from = 0; from < required.length; from += size) {
        kept = this.#without(kept, new Set(required.slice(from, from + size))) ?? kept;
      }
    }
    return kept;
  }

  #dropOneByOne(rows: readonly ChosenRow[]): readonly ChosenRow[] {
    let kept = rows;
    for (const row of requiredRows(kept)) kept = this.#without(kept, new Set([row])) ?? kept;
    return kept;
  }

  /** The rows without those in `dropped`, or null if they would then have an order. */
  #without(rows: readonly ChosenRow[], dropped: ReadonlySet<number>): readonly ChosenRow[] | null {
    const { table } = this.#compiled;
    const remaining: ChosenRow[] = [];
    for (const { row, required } of rows) {
      if (!dropped.has(row)) remaining.push({ row, required });
      else if (table.readOnly[row] === 0) remaining.push({ row, required: false });
    }
    return this.#hasNoOrder(remaining, this.#startsAnywhere) ? this.#relevantRows(remaining) : null;
  }

  #hasNoOrder(
    rows: readonly ChosenRow[],
    startsAnywhere: boolean,
    stepsMax = STEPS_PER_SEARCH,
  ): boolean {
    if (this.#steps > STEPS_TOTAL || this.#searches++ > SEARCHES_MAX) return false;
    const search = this.#search(rows, startsAnywhere);
    const outcome = search.run(stepsMax);
    this.#steps += search.steps;
    return outcome === "none";
  }

  #search(rows: readonly ChosenRow[], startsAnywhere: boolean, looksAhead = true): OrderSearch {
    const useful = this.#relevantRows(rows);
    const problem = createProblem(this.#compiled, this.#partition, useful, startsAnywhere);
    return new OrderSearch(problem, { memo: "exact", looksAhead });
  }

  #relevantRows(rows: readonly ChosenRow[]): readonly ChosenRow[] {
    return relevantRows(this.#compiled, this.#partition, rows);
  }

  #finish(rows: readonly ChosenRow[]): Window | null {
    // Without look-ahead, the search stops at the row that exposes the contradiction.
    const search = this.#search(rows, this.#startsAnywhere, false);
    if (search.run(STEPS_FIRST_SEARCH) !== "none") return null;
    const required = requiredRows(rows);
    const culprit = search.problem.rows[search.culprit()] ?? required.at(-1) ?? 0;
    const best = search.best().rows;
    return { rows: required, culprit, best, startsAnywhere: this.#startsAnywhere };
  }
}

function requiredRows(rows: readonly ChosenRow[]): number[] {
  return rows.filter(({ required }) => required).map(({ row }) => row);
}

/** What the rows of a problem depend on. */
interface Dependencies {
  readonly seen: ReadonlySet<number>;
  /**
   * For each cell (key) of the partition: 1 if a row depends on the key existing, or on the key not
   * having a certain value.
   */
  readonly isWriteSensitive: Uint8Array;
  readonly isSeenAbsent: Uint8Array;
}

/**
 * Drops the optional writes that no other row could need: their value is never observed, and no row
 * depends on the key's presence or on its not having some value.
 */
function relevantRows(
  { table }: CompiledHistory,
  partition: Partition,
  rows: readonly ChosenRow[],
): readonly ChosenRow[] {
  const { seen, isWriteSensitive, isSeenAbsent } = dependenciesOf(table, partition, rows);
  const isWanted = (term: number): boolean => {
    if (table.termKind[term] !== TERM_EFFECT) return false;
    const cell = (table.termCell[term] ?? 0) - partition.firstCell;
    const value = table.termValue[term] ?? 0;
    if (isWriteSensitive[cell] === 1 || seen.has(value)) return true;
    return value === ABSENT && isSeenAbsent[cell] === 1;
  };
  return rows.filter(({ row, required }) => {
    if (required) return true;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) if (isWanted(term)) return true;
    return false;
  });
}

function dependenciesOf(
  table: OperationTable,
  { firstCell, endCell }: Partition,
  rows: readonly ChosenRow[],
): Dependencies {
  const seen = new Set<number>();
  const isWriteSensitive = new Uint8Array(endCell - firstCell);
  const isSeenAbsent = new Uint8Array(endCell - firstCell);
  for (const { row } of rows) {
    const from = table.rangeFrom[row] ?? -1;
    if (from !== -1) isSeenAbsent.fill(1, from - firstCell, (table.rangeTo[row] ?? 0) - firstCell);
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      const kind = table.termKind[term];
      const cell = (table.termCell[term] ?? 0) - firstCell;
      const value = table.termValue[term] ?? 0;
      if (kind === TERM_EFFECT) continue;
      if (kind === TERM_UNLESS || value === PRESENT) isWriteSensitive[cell] = 1;
      else if (value === ABSENT) isSeenAbsent[cell] = 1;
      else seen.add(value);
    }
  }
  return { seen, isWriteSensitive, isSeenAbsent };
}
