import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { describeBytes, describeOperation } from "../report/describe-operation.ts";
import type { Operation } from "../format/operation.ts";
import type { Window } from "../search/smallest-window.ts";
import {
  ABSENT,
  ANYTHING,
  aboveRevision,
  TERM_EFFECT,
  TERM_GUARD,
  TERM_UNLESS,
} from "../model/terms.ts";
import type { Tier, Violation, ViolationProblem } from "../format/verdict.ts";
import { findFailedWriter } from "./void-history.ts";

/** Builds a violation from the operations involved, given as rows of the operation table. */
export function createViolation(
  compiled: CompiledHistory,
  details: {
    readonly tier: Tier;
    readonly problem: ViolationProblem;
    readonly rows: readonly number[];
    readonly culprit: number | null;
    readonly explanation: string;
  },
): Violation {
  const { tier, problem, rows, culprit, explanation } = details;
  const { table, operations, counts } = compiled;
  const operationOf = (row: number): Operation[] => {
    const operation = operations[table.source[row] ?? -1];
    return operation === undefined ? [] : [operation];
  };
  const cells = new Set(rows.flatMap((row) => cellsOf(compiled, row)));
  const keys = [...cells].sort((a, b) => a - b).map((cell) => compiled.keys[cell] ?? "");
  return {
    kind: "violation",
    tier,
    problem,
    keys,
    window: rows.flatMap(operationOf),
    writers: findWriters(compiled, rows).flatMap(operationOf),
    culprit: culprit === null ? null : (operationOf(culprit)[0] ?? null),
    explanation,
    counts,
  };
}

/** Builds the violation for a window: a small set of operations that has no valid order. */
export function windowViolation(
  compiled: CompiledHistory,
  partition: Partition,
  window: Window,
  tier: Tier,
): Violation {
  const { rows, culprit } = window;
  return createViolation(compiled, {
    tier,
    problem: "notLinearizable",
    rows,
    culprit,
    explanation: explainWindow(compiled, partition, window),
  });
}

/** The keys that a row reads or writes, as cells (indexes into the history's key list). */
function cellsOf({ table }: CompiledHistory, row: number): number[] {
  const kinds = [TERM_GUARD, TERM_UNLESS, TERM_EFFECT];
  return kinds.flatMap((kind) => table.termsOf(row, kind)).map((term) => table.termCell[term] ?? 0);
}

/**
 * The rows that are not in `rows` but wrote a value that one of `rows` observed, sorted by call
 * time.
 */
function findWriters(compiled: CompiledHistory, rows: readonly number[]): number[] {
  const { table, partitions } = compiled;
  const valueOf = (term: number): number => table.termValue[term] ?? ABSENT;
  const guards = rows.flatMap((row) => table.termsOf(row, TERM_GUARD));
  const observedValues = new Set(guards.map(valueOf).filter((value) => value >= 0));
  const givenRows = new Set(rows);
  const first = rows[0] ?? 0;
  const partition = partitions.find(({ firstRow, endRow }) => first >= firstRow && first < endRow);
  const writerRows: number[] = [];
  for (let row = partition?.firstRow ?? 0; row < (partition?.endRow ?? 0); row++) {
    if (givenRows.has(row) || table.readOnly[row] === 1) continue;
    if (table.termsOf(row, TERM_EFFECT).some((term) => observedValues.has(valueOf(term)))) {
      writerRows.push(row);
    }
  }
  return writerRows;
}

function describeRow({ operations, table }: CompiledHistory, row: number): string {
  const operation = operations[table.source[row] ?? -1];
  return operation === undefined ? "" : describeOperation(operation);
}

function explainWindow(compiled: CompiledHistory, partition: Partition, window: Window): string {
  const { operations, table } = compiled;
  const { culprit, rows, best } = window;
  const operation = operations[table.source[culprit] ?? -1];
  const clientName = operation?.client ?? "";
  const culpritText = describeRow(compiled, culprit);
  if (rows.length === 1) {
    return `${clientName}'s ${culpritText} is impossible on its own: ${explainSingleOperation(compiled, partition, culprit)}.`;
  }
  const inWindow = best.filter((row) => rows.includes(row));
  const order = inWindow.map((row) => describeRow(compiled, row));
  const orderText =
    order.length === 0
      ? "None of them can come first"
      : `The longest valid order is: ${order.join("; ")}`;
  const finalState = describeFinalState(compiled, partition, window);
  return [
    `No order of these ${rows.length} operations respects real time and explains every result.`,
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
  const { firstCell, endCell } = partition;
  const values = window.startsAnywhere
    ? new Int32Array(endCell - firstCell).fill(ANYTHING)
    : compiled.initialValues.slice(firstCell, endCell);
  const revisions = window.startsAnywhere
    ? new Int32Array(endCell - firstCell).fill(aboveRevision(0))
    : compiled.initialRevisions.slice(firstCell, endCell);
  for (const row of window.best) if (!table.apply(row, values, revisions, firstCell)) return "";
  const cells = [...new Set(cellsOf(compiled, window.culprit))].slice(0, 3);
  const descriptions = cells.flatMap((cell) => {
    const value = values[cell - firstCell] ?? ANYTHING;
    if (value === ANYTHING) return [];
    return `${describeBytes(keys[cell] ?? "")} holds ${describeValue(compiled, partition, value)}`;
  });
  return descriptions.join(", ");
}

/** Describes a value, using an operation that wrote it. */
function describeValue(
  { table, operations }: CompiledHistory,
  { firstRow, endRow }: Partition,
  value: number,
): string {
  if (value === ABSENT) return "nothing";
  for (let row = firstRow; row < endRow; row++) {
    const effects = table.termsOf(row, TERM_EFFECT);
    const operation = operations[table.source[row] ?? -1];
    if (operation === undefined || !effects.some((term) => table.termValue[term] === value)) {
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
  row: number,
): string {
  const { table, operations } = compiled;
  const operation = operations[table.source[row] ?? -1];
  const isRead = operation?.op.kind === "get" && operation.outcome === "ok";
  if (!isRead) return "no state of its keys gives this result";
  const failed = findFailedWriter(compiled, operation);
  if (failed !== null) {
    return `only ${failed.client} wrote that value, and was told that it had no effect`;
  }
  if (!isWritten(compiled, partition, row)) return "no operation wrote that value";
  return "it ended before that value could have been written, or its revision is impossible";
}

function isWritten({ table }: CompiledHistory, partition: Partition, row: number): boolean {
  const value = table.termValue[table.firstTerm[row] ?? 0] ?? ABSENT;
  const end = table.firstTerm[partition.endRow] ?? 0;
  for (let term = table.firstTerm[partition.firstRow] ?? 0; term < end; term++) {
    if (table.termKind[term] === TERM_EFFECT && table.termValue[term] === value) return true;
  }
  return false;
}
