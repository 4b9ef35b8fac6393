import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { describeBytes, describeOperation } from "../report/describe-operation.ts";
import type { Operation } from "../format/operation.ts";
import type { Window } from "../search/smallest-window.ts";
import {
  ABSENT,
  UNKNOWN_VALUE,
  unknownRevisionAbove,
  ACCESS_WRITE,
  ACCESS_MATCH,
  ACCESS_MISMATCH,
} from "../model/operation-table.ts";
import type { Tier, Violation, ViolationProblem } from "../format/verdict.ts";
import { findFailedWriter } from "./void-history.ts";

/**
 * Builds the report of a consistency violation. The checker works on a compiled history: a table of
 * operations, in which keys and values are replaced by integers. An access is one read, comparison
 * or write of a key by an operation. A partition is a group of keys that are checked together.
 *
 * `opIds` are the table IDs of the operations involved. `tier` names the checking algorithm that
 * detected the violation. `culprit` is the operation that fits nowhere in a linearization, if there
 * is one.
 */
export function createViolation(
  compiled: CompiledHistory,
  details: {
    readonly tier: Tier;
    readonly problem: ViolationProblem;
    readonly opIds: readonly number[];
    readonly culprit: number | null;
    readonly explanation: string;
  },
): Violation {
  const { tier, problem, opIds, culprit, explanation } = details;
  const { table, operations, counts } = compiled;
  const operationOf = (opId: number): Operation[] => {
    const operation = operations[table.historyIndex[opId] ?? -1];
    return operation === undefined ? [] : [operation];
  };
  const keyIndexes = new Set(opIds.flatMap((opId) => keyIndexesOf(compiled, opId)));
  const keys = [...keyIndexes]
    .sort((a, b) => a - b)
    .map((keyIndex) => compiled.keys[keyIndex] ?? "");
  return {
    kind: "violation",
    tier,
    problem,
    keys,
    window: opIds.flatMap(operationOf),
    writers: findWriters(compiled, opIds).flatMap(operationOf),
    culprit: culprit === null ? null : (operationOf(culprit)[0] ?? null),
    explanation,
    counts,
  };
}

/**
 * Builds the violation for a window: a small subset of the history's operations that is not
 * linearizable.
 */
export function windowViolation(
  compiled: CompiledHistory,
  partition: Partition,
  window: Window,
  tier: Tier,
): Violation {
  const { opIds, unplaceableOpId } = window;
  return createViolation(compiled, {
    tier,
    problem: "notLinearizable",
    opIds,
    culprit: unplaceableOpId,
    explanation: explainWindow(compiled, partition, window),
  });
}

/** The keys that an operation reads or writes, as indexes into the history's key list. */
function keyIndexesOf({ table }: CompiledHistory, opId: number): number[] {
  const kinds = [ACCESS_MATCH, ACCESS_MISMATCH, ACCESS_WRITE];
  return kinds
    .flatMap((kind) => table.accessesOf(opId, kind))
    .map((access) => table.accessKeyIndex[access] ?? 0);
}

/**
 * Finds the operations that wrote the values which the operations in `opIds` observed. The result
 * excludes `opIds` themselves, and is sorted by call time.
 */
function findWriters(compiled: CompiledHistory, opIds: readonly number[]): number[] {
  const { table, partitions } = compiled;
  const valueOf = (access: number): number => table.accessValue[access] ?? ABSENT;
  const observingAccesses = opIds.flatMap((opId) => table.accessesOf(opId, ACCESS_MATCH));
  const observedValues = new Set(observingAccesses.map(valueOf).filter((value) => value >= 0));
  const givenOps = new Set(opIds);
  const firstGivenOpId = opIds[0] ?? 0;
  const partition = partitions.find(
    ({ firstOpId, endOpId }) => firstGivenOpId >= firstOpId && firstGivenOpId < endOpId,
  );
  const writerOps: number[] = [];
  for (let opId = partition?.firstOpId ?? 0; opId < (partition?.endOpId ?? 0); opId++) {
    if (givenOps.has(opId) || table.readOnly[opId] === 1) continue;
    if (
      table.accessesOf(opId, ACCESS_WRITE).some((access) => observedValues.has(valueOf(access)))
    ) {
      writerOps.push(opId);
    }
  }
  return writerOps;
}

function describeOpById({ operations, table }: CompiledHistory, opId: number): string {
  const operation = operations[table.historyIndex[opId] ?? -1];
  return operation === undefined ? "" : describeOperation(operation);
}

function explainWindow(compiled: CompiledHistory, partition: Partition, window: Window): string {
  const { operations, table } = compiled;
  const { unplaceableOpId, opIds, longestOrder } = window;
  const operation = operations[table.historyIndex[unplaceableOpId] ?? -1];
  const clientName = operation?.client ?? "";
  const culpritText = describeOpById(compiled, unplaceableOpId);
  if (opIds.length === 1) {
    return `${clientName}'s ${culpritText} is impossible on its own: ${explainSingleOperation(compiled, partition, unplaceableOpId)}.`;
  }
  const inWindow = longestOrder.filter((opId) => opIds.includes(opId));
  const orderedOpTexts = inWindow.map((opId) => describeOpById(compiled, opId));
  const orderText =
    orderedOpTexts.length === 0
      ? "None of them can come first"
      : `The longest valid order is: ${orderedOpTexts.join("; ")}`;
  const finalState = describeFinalState(compiled, partition, window);
  return [
    `No order of these ${opIds.length} operations respects real time and explains every result.`,
    `${orderText}.${finalState === "" ? "" : ` At that point ${finalState}.`}`,
    `${clientName}'s ${culpritText} cannot be ordered.`,
  ].join(" ");
}

/**
 * Replays the longest valid order, then describes the value of each key that the culprit uses. The
 * culprit is the operation that cannot be ordered.
 */
function describeFinalState(
  compiled: CompiledHistory,
  partition: Partition,
  window: Window,
): string {
  const { table, keys } = compiled;
  const { firstKeyIndex, endKeyIndex } = partition;
  const values = window.isInitialStateUnknown
    ? new Int32Array(endKeyIndex - firstKeyIndex).fill(UNKNOWN_VALUE)
    : compiled.initialValues.slice(firstKeyIndex, endKeyIndex);
  const revisions = window.isInitialStateUnknown
    ? new Int32Array(endKeyIndex - firstKeyIndex).fill(unknownRevisionAbove(0))
    : compiled.initialRevisions.slice(firstKeyIndex, endKeyIndex);
  for (const opId of window.longestOrder) {
    if (!table.apply(opId, values, revisions, firstKeyIndex)) return "";
  }
  const keyIndexes = [...new Set(keyIndexesOf(compiled, window.unplaceableOpId))].slice(0, 3);
  const descriptions = keyIndexes.flatMap((keyIndex) => {
    const value = values[keyIndex - firstKeyIndex] ?? UNKNOWN_VALUE;
    if (value === UNKNOWN_VALUE) return [];
    return `${describeBytes(keys[keyIndex] ?? "")} holds ${describeValue(compiled, partition, value)}`;
  });
  return descriptions.join(", ");
}

/**
 * Describes a value, given its numeric ID. The operation table stores only IDs, so the bytes are
 * taken from an operation that wrote the value.
 */
function describeValue(
  { table, operations }: CompiledHistory,
  { firstOpId, endOpId }: Partition,
  valueId: number,
): string {
  if (valueId === ABSENT) return "nothing";
  for (let opId = firstOpId; opId < endOpId; opId++) {
    const writeAccesses = table.accessesOf(opId, ACCESS_WRITE);
    const operation = operations[table.historyIndex[opId] ?? -1];
    if (
      operation === undefined ||
      !writeAccesses.some((access) => table.accessValue[access] === valueId)
    ) {
      continue;
    }
    const { op } = operation;
    if (op.kind === "put" || op.kind === "cas") return describeBytes(op.value);
    return `what ${operation.client}'s transaction wrote`;
  }
  return "its initial value";
}

function explainSingleOperation(
  compiled: CompiledHistory,
  partition: Partition,
  opId: number,
): string {
  const { table, operations } = compiled;
  const operation = operations[table.historyIndex[opId] ?? -1];
  const isRead = operation?.op.kind === "get" && operation.outcome === "ok";
  if (!isRead) return "no state of its keys gives this result";
  const failedWriter = findFailedWriter(compiled, operation);
  if (failedWriter !== null) {
    return `only ${failedWriter.client} wrote that value, and was told that it had no effect`;
  }
  if (!wasReadValueEverWritten(compiled, partition, opId)) return "no operation wrote that value";
  return "it ended before that value could have been written, or its revision is impossible";
}

function wasReadValueEverWritten(
  { table }: CompiledHistory,
  partition: Partition,
  opId: number,
): boolean {
  const value = table.accessValue[table.firstAccess[opId] ?? 0] ?? ABSENT;
  const end = table.firstAccess[partition.endOpId] ?? 0;
  for (let access = table.firstAccess[partition.firstOpId] ?? 0; access < end; access++) {
    if (table.accessKind[access] === ACCESS_WRITE && table.accessValue[access] === value) {
      return true;
    }
  }
  return false;
}
