import type { HistoryBytes, Operation } from "../format/operation.ts";
import type { OperationTable } from "./operation-table.ts";
import type { HistoryCounts } from "../format/verdict.ts";

/**
 * A group of keys that must be checked together. It owns a contiguous range of operation IDs and of
 * key indexes. The ends are exclusive.
 */
export interface Partition {
  readonly firstOpId: number;
  readonly endOpId: number;
  readonly firstKeyIndex: number;
  readonly endKeyIndex: number;
  /** Each distinct value has a numeric ID. This partition's IDs are in [`firstValueId`, `endValueId`). */
  readonly firstValueId: number;
  readonly endValueId: number;
}

/**
 * A history with its keys, values and revisions replaced by integers, for the linearizability
 * search.
 */
export interface CompiledHistory {
  readonly operations: readonly Operation[];
  readonly table: OperationTable;
  readonly partitions: readonly Partition[];
  /** All keys. A key's index here is also its index in the model's state. */
  readonly keys: readonly HistoryBytes[];
  /** The initial contents of the keys. */
  readonly initialValues: Int32Array;
  readonly initialRevisions: Int32Array;
  /** The number of distinct values. */
  readonly valueCount: number;
  /** The indexes of all operations, sorted by call time. */
  readonly indexesByCallTime: readonly number[];
  readonly counts: HistoryCounts;
  /** Maps a revision to the 32-bit number that represents it in the table, preserving order. */
  revisionRank(revision: number): number;
}
