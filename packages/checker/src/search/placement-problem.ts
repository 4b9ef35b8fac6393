import { isLeftOut } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import type { OperationTable } from "../model/terms.ts";
import {
  ABSENT,
  aboveRevision,
  ANYTHING,
  NO_REVISION,
  TERM_EFFECT,
  TERM_GUARD,
} from "../model/terms.ts";

/**
 * The input of a search: the rows (operations) to linearize, and the state that the order starts
 * from.
 */
export interface PlacementProblem {
  readonly compiled: CompiledHistory;
  readonly table: OperationTable;
  readonly partition: Partition;
  /** The rows, sorted by call time. The per-row arrays below use the same indexes as this list. */
  readonly rows: Int32Array;
  /** 1 if the row must take effect before its end time; 0 if it may be left out of the order. */
  readonly required: Uint8Array;
  /**
   * For a transaction with an unknown outcome, the index of the row for its other branch, or -1. At
   * most one of the two rows can be in the order.
   */
  readonly otherBranch: Int32Array;
  /** The index of an equivalent write that must be ordered before this row, or -1. */
  readonly after: Int32Array;
  /**
   * 1 if the row is an optional write whose value is never read. Its only possible use is to
   * overwrite the previous value.
   */
  readonly isSpare: Uint8Array;
  /**
   * For each value in the partition (group of keys): 1 if some row's read or condition depends on
   * that value.
   */
  readonly isSeen: Uint8Array;
  /**
   * Calls and returns, sorted by time, with calls first on a tie. A call is stored as `rowIndex`,
   * and a return as `~rowIndex`. Only required rows have a return.
   */
  readonly events: Int32Array;
  /** Whether the keys may start with any contents, rather than the history's initial state. */
  readonly startsAnywhere: boolean;
}

/** One row selected for a problem. */
export interface ChosenRow {
  readonly row: number;
  readonly required: boolean;
}

/** The problem of ordering all rows of a partition, starting from the history's initial state. */
export function partitionProblem(
  compiled: CompiledHistory,
  partition: Partition,
): PlacementProblem {
  const { table } = compiled;
  const chosen: ChosenRow[] = [];
  for (let row = partition.firstRow; row < partition.endRow; row++) {
    if (!isLeftOut(table, row)) chosen.push({ row, required: table.required[row] === 1 });
  }
  return createProblem(compiled, partition, chosen, false);
}

/** Builds a search problem from the `chosen` rows, which must be sorted by call time. */
export function createProblem(
  compiled: CompiledHistory,
  partition: Partition,
  chosen: readonly ChosenRow[],
  startsAnywhere: boolean,
): PlacementProblem {
  const { table } = compiled;
  const rows = Int32Array.from(chosen, ({ row }) => row);
  const required = Uint8Array.from(chosen, (choice) => (choice.required ? 1 : 0));
  const isSeen = seenValues(table, partition, rows);
  return {
    compiled,
    table,
    partition,
    rows,
    required,
    otherBranch: pairBranches(table, rows),
    ...chainEquivalentWrites(table, { rows, required }, isSeen, partition.firstValue),
    isSeen,
    events: buildEvents(table, rows, required),
    startsAnywhere,
  };
}

/** The value and revision of each key in the partition before the first row. */
export function initialState(problem: PlacementProblem): {
  readonly values: Int32Array;
  readonly revisions: Int32Array;
} {
  const { compiled, partition, startsAnywhere } = problem;
  const { firstCell, endCell } = partition;
  if (startsAnywhere) {
    const width = endCell - firstCell;
    return {
      values: new Int32Array(width).fill(ANYTHING),
      revisions: new Int32Array(width).fill(aboveRevision(0)),
    };
  }
  return {
    values: compiled.initialValues.slice(firstCell, endCell),
    revisions: compiled.initialRevisions.slice(firstCell, endCell),
  };
}

function pairBranches(table: OperationTable, rows: Int32Array): Int32Array {
  const otherBranches = new Int32Array(rows.length).fill(-1);
  // The rows for a transaction's two branches are adjacent, because they come from the same
  // operation and so have the same call time.
  for (let rowIndex = 1; rowIndex < rows.length; rowIndex++) {
    if (table.otherBranch[rows[rowIndex] ?? 0] === rows[rowIndex - 1]) {
      otherBranches[rowIndex] = rowIndex - 1;
      otherBranches[rowIndex - 1] = rowIndex;
    }
  }
  return otherBranches;
}

/**
 * Links each optional, unconditional write to the previous equivalent one, so that the search tries
 * them in one order instead of every permutation. Writes to a key are equivalent if they write the
 * same value, or values that no row observes.
 */
function chainEquivalentWrites(
  table: OperationTable,
  { rows, required }: { readonly rows: Int32Array; readonly required: Uint8Array },
  isSeen: Uint8Array,
  firstValue: number,
): { readonly after: Int32Array; readonly isSpare: Uint8Array } {
  const after = new Int32Array(rows.length).fill(-1);
  const isSpare = new Uint8Array(rows.length);
  const lastRowByEffect = new Map<string, number>();
  rows.forEach((row, rowIndex) => {
    const term = table.firstTerm[row] ?? 0;
    const isSingle = (table.firstTerm[row + 1] ?? 0) === term + 1;
    if (required[rowIndex] === 1 || !isSingle || table.termKind[term] !== TERM_EFFECT) return;
    const value = table.termValue[term] ?? ABSENT;
    const isUnseen = value >= 0 && isSeen[value - firstValue] === 0;
    if (isUnseen && table.termRevision[term] === NO_REVISION) isSpare[rowIndex] = 1;
    const valueKey = isSpare[rowIndex] === 1 ? "spare" : `${value} ${table.termRevision[term]}`;
    const effect = `${table.termCell[term]} ${valueKey}`;
    after[rowIndex] = lastRowByEffect.get(effect) ?? -1;
    lastRowByEffect.set(effect, rowIndex);
  });
  return { after, isSpare };
}

/** For each value in the partition: 1 if some row's read or condition depends on that value. */
function seenValues(
  table: OperationTable,
  { firstValue, endValue }: Partition,
  rows: Int32Array,
): Uint8Array {
  const isSeen = new Uint8Array(endValue - firstValue);
  for (const row of rows) {
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      const value = table.termValue[term] ?? ABSENT;
      if (table.termKind[term] !== TERM_EFFECT && value >= 0) isSeen[value - firstValue] = 1;
    }
  }
  return isSeen;
}

function buildEvents(table: OperationTable, rows: Int32Array, required: Uint8Array): Int32Array {
  const rowsByEndTime: number[] = [];
  for (let rowIndex = 0; rowIndex < rows.length; rowIndex++) {
    if (required[rowIndex] === 1) rowsByEndTime.push(rowIndex);
  }
  const endOf = (rowIndex: number): number => table.end[rows[rowIndex] ?? 0] ?? Infinity;
  rowsByEndTime.sort((a, b) => endOf(a) - endOf(b));
  const events = new Int32Array(rows.length + rowsByEndTime.length);
  let at = 0;
  let rowIndex = 0;
  for (const returning of rowsByEndTime) {
    const end = endOf(returning);
    while (rowIndex < rows.length && (table.call[rows[rowIndex] ?? 0] ?? 0) <= end) {
      events[at++] = rowIndex++;
    }
    events[at++] = ~returning;
  }
  while (rowIndex < rows.length) events[at++] = rowIndex++;
  return events;
}

/**
 * Counts, for each value of a partition, the unplaced rows that must observe it and those that may
 * write it. A value must not be overwritten if it is still to be observed and cannot be written
 * again.
 */
export class ValueDemand {
  readonly #table: OperationTable;
  readonly #firstValue: number;
  readonly #readers: Int32Array;
  readonly #writers: Int32Array;

  constructor(problem: PlacementProblem) {
    const { partition, rows, required, table } = problem;
    this.#table = table;
    this.#firstValue = partition.firstValue;
    this.#readers = new Int32Array(partition.endValue - partition.firstValue);
    this.#writers = new Int32Array(partition.endValue - partition.firstValue);
    rows.forEach((row, rowIndex) => this.#count(row, required[rowIndex] === 1, 1));
  }

  /** Call when a row is placed. */
  remove(row: number, isRequired: boolean): void {
    this.#count(row, isRequired, -1);
  }

  /** Call when a placement is undone. */
  restore(row: number, isRequired: boolean): void {
    this.#count(row, isRequired, 1);
  }

  /** Whether the value may be overwritten: no remaining row needs it, or one can write it again. */
  mayOverwrite(value: number): boolean {
    if (value < 0) return true;
    const at = value - this.#firstValue;
    return (this.#readers[at] ?? 0) === 0 || (this.#writers[at] ?? 0) > 0;
  }

  #count(row: number, isRequired: boolean, by: number): void {
    const table = this.#table;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      const value = table.termValue[term] ?? ABSENT;
      if (value < 0) continue;
      const at = value - this.#firstValue;
      const kind = table.termKind[term];
      if (kind === TERM_EFFECT) this.#writers[at] = (this.#writers[at] ?? 0) + by;
      else if (kind === TERM_GUARD && isRequired) this.#readers[at] = (this.#readers[at] ?? 0) + by;
    }
  }
}
