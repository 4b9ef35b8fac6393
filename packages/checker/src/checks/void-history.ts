import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { describeOperation } from "../report/describe-operation.ts";
import type { Operation } from "../format/operation.ts";
import { NO_REVISION, TERM_EFFECT, TERM_GUARD } from "../model/terms.ts";
import type { Void, VoidReason } from "../format/verdict.ts";

/** Returns why a history is unusable, or null if it can be checked. */
export function checkUsable(compiled: CompiledHistory, usePositions: boolean): Void | null {
  const { counts, operations } = compiled;
  if (counts.completed === 0) {
    const explanation = `None of the ${operations.length} operations completed, so there is nothing to check.`;
    return voidVerdict(compiled, "empty", explanation, []);
  }
  return findOverlap(compiled) ?? (usePositions ? findSharedPosition(compiled) : null);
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
 * Finds a client with two operations in flight. Abandoned operations and watches may overlap
 * others.
 */
function findOverlap(compiled: CompiledHistory): Void | null {
  const lastByClient = new Map<string, Operation>();
  for (const source of compiled.byCall) {
    const operation = compiled.operations[source];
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
  const writers = new Map<number, number>();
  /** For each log position that several writes share: the revisions of those writes. */
  const revisionsByPosition = new Map<number, Set<number>>();
  if (table.rows > 2 ** 23) return null;
  for (let row = 0; row < table.rows; row++) {
    const position = table.position[row] ?? -1;
    if (position === -1 || table.readOnly[row] === 1) continue;
    const otherWriter = writers.get(position);
    writers.set(position, row);
    if (otherWriter === undefined) continue;
    const revision = table.revision[row] ?? NO_REVISION;
    const revisions =
      revisionsByPosition.get(position) ?? new Set([table.revision[otherWriter] ?? NO_REVISION]);
    if (revision !== NO_REVISION && !revisions.has(NO_REVISION) && !revisions.has(revision)) {
      revisionsByPosition.set(position, revisions.add(revision));
      continue;
    }
    const conflictingWrites = [otherWriter, row].flatMap(
      (one) => operations[table.source[one] ?? -1] ?? [],
    );
    const writesText = conflictingWrites
      .map((one) => `${one.client}'s "${describeOperation(one)}"`)
      .join(" and ");
    const explanation = `Two writes share log position ${position}: ${writesText}.`;
    return voidVerdict(compiled, "duplicate", explanation, conflictingWrites);
  }
  return null;
}

/**
 * The row of the earliest phantom read (a read of a value that was never written), or -1. A search
 * would also detect this, but only after trying every order.
 */
export function findPhantom(compiled: CompiledHistory, partition: Partition): number {
  const { table, operations } = compiled;
  const { firstRow, endRow, firstValue } = partition;
  const isWritten = writtenValues(compiled, partition);
  const endTerm = table.firstTerm[endRow] ?? 0;
  let row = firstRow;
  for (let term = table.firstTerm[firstRow] ?? 0; term < endTerm; term++) {
    const value = table.termValue[term] ?? -1;
    if (table.termKind[term] !== TERM_GUARD || value < 0) continue;
    if (isWritten[value - firstValue] === 1) continue;
    while ((table.firstTerm[row + 1] ?? 0) <= term) row++;
    if (operations[table.source[row] ?? -1]?.outcome === "ok") return row;
  }
  return -1;
}

/**
 * One flag for each value in the partition: 1 if the value may have been written, or was in the
 * store at the start.
 */
function writtenValues(compiled: CompiledHistory, partition: Partition): Uint8Array {
  const { table, initialValues } = compiled;
  const { firstRow, endRow, firstCell, endCell, firstValue, endValue } = partition;
  const isWritten = new Uint8Array(endValue - firstValue);
  for (const value of initialValues.subarray(firstCell, endCell)) {
    if (value >= 0) isWritten[value - firstValue] = 1;
  }
  const endTerm = table.firstTerm[endRow] ?? 0;
  for (let term = table.firstTerm[firstRow] ?? 0; term < endTerm; term++) {
    const value = table.termValue[term] ?? -1;
    if (table.termKind[term] === TERM_EFFECT && value >= 0) isWritten[value - firstValue] = 1;
  }
  return isWritten;
}

/**
 * Checks whether a phantom read preceded every completed write to its key. If so, the store was not
 * empty at the start and the history does not declare its contents. Returns null otherwise.
 */
export function findDirtyStart(
  compiled: CompiledHistory,
  partition: Partition,
  phantom: number,
): Void | null {
  const { table, operations } = compiled;
  const operation = operations[table.source[phantom] ?? -1];
  if (operation === undefined || operation.op.kind !== "get") return null;
  const cell = table.termCell[table.firstTerm[phantom] ?? 0];
  for (let row = partition.firstRow; row < partition.endRow; row++) {
    if ((table.end[row] ?? Infinity) >= (table.call[phantom] ?? 0)) continue;
    const effects = table.termsOf(row, TERM_EFFECT);
    if (effects.some((term) => table.termCell[term] === cell)) return null;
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
  const wanted = JSON.stringify([read.op.key, read.result.value]);
  const failedWrite = operations.find(
    ({ outcome, op }) =>
      outcome === "fail" &&
      (op.kind === "put" || op.kind === "cas") &&
      JSON.stringify([op.key, op.value]) === wanted,
  );
  return failedWrite ?? null;
}
