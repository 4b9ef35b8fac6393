import type { HistoryBytes, Operation } from "../format/operation.ts";
import type { OperationTable } from "./terms.ts";
import type { HistoryCounts } from "../format/verdict.ts";

/**
 * A group of keys that must be checked together. It owns a contiguous range of rows (operations in
 * the table) and of cells (keys in the state). The ends are exclusive.
 */
export interface Partition {
  readonly firstRow: number;
  readonly endRow: number;
  readonly firstCell: number;
  readonly endCell: number;
  /** Each distinct value has a numeric ID. This partition's IDs are in [`firstValue`, `endValue`). */
  readonly firstValue: number;
  readonly endValue: number;
}

/** A history in the form that the searches use. */
export interface CompiledHistory {
  readonly operations: readonly Operation[];
  readonly table: OperationTable;
  readonly partitions: readonly Partition[];
  /** The key of each cell. A cell is one key's slot in the state. */
  readonly keys: readonly HistoryBytes[];
  /** The initial contents of the cells. */
  readonly initialValues: Int32Array;
  readonly initialRevisions: Int32Array;
  /** The number of distinct values. */
  readonly values: number;
  /** The indexes of all operations, sorted by call time. */
  readonly byCall: readonly number[];
  readonly counts: HistoryCounts;
  /** Maps a revision to the 32-bit number that represents it in the table, preserving order. */
  rankOf(revision: number): number;
}
