import { isExcludedFromSearch } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import type { OperationTable } from "../model/operation-table.ts";
import {
  ABSENT,
  unknownRevisionAbove,
  UNKNOWN_VALUE,
  NO_REVISION,
  ACCESS_WRITE,
  ACCESS_MATCH,
} from "../model/operation-table.ts";

/**
 * The input of a search for a linearization: the operations to put in order, and the initial state.
 * To place an operation is to append it to the order that the search is building.
 */
export interface PlacementProblem {
  readonly compiled: CompiledHistory;
  readonly table: OperationTable;
  /** The group of keys whose operations are being ordered. */
  readonly partition: Partition;
  /**
   * The operations' IDs, sorted by call time. An `opIndex` is an index into this list, and into the
   * per-operation arrays below.
   */
  readonly opIds: Int32Array;
  /**
   * 1 if the operation is required: it must take effect before its end time. 0 if it is optional:
   * it may be left out of the order.
   */
  readonly required: Uint8Array;
  /**
   * A transaction with an unknown outcome appears as two operations: its success branch and its
   * failure branch. At most one of them can be in the order. For each branch, this array holds the
   * other branch's `opIndex`. For all other operations it holds -1.
   */
  readonly otherBranch: Int32Array;
  /**
   * For each operation, the `opIndex` of an equivalent write that must be placed first, or -1. This
   * saves the search from trying equivalent writes in every order. See `chainEquivalentWrites`.
   */
  readonly predecessorOf: Int32Array;
  /**
   * 1 if the operation is an optional write whose value is never read. Such a write is worth
   * placing only if another operation needs the key to have changed.
   */
  readonly writesUnreadValue: Uint8Array;
  /** For each value in the partition: 1 if some operation's read or condition depends on that value. */
  readonly isValueRead: Uint8Array;
  /**
   * Calls and returns, sorted by time, with calls first on a tie. A call is stored as `opIndex`,
   * and a return as `~opIndex`. Only required operations have a return.
   */
  readonly events: Int32Array;
  /** Whether the keys may start with any contents, rather than the history's initial state. */
  readonly isInitialStateUnknown: boolean;
}

/** An operation to include in a search, and whether the order must contain it. */
export interface ChosenOperation {
  readonly opId: number;
  readonly required: boolean;
}

/** The problem of ordering all operations of a partition, starting from the history's initial state. */
export function problemForPartition(
  compiled: CompiledHistory,
  partition: Partition,
): PlacementProblem {
  const { table } = compiled;
  const chosen: ChosenOperation[] = [];
  for (let opId = partition.firstOpId; opId < partition.endOpId; opId++) {
    if (!isExcludedFromSearch(table, opId)) {
      chosen.push({ opId, required: table.required[opId] === 1 });
    }
  }
  return createProblem(compiled, partition, chosen, false);
}

/** Builds a search problem from the `chosen` operations, which must be sorted by call time. */
export function createProblem(
  compiled: CompiledHistory,
  partition: Partition,
  chosen: readonly ChosenOperation[],
  isInitialStateUnknown: boolean,
): PlacementProblem {
  const { table } = compiled;
  const opIds = Int32Array.from(chosen, ({ opId }) => opId);
  const required = Uint8Array.from(chosen, (choice) => (choice.required ? 1 : 0));
  const isValueRead = findReadValues(table, partition, opIds);
  return {
    compiled,
    table,
    partition,
    opIds,
    required,
    otherBranch: pairBranches(table, opIds),
    ...chainEquivalentWrites(table, { opIds, required }, isValueRead, partition.firstValueId),
    isValueRead,
    events: buildEvents(table, opIds, required),
    isInitialStateUnknown,
  };
}

/** The value and revision of each key in the partition before the first operation. */
export function initialState(problem: PlacementProblem): {
  readonly values: Int32Array;
  readonly revisions: Int32Array;
} {
  const { compiled, partition, isInitialStateUnknown } = problem;
  const { firstKeyIndex, endKeyIndex } = partition;
  if (isInitialStateUnknown) {
    const keyCount = endKeyIndex - firstKeyIndex;
    return {
      values: new Int32Array(keyCount).fill(UNKNOWN_VALUE),
      revisions: new Int32Array(keyCount).fill(unknownRevisionAbove(0)),
    };
  }
  return {
    values: compiled.initialValues.slice(firstKeyIndex, endKeyIndex),
    revisions: compiled.initialRevisions.slice(firstKeyIndex, endKeyIndex),
  };
}

function pairBranches(table: OperationTable, opIds: Int32Array): Int32Array {
  const otherBranches = new Int32Array(opIds.length).fill(-1);
  // A transaction's two branches are adjacent, because they have the same call time.
  for (let opIndex = 1; opIndex < opIds.length; opIndex++) {
    if (table.otherBranch[opIds[opIndex] ?? 0] === opIds[opIndex - 1]) {
      otherBranches[opIndex] = opIndex - 1;
      otherBranches[opIndex - 1] = opIndex;
    }
  }
  return otherBranches;
}

/**
 * Links each optional, unconditional write to the previous equivalent one, so that the search tries
 * them in one order instead of every permutation. Writes to a key are equivalent if they write the
 * same value, or values that no operation observes.
 */
function chainEquivalentWrites(
  table: OperationTable,
  { opIds, required }: { readonly opIds: Int32Array; readonly required: Uint8Array },
  isValueRead: Uint8Array,
  firstValueId: number,
): { readonly predecessorOf: Int32Array; readonly writesUnreadValue: Uint8Array } {
  const predecessorOf = new Int32Array(opIds.length).fill(-1);
  const writesUnreadValue = new Uint8Array(opIds.length);
  const lastOpByEffect = new Map<string, number>();
  opIds.forEach((opId, opIndex) => {
    const access = table.firstAccess[opId] ?? 0;
    const hasSingleAccess = (table.firstAccess[opId + 1] ?? 0) === access + 1;
    if (required[opIndex] === 1 || !hasSingleAccess || table.accessKind[access] !== ACCESS_WRITE) {
      return;
    }
    const value = table.accessValue[access] ?? ABSENT;
    const isUnread = value >= 0 && isValueRead[value - firstValueId] === 0;
    if (isUnread && table.accessRevision[access] === NO_REVISION) writesUnreadValue[opIndex] = 1;
    const valueKey =
      writesUnreadValue[opIndex] === 1 ? "spare" : `${value} ${table.accessRevision[access]}`;
    const effect = `${table.accessKeyIndex[access]} ${valueKey}`;
    predecessorOf[opIndex] = lastOpByEffect.get(effect) ?? -1;
    lastOpByEffect.set(effect, opIndex);
  });
  return { predecessorOf, writesUnreadValue };
}

/** For each value in the partition: 1 if some operation's read or condition depends on that value. */
function findReadValues(
  table: OperationTable,
  { firstValueId, endValueId }: Partition,
  opIds: Int32Array,
): Uint8Array {
  const isValueRead = new Uint8Array(endValueId - firstValueId);
  for (const opId of opIds) {
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      const value = table.accessValue[access] ?? ABSENT;
      if (table.accessKind[access] !== ACCESS_WRITE && value >= 0) {
        isValueRead[value - firstValueId] = 1;
      }
    }
  }
  return isValueRead;
}

function buildEvents(table: OperationTable, opIds: Int32Array, required: Uint8Array): Int32Array {
  const opsByEndTime: number[] = [];
  for (let opIndex = 0; opIndex < opIds.length; opIndex++) {
    if (required[opIndex] === 1) opsByEndTime.push(opIndex);
  }
  const endOf = (opIndex: number): number => table.endTime[opIds[opIndex] ?? 0] ?? Infinity;
  opsByEndTime.sort((a, b) => endOf(a) - endOf(b));
  const events = new Int32Array(opIds.length + opsByEndTime.length);
  let at = 0;
  let opIndex = 0;
  for (const returningOpIndex of opsByEndTime) {
    const end = endOf(returningOpIndex);
    while (opIndex < opIds.length && (table.callTime[opIds[opIndex] ?? 0] ?? 0) <= end) {
      events[at++] = opIndex++;
    }
    events[at++] = ~returningOpIndex;
  }
  while (opIndex < opIds.length) events[at++] = opIndex++;
  return events;
}

/**
 * Keeps two counts for each value of a partition: the unplaced operations that must read the value,
 * and those that may write it. The search uses the counts to avoid dead ends. It does not overwrite
 * a value that must still be read, unless an unplaced operation can write that value again.
 */
export class RemainingValueUses {
  readonly #table: OperationTable;
  readonly #firstValueId: number;
  readonly #readerCounts: Int32Array;
  readonly #writerCounts: Int32Array;

  constructor(problem: PlacementProblem) {
    const { partition, opIds, required, table } = problem;
    this.#table = table;
    this.#firstValueId = partition.firstValueId;
    this.#readerCounts = new Int32Array(partition.endValueId - partition.firstValueId);
    this.#writerCounts = new Int32Array(partition.endValueId - partition.firstValueId);
    opIds.forEach((opId, opIndex) => this.#adjustCounts(opId, required[opIndex] === 1, 1));
  }

  /** Call when an operation is placed. */
  remove(opId: number, isRequired: boolean): void {
    this.#adjustCounts(opId, isRequired, -1);
  }

  /** Call when a placement is undone. */
  restore(opId: number, isRequired: boolean): void {
    this.#adjustCounts(opId, isRequired, 1);
  }

  /**
   * Whether the value may be overwritten: either no remaining operation must read it, or some
   * remaining operation can write it again.
   */
  mayOverwrite(value: number): boolean {
    if (value < 0) return true;
    const at = value - this.#firstValueId;
    return (this.#readerCounts[at] ?? 0) === 0 || (this.#writerCounts[at] ?? 0) > 0;
  }

  #adjustCounts(opId: number, isRequired: boolean, delta: number): void {
    const table = this.#table;
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      const value = table.accessValue[access] ?? ABSENT;
      if (value < 0) continue;
      const at = value - this.#firstValueId;
      const kind = table.accessKind[access];
      if (kind === ACCESS_WRITE) this.#writerCounts[at] = (this.#writerCounts[at] ?? 0) + delta;
      else if (kind === ACCESS_MATCH && isRequired) {
        this.#readerCounts[at] = (this.#readerCounts[at] ?? 0) + delta;
      }
    }
  }
}
