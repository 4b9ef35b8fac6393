import type { CompiledHistory, Partition } from "./compiled-history.ts";
import type { OperationTable } from "./terms.ts";
import { ABSENT, PRESENT, TERM_EFFECT, TERM_GUARD, TERM_UNLESS } from "./terms.ts";

/** How the rows (operations) of a partition (group of keys) write and observe its values. */
interface ValueUse {
  /** For each value, the number of rows that write it, plus one if it is an initial value. */
  readonly writers: Int32Array;
  /** For each value, the earliest end time of a completed row that observed it, or Infinity. */
  readonly firstReadEnd: Float64Array;
  /**
   * For each cell (key), whether any write to the key could explain some result. That is so if a
   * result requires only that the key exists, or that it does not have a given value.
   */
  readonly isWriteSensitive: Uint8Array;
  /** For each cell, whether a completed row saw that the key is absent. */
  readonly isSeenAbsent: Uint8Array;
}

/**
 * Gives indeterminate writes (those with an unknown outcome) an end time, or drops them, where that
 * cannot change the verdict. Otherwise they make the search explode, because each can take effect
 * at any later time or never.
 * If a completed operation observed a value that only this write wrote, the write took effect
 * before that operation returned. If its value was never observed and it can explain no other
 * observation, it is dropped.
 */
export function boundIndeterminate(compiled: CompiledHistory, partition: Partition): void {
  const { table } = compiled;
  const indeterminate: number[] = [];
  for (let row = partition.firstRow; row < partition.endRow; row++) {
    if (table.required[row] === 0) indeterminate.push(row);
  }
  if (indeterminate.length === 0) return;
  const use = collectValueUse(compiled, partition);
  for (const row of indeterminate) {
    const end = latestEffectTime(table, row, partition, use);
    if (end === Infinity || !isOnlyBranch(table, row, partition, use)) continue;
    table.required[row] = 1;
    table.end[row] = Math.max(end, table.call[row] ?? 0);
  }
  for (const row of indeterminate) {
    const otherBranch = table.otherBranch[row] ?? -1;
    const tookOtherBranch = otherBranch !== -1 && table.required[otherBranch] === 1;
    if (
      table.required[row] === 0 &&
      (tookOtherBranch || isUnobserved(table, row, partition, use))
    ) {
      // An end before the call marks the row as left out of every search.
      table.end[row] = -Infinity;
    }
  }
}

/** Whether the row is left out of every search. */
export function isLeftOut(table: OperationTable, row: number): boolean {
  return table.end[row] === -Infinity;
}

function collectValueUse(
  { table, initialValues }: CompiledHistory,
  partition: Partition,
): ValueUse {
  const { firstValue, endValue, firstCell, endCell } = partition;
  const use: ValueUse = {
    writers: new Int32Array(endValue - firstValue),
    firstReadEnd: new Float64Array(endValue - firstValue).fill(Infinity),
    isWriteSensitive: new Uint8Array(endCell - firstCell),
    isSeenAbsent: new Uint8Array(endCell - firstCell),
  };
  for (let cell = firstCell; cell < endCell; cell++) {
    const value = initialValues[cell] ?? ABSENT;
    if (value >= 0) use.writers[value - firstValue] = 1;
  }
  for (let row = partition.firstRow; row < partition.endRow; row++) {
    recordRange(table, row, use, firstCell);
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      recordTerm(table, row, term, { use, partition });
    }
  }
  return use;
}

function recordRange(table: OperationTable, row: number, use: ValueUse, firstCell: number): void {
  const from = table.rangeFrom[row] ?? -1;
  if (from === -1) return;
  for (let cell = from; cell < (table.rangeTo[row] ?? 0); cell++) {
    use.isSeenAbsent[cell - firstCell] = 1;
  }
}

function recordTerm(
  table: OperationTable,
  row: number,
  term: number,
  { use, partition }: { readonly use: ValueUse; readonly partition: Partition },
): void {
  const cell = (table.termCell[term] ?? 0) - partition.firstCell;
  const value = table.termValue[term] ?? 0;
  const at = value - partition.firstValue;
  switch (table.termKind[term]) {
    case TERM_EFFECT:
      if (value >= 0) use.writers[at] = (use.writers[at] ?? 0) + 1;
      break;
    case TERM_UNLESS:
      use.isWriteSensitive[cell] = 1;
      break;
    case TERM_GUARD:
      if (value === PRESENT) use.isWriteSensitive[cell] = 1;
      if (value === ABSENT) use.isSeenAbsent[cell] = 1;
      // An indeterminate operation may or may not have observed this value. So it gives the value's
      // writer no end time, but writes to the key must be kept.
      if (value >= 0 && table.required[row] === 0) use.isWriteSensitive[cell] = 1;
      if (value >= 0 && table.required[row] === 1) {
        use.firstReadEnd[at] = Math.min(
          use.firstReadEnd[at] ?? Infinity,
          table.end[row] ?? Infinity,
        );
      }
      break;
    default:
      break;
  }
}

/** The time by which the row certainly took effect, or Infinity if it may not have. */
function latestEffectTime(
  table: OperationTable,
  row: number,
  partition: Partition,
  use: ValueUse,
): number {
  let latestTime = Infinity;
  const end = table.firstTerm[row + 1] ?? 0;
  for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
    const value = table.termValue[term] ?? 0;
    const at = value - partition.firstValue;
    if (table.termKind[term] !== TERM_EFFECT || value < 0 || use.writers[at] !== 1) continue;
    latestTime = Math.min(latestTime, use.firstReadEnd[at] ?? Infinity);
  }
  return latestTime;
}

/** False if the row is one branch of a transaction, and a read shows that the other branch ran. */
function isOnlyBranch(
  table: OperationTable,
  row: number,
  partition: Partition,
  use: ValueUse,
): boolean {
  const otherBranch = table.otherBranch[row] ?? -1;
  return otherBranch === -1 || latestEffectTime(table, otherBranch, partition, use) === Infinity;
}

function isUnobserved(
  table: OperationTable,
  row: number,
  partition: Partition,
  use: ValueUse,
): boolean {
  const end = table.firstTerm[row + 1] ?? 0;
  for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
    if (table.termKind[term] !== TERM_EFFECT) continue;
    const value = table.termValue[term] ?? 0;
    const at = value - partition.firstValue;
    const cell = (table.termCell[term] ?? 0) - partition.firstCell;
    if (use.isWriteSensitive[cell] === 1) return false;
    const isSeen =
      value === ABSENT ? use.isSeenAbsent[cell] === 1 : use.firstReadEnd[at] !== Infinity;
    if (isSeen) return false;
  }
  return true;
}
