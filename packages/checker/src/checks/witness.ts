import { isLeftOut } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { Replay } from "../model/replay.ts";
import type { OperationTable } from "../model/terms.ts";
import { NO_REVISION } from "../model/terms.ts";

/**
 * The recorded position (log index or revision) of a row of the operation table, or -1 if it has
 * none.
 */
export type PositionOf = (row: number) => number;

/**
 * - `order`: a valid order was found, which proves the partition linearizable.
 * - `none`: the recorded order failed at the row `suspect`, which does not prove a violation.
 * - `untold`: no result, because too few rows have a recorded position.
 */
export type WitnessOutcome =
  | { readonly kind: "order" }
  | { readonly kind: "none"; readonly suspect: number }
  | { readonly kind: "untold" };

/**
 * Replays the rows (operations) in the order of their recorded positions, and checks that this
 * order respects real time and explains every result. At the same position, writes come before
 * reads. A read without a position is inserted at the first point where it is valid. A write
 * without a position is inserted just before a row that depends on it.
 */
export function checkWitness(
  compiled: CompiledHistory,
  partition: Partition,
  positionOf: PositionOf,
): WitnessOutcome {
  const { table } = compiled;
  const positioned: number[] = [];
  const unpositionedReads: number[] = [];
  const unpositionedWrites: number[] = [];
  for (let row = partition.firstRow; row < partition.endRow; row++) {
    if (isLeftOut(table, row)) continue;
    if (positionOf(row) !== -1) positioned.push(row);
    else if (table.readOnly[row] === 1) unpositionedReads.push(row);
    else unpositionedWrites.push(row);
  }
  // If most writes have no position, the replay would be guesswork.
  if (unpositionedWrites.length > positioned.length) return { kind: "untold" };
  const order = orderByPosition(table, positioned, positionOf);
  const replay = new Replay(compiled, partition, {
    placed: order,
    reads: unpositionedReads,
    writes: unpositionedWrites,
  });
  return replay.run() ? { kind: "order" } : { kind: "none", suspect: replay.stuckAt };
}

/**
 * Sorts rows by position, with writes before reads. Writes that share a position are ordered by
 * revision, and all other ties keep the order of `rows`.
 */
export function orderByPosition(
  table: OperationTable,
  rows: readonly number[],
  positionOf: PositionOf,
): readonly number[] {
  const order = sortByPosition(table, rows, positionOf);
  const firstMisordered = order.findIndex(
    (row, at) => at > 0 && isMisorderedTie(table, order[at - 1] ?? 0, row),
  );
  return firstMisordered === -1 ? order : sortTiesByRevision(table, order);
}

/** Whether two adjacent writes share a position and are out of revision order. */
function isMisorderedTie(table: OperationTable, first: number, second: number): boolean {
  const isWrite = table.readOnly[first] === 0 && table.readOnly[second] === 0;
  const [position, next] = [table.position[first] ?? -1, table.position[second] ?? -1];
  const isShared = position === next && position !== -1;
  return isWrite && isShared && (table.revision[first] ?? 0) > (table.revision[second] ?? 0);
}

function sortTiesByRevision(table: OperationTable, order: readonly number[]): readonly number[] {
  const ordered: number[] = [];
  for (const row of order) {
    let at = ordered.length;
    while (at > 0 && isMisorderedTie(table, ordered[at - 1] ?? 0, row)) at -= 1;
    ordered.splice(at, 0, row);
  }
  return ordered;
}

function sortByPosition(
  table: OperationTable,
  rows: readonly number[],
  positionOf: PositionOf,
): readonly number[] {
  let greatest = 0;
  let last = -1;
  let isSorted = true;
  const keys = Float64Array.from(rows, (row) => {
    const key = positionOf(row) * 2 + (table.readOnly[row] ?? 0);
    if (key < last) isSorted = false;
    greatest = Math.max(greatest, key);
    return (last = key);
  });
  if (isSorted) return rows;
  // Sorting numbers is much faster than using a comparator, so pack the index into the key.
  const { length } = rows;
  if ((greatest + 1) * length > Number.MAX_SAFE_INTEGER) {
    const indexes = Array.from(keys, (_, index) => index);
    indexes.sort((a, b) => (keys[a] ?? 0) - (keys[b] ?? 0));
    return indexes.map((index) => rows[index] ?? 0);
  }
  const packed = keys.map((key, index) => key * length + index).sort();
  return Array.from(packed, (key) => rows[key % length] ?? 0);
}

/** Uses the revision that a row produced or observed as its position. */
export function revisionPosition(table: OperationTable): PositionOf {
  return (row) => table.revision[row] ?? NO_REVISION;
}

/** The log position of a row. */
export function logPosition(table: OperationTable): PositionOf {
  return (row) => table.position[row] ?? -1;
}
