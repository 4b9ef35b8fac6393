import type { CompiledHistory, Partition } from "./compiled-history.ts";
import type { OperationTable } from "./operation-table.ts";
import { ABSENT, PRESENT, ACCESS_WRITE, ACCESS_MATCH, ACCESS_MISMATCH } from "./operation-table.ts";

/**
 * How the operations on one partition write and observe values. A partition is a group of keys that
 * is checked separately from the other keys. Values are represented by ids from 0 up. Negative
 * numbers are markers such as `ABSENT`.
 */
interface ValueUsage {
  /** For each value, the number of operations that write it, plus one if it is an initial value. */
  readonly writerCounts: Int32Array;
  /** For each value, the earliest end time of a completed operation that observed it, or Infinity. */
  readonly firstReadEnd: Float64Array;
  /**
   * For each key, whether some result may depend on a write whose value nobody read. For example,
   * the result shows only that the key exists, or that the key does not have a given value.
   */
  readonly mustKeepUnreadWrites: Uint8Array;
  /** For each key, whether a completed operation saw that the key is absent. */
  readonly isReadAsAbsent: Uint8Array;
}

/**
 * Simplifies indeterminate writes (those with an unknown outcome) before the linearizability
 * search. Each could take effect at any later time or never, which makes the search explode. There
 * are two rules, and neither changes the verdict:
 * - If a completed read saw a value that only this write wrote, the write took effect before the
 * read returned. The write gets the read's end time, and is marked `required` (it must have
 * happened).
 * - If nobody saw the write's value, and no other result can depend on the write, it is dropped.
 */
export function boundIndeterminateWrites(compiled: CompiledHistory, partition: Partition): void {
  const { table } = compiled;
  const indeterminate: number[] = [];
  for (let opId = partition.firstOpId; opId < partition.endOpId; opId++) {
    if (table.required[opId] === 0) indeterminate.push(opId);
  }
  if (indeterminate.length === 0) return;
  const usage = collectValueUsage(compiled, partition);
  for (const opId of indeterminate) {
    const end = latestEffectTime(table, opId, partition, usage);
    if (end === Infinity || !isOtherBranchUnobserved(table, opId, partition, usage)) continue;
    table.required[opId] = 1;
    table.endTime[opId] = Math.max(end, table.callTime[opId] ?? 0);
  }
  for (const opId of indeterminate) {
    const otherBranch = table.otherBranch[opId] ?? -1;
    const tookOtherBranch = otherBranch !== -1 && table.required[otherBranch] === 1;
    if (
      table.required[opId] === 0 &&
      (tookOtherBranch || hasOnlyUnobservedWrites(table, opId, partition, usage))
    ) {
      // An end time of -Infinity excludes the operation from every search.
      table.endTime[opId] = -Infinity;
    }
  }
}

/** Whether the operation is left out of every search. */
export function isExcludedFromSearch(table: OperationTable, opId: number): boolean {
  return table.endTime[opId] === -Infinity;
}

function collectValueUsage(
  { table, initialValues }: CompiledHistory,
  partition: Partition,
): ValueUsage {
  const { firstValueId, endValueId, firstKeyIndex, endKeyIndex } = partition;
  const usage: ValueUsage = {
    writerCounts: new Int32Array(endValueId - firstValueId),
    firstReadEnd: new Float64Array(endValueId - firstValueId).fill(Infinity),
    mustKeepUnreadWrites: new Uint8Array(endKeyIndex - firstKeyIndex),
    isReadAsAbsent: new Uint8Array(endKeyIndex - firstKeyIndex),
  };
  for (let keyIndex = firstKeyIndex; keyIndex < endKeyIndex; keyIndex++) {
    const value = initialValues[keyIndex] ?? ABSENT;
    if (value >= 0) usage.writerCounts[value - firstValueId] = 1;
  }
  for (let opId = partition.firstOpId; opId < partition.endOpId; opId++) {
    recordRangeRead(table, opId, usage, firstKeyIndex);
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      recordAccess(table, opId, access, { usage, partition });
    }
  }
  return usage;
}

function recordRangeRead(
  table: OperationTable,
  opId: number,
  usage: ValueUsage,
  firstKeyIndex: number,
): void {
  const from = table.rangeFrom[opId] ?? -1;
  if (from === -1) return;
  for (let keyIndex = from; keyIndex < (table.rangeTo[opId] ?? 0); keyIndex++) {
    usage.isReadAsAbsent[keyIndex - firstKeyIndex] = 1;
  }
}

function recordAccess(
  table: OperationTable,
  opId: number,
  access: number,
  { usage, partition }: { readonly usage: ValueUsage; readonly partition: Partition },
): void {
  const keyIndex = (table.accessKeyIndex[access] ?? 0) - partition.firstKeyIndex;
  const value = table.accessValue[access] ?? 0;
  const valueIndex = value - partition.firstValueId;
  switch (table.accessKind[access]) {
    case ACCESS_WRITE:
      if (value >= 0) usage.writerCounts[valueIndex] = (usage.writerCounts[valueIndex] ?? 0) + 1;
      break;
    case ACCESS_MISMATCH:
      usage.mustKeepUnreadWrites[keyIndex] = 1;
      break;
    case ACCESS_MATCH:
      if (value === PRESENT) usage.mustKeepUnreadWrites[keyIndex] = 1;
      if (value === ABSENT) usage.isReadAsAbsent[keyIndex] = 1;
      // This operation's own outcome is unknown, so it may or may not have observed the value. It
      // therefore proves nothing about when the value was written. But it may depend on a write to
      // this key, so no such write may be dropped.
      if (value >= 0 && table.required[opId] === 0) usage.mustKeepUnreadWrites[keyIndex] = 1;
      if (value >= 0 && table.required[opId] === 1) {
        usage.firstReadEnd[valueIndex] = Math.min(
          usage.firstReadEnd[valueIndex] ?? Infinity,
          table.endTime[opId] ?? Infinity,
        );
      }
      break;
    default:
      break;
  }
}

/** The time by which the operation certainly took effect, or Infinity if it may not have. */
function latestEffectTime(
  table: OperationTable,
  opId: number,
  partition: Partition,
  usage: ValueUsage,
): number {
  let latestTime = Infinity;
  const end = table.firstAccess[opId + 1] ?? 0;
  for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
    const value = table.accessValue[access] ?? 0;
    const valueIndex = value - partition.firstValueId;
    if (
      table.accessKind[access] !== ACCESS_WRITE ||
      value < 0 ||
      usage.writerCounts[valueIndex] !== 1
    ) {
      continue;
    }
    latestTime = Math.min(latestTime, usage.firstReadEnd[valueIndex] ?? Infinity);
  }
  return latestTime;
}

/**
 * A transaction with an unknown outcome is listed as two operations, one for each of its branches.
 * Returns false if `opId` is such an operation, and a read shows that the other branch ran.
 */
function isOtherBranchUnobserved(
  table: OperationTable,
  opId: number,
  partition: Partition,
  usage: ValueUsage,
): boolean {
  const otherBranch = table.otherBranch[opId] ?? -1;
  return otherBranch === -1 || latestEffectTime(table, otherBranch, partition, usage) === Infinity;
}

function hasOnlyUnobservedWrites(
  table: OperationTable,
  opId: number,
  partition: Partition,
  usage: ValueUsage,
): boolean {
  const end = table.firstAccess[opId + 1] ?? 0;
  for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
    if (table.accessKind[access] !== ACCESS_WRITE) continue;
    const value = table.accessValue[access] ?? 0;
    const valueIndex = value - partition.firstValueId;
    const keyIndex = (table.accessKeyIndex[access] ?? 0) - partition.firstKeyIndex;
    if (usage.mustKeepUnreadWrites[keyIndex] === 1) return false;
    const isValueRead =
      value === ABSENT
        ? usage.isReadAsAbsent[keyIndex] === 1
        : usage.firstReadEnd[valueIndex] !== Infinity;
    if (isValueRead) return false;
  }
  return true;
}
