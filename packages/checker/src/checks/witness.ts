import { isExcludedFromSearch } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { Replay } from "../model/replay.ts";
import type { OperationTable } from "../model/operation-table.ts";
import { NO_REVISION } from "../model/operation-table.ts";

/** The recorded position (log index or revision) of an operation, or -1 if it has none. */
export type PositionOf = (opId: number) => number;

/**
 * The result of replaying the operations on a group of keys in the order that the store recorded.
 *
 * - `order`: the recorded order is valid, which proves the operations linearizable. Such an order
 * is called a witness.
 * - `none`: the recorded order is invalid. `failedOpId` is the id of the operation at which the
 * replay failed. Another order may still be valid.
 * - `skipped`: the replay was skipped, because too few operations have a recorded position.
 */
export type RecordedOrderOutcome =
  | { readonly kind: "order" }
  | { readonly kind: "none"; readonly failedOpId: number }
  | { readonly kind: "skipped" };

/**
 * Replays the operations in the order of their recorded positions, and checks that this order
 * respects real time and explains every result. At the same position, writes come before reads. A
 * read without a position is inserted at the first point where it is valid. A write without a
 * position is inserted just before an operation that depends on it.
 */
export function replayRecordedOrder(
  compiled: CompiledHistory,
  partition: Partition,
  positionOf: PositionOf,
): RecordedOrderOutcome {
  const { table } = compiled;
  const positioned: number[] = [];
  const unpositionedReads: number[] = [];
  const unpositionedWrites: number[] = [];
  for (let opId = partition.firstOpId; opId < partition.endOpId; opId++) {
    if (isExcludedFromSearch(table, opId)) continue;
    if (positionOf(opId) !== -1) positioned.push(opId);
    else if (table.readOnly[opId] === 1) unpositionedReads.push(opId);
    else unpositionedWrites.push(opId);
  }
  // If most writes have no position, the replay would be guesswork.
  if (unpositionedWrites.length > positioned.length) return { kind: "skipped" };
  const order = orderByPosition(table, positioned, positionOf);
  const replay = new Replay(compiled, partition, {
    positioned: order,
    unpositionedReads,
    unpositionedWrites,
  });
  return replay.run() ? { kind: "order" } : { kind: "none", failedOpId: replay.failedOpId };
}

/**
 * Sorts operations by position, with writes before reads. Writes that share a position are ordered
 * by revision, and all other ties keep the order of `opIds`.
 */
export function orderByPosition(
  table: OperationTable,
  opIds: readonly number[],
  positionOf: PositionOf,
): readonly number[] {
  const order = sortByPosition(table, opIds, positionOf);
  const firstMisordered = order.findIndex(
    (opId, at) => at > 0 && isMisorderedTie(table, order[at - 1] ?? 0, opId),
  );
  return firstMisordered === -1 ? order : sortTiesByRevision(table, order);
}

/** Whether two adjacent writes share a position and are out of revision order. */
function isMisorderedTie(table: OperationTable, first: number, second: number): boolean {
  const areBothWrites = table.readOnly[first] === 0 && table.readOnly[second] === 0;
  const [firstPosition, secondPosition] = [
    table.logPosition[first] ?? -1,
    table.logPosition[second] ?? -1,
  ];
  const haveSamePosition = firstPosition === secondPosition && firstPosition !== -1;
  return (
    areBothWrites &&
    haveSamePosition &&
    (table.revision[first] ?? 0) > (table.revision[second] ?? 0)
  );
}

function sortTiesByRevision(table: OperationTable, order: readonly number[]): readonly number[] {
  const ordered: number[] = [];
  for (const opId of order) {
    let at = ordered.length;
    while (at > 0 && isMisorderedTie(table, ordered[at - 1] ?? 0, opId)) at -= 1;
    ordered.splice(at, 0, opId);
  }
  return ordered;
}

function sortByPosition(
  table: OperationTable,
  opIds: readonly number[],
  positionOf: PositionOf,
): readonly number[] {
  let maxSortKey = 0;
  let previousSortKey = -1;
  let isSorted = true;
  const sortKeys = Float64Array.from(opIds, (opId) => {
    const key = positionOf(opId) * 2 + (table.readOnly[opId] ?? 0);
    if (key < previousSortKey) isSorted = false;
    maxSortKey = Math.max(maxSortKey, key);
    return (previousSortKey = key);
  });
  if (isSorted) return opIds;
  // Sorting plain numbers is much faster than sorting with a comparator. So combine each sort key
  // and its array index into one number, unless that number could exceed the safe integer range.
  const { length } = opIds;
  if ((maxSortKey + 1) * length > Number.MAX_SAFE_INTEGER) {
    const indexes = Array.from(sortKeys, (_, index) => index);
    indexes.sort((a, b) => (sortKeys[a] ?? 0) - (sortKeys[b] ?? 0));
    return indexes.map((index) => opIds[index] ?? 0);
  }
  const packed = sortKeys.map((key, index) => key * length + index).sort();
  return Array.from(packed, (key) => opIds[key % length] ?? 0);
}

/** Uses the revision that an operation produced or observed as its position. */
export function revisionPosition(table: OperationTable): PositionOf {
  return (opId) => table.revision[opId] ?? NO_REVISION;
}

/** Uses an operation's position in the log. */
export function logPosition(table: OperationTable): PositionOf {
  return (opId) => table.logPosition[opId] ?? -1;
}
