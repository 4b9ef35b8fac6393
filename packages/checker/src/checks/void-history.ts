import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { describeOperation } from "../report/describe-operation.ts";
import type { Operation } from "../format/operation.ts";
import { NO_REVISION, ACCESS_WRITE, ACCESS_MATCH } from "../model/operation-table.ts";
import type { Void, VoidReason } from "../format/verdict.ts";

/**
 * Returns a `void` verdict if the history is unusable, or null if it can be checked. A `void`
 * verdict is neither a pass nor a failure.
 */
export function voidVerdictIfUnusable(
  compiled: CompiledHistory,
  useLogPositions: boolean,
): Void | null {
  const { counts, operations } = compiled;
  if (counts.completed === 0) {
    const explanation = `None of the ${operations.length} operations completed, so there is nothing to check.`;
    return voidVerdict(compiled, "empty", explanation, []);
  }
  return findOverlap(compiled) ?? (useLogPositions ? findSharedPosition(compiled) : null);
}

function voidVerdict(
  compiled: CompiledHistory,
  reason: VoidReason,
  explanation: string,
  operations: readonly Operation[],
): Void {
  return { kind: "void", reason, explanation, operations, counts: compiled.counts };
}

/**
 * Finds a client with two operations in flight. Watches may overlap other operations. So may
 * operations that the client abandoned, which have the outcome `info`.
 */
function findOverlap(compiled: CompiledHistory): Void | null {
  const lastByClient = new Map<string, Operation>();
  for (const historyIndex of compiled.indexesByCallTime) {
    const operation = compiled.operations[historyIndex];
    if (operation === undefined || operation.op.kind === "watch") continue;
    const previous = lastByClient.get(operation.client);
    if (previous?.outcome !== undefined && previous.outcome !== "info") {
      if (previous.return > operation.call) {
        const explanation =
          `Client ${operation.client} called "${describeOperation(operation)}" at ${operation.call}` +
          ` while its "${describeOperation(previous)}" was in flight until ${previous.return}:` +
          " a client must run one operation at a time, so the recording is unreliable.";
        return voidVerdict(compiled, "overlap", explanation, [previous, operation]);
      }
    }
    if (operation.outcome !== "info") lastByClient.set(operation.client, operation);
  }
  return null;
}

/**
 * Finds two writes with the same log position, which means that one was applied or recorded twice.
 * Batched writes legitimately share a log entry, but have distinct revisions.
 */
function findSharedPosition(compiled: CompiledHistory): Void | null {
  const { table, operations } = compiled;
  const writerByPosition = new Map<number, number>();
  /** For each log position that several writes share: the revisions of those writes. */
  const revisionsByPosition = new Map<number, Set<number>>();
  /** Skip this check for a huge history, because V8 limits the number of entries in a Map. */
  if (table.operationCount > 2 ** 23) return null;
  for (let opId = 0; opId < table.operationCount; opId++) {
    const position = table.logPosition[opId] ?? -1;
    if (position === -1 || table.readOnly[opId] === 1) continue;
    const otherWriter = writerByPosition.get(position);
    writerByPosition.set(position, opId);
    if (otherWriter === undefined) continue;
    const revision = table.revision[opId] ?? NO_REVISION;
    const revisions =
      revisionsByPosition.get(position) ?? new Set([table.revision[otherWriter] ?? NO_REVISION]);
    if (revision !== NO_REVISION && !revisions.has(NO_REVISION) && !revisions.has(revision)) {
      revisionsByPosition.set(position, revisions.add(revision));
      continue;
    }
    const conflictingWrites = [otherWriter, opId].flatMap(
      (writeOpId) => operations[table.historyIndex[writeOpId] ?? -1] ?? [],
    );
    const writesText = conflictingWrites
      .map((write) => `${write.client}'s "${describeOperation(write)}"`)
      .join(" and ");
    const explanation = `Two writes share log position ${position}: ${writesText}.`;
    return voidVerdict(compiled, "duplicate", explanation, conflictingWrites);
  }
  return null;
}

/**
 * Finds the earliest phantom read, which is a read of a value that was never written. Returns its
 * operation ID, or -1 if there is none. The linearizability search would also reject such a read,
 * but only after trying every order of the operations.
 */
export function findPhantomRead(compiled: CompiledHistory, partition: Partition): number {
  const { table, operations } = compiled;
  const { firstOpId, endOpId, firstValueId } = partition;
  const isWritten = writtenValues(compiled, partition);
  /** An access is one condition on a key or one write to a key. Reads have the kind `ACCESS_MATCH`. */
  const endAccess = table.firstAccess[endOpId] ?? 0;
  let opId = firstOpId;
  for (let access = table.firstAccess[firstOpId] ?? 0; access < endAccess; access++) {
    const value = table.accessValue[access] ?? -1;
    if (table.accessKind[access] !== ACCESS_MATCH || value < 0) continue;
    if (isWritten[value - firstValueId] === 1) continue;
    while ((table.firstAccess[opId + 1] ?? 0) <= access) opId++;
    if (operations[table.historyIndex[opId] ?? -1]?.outcome === "ok") return opId;
  }
  return -1;
}

/**
 * One flag for each value in the partition: 1 if the value may have been written, or was in the
 * store at the start.
 */
function writtenValues(compiled: CompiledHistory, partition: Partition): Uint8Array {
  const { table, initialValues } = compiled;
  const { firstOpId, endOpId, firstKeyIndex, endKeyIndex, firstValueId, endValueId } = partition;
  const isWritten = new Uint8Array(endValueId - firstValueId);
  for (const value of initialValues.subarray(firstKeyIndex, endKeyIndex)) {
    if (value >= 0) isWritten[value - firstValueId] = 1;
  }
  const endAccess = table.firstAccess[endOpId] ?? 0;
  for (let access = table.firstAccess[firstOpId] ?? 0; access < endAccess; access++) {
    const value = table.accessValue[access] ?? -1;
    if (table.accessKind[access] === ACCESS_WRITE && value >= 0) {
      isWritten[value - firstValueId] = 1;
    }
  }
  return isWritten;
}

/**
 * Checks whether a phantom read can be explained by initial data that the history does not declare.
 * That explanation is accepted if the read began before any write to its key had completed, and no
 * failed write has its value. Returns a `void` verdict in that case, and otherwise null.
 */
export function findNonEmptyStart(
  compiled: CompiledHistory,
  partition: Partition,
  phantomOpId: number,
): Void | null {
  const { table, operations } = compiled;
  const operation = operations[table.historyIndex[phantomOpId] ?? -1];
  if (operation === undefined || operation.op.kind !== "get") return null;
  const keyIndex = table.accessKeyIndex[table.firstAccess[phantomOpId] ?? 0];
  for (let opId = partition.firstOpId; opId < partition.endOpId; opId++) {
    if ((table.endTime[opId] ?? Infinity) >= (table.callTime[phantomOpId] ?? 0)) continue;
    const writeAccesses = table.accessesOf(opId, ACCESS_WRITE);
    if (writeAccesses.some((access) => table.accessKeyIndex[access] === keyIndex)) return null;
  }
  if (findFailedWriter(compiled, operation) !== null) return null;
  const explanation =
    `${operation.client} read "${describeOperation(operation)}" before anything was written there:` +
    " the store was not empty at the start. Declare its contents in the header's `initial`.";
  return voidVerdict(compiled, "dirtyStart", explanation, [operation]);
}

/**
 * Finds a write that was reported as failed although `read` returned its value. Returns null if
 * there is none.
 */
export function findFailedWriter(
  { operations }: CompiledHistory,
  read: Operation,
): Operation | null {
  if (read.op.kind !== "get" || read.outcome !== "ok" || !("value" in read.result)) return null;
  const readKeyAndValue = JSON.stringify([read.op.key, read.result.value]);
  const failedWrite = operations.find(
    ({ outcome, op }) =>
      outcome === "fail" &&
      (op.kind === "put" || op.kind === "cas") &&
      JSON.stringify([op.key, op.value]) === readKeyAndValue,
  );
  return failedWrite ?? null;
}
