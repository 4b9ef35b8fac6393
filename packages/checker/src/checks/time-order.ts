import type { CompiledHistory } from "../model/compiled-history.ts";
import { describeOperation } from "../report/describe-operation.ts";
import { NO_REVISION } from "../model/terms.ts";
import type { Tier, Violation, ViolationProblem } from "../format/verdict.ts";
import { createViolation } from "./violations.ts";
import type { PositionOf } from "./witness.ts";
import { logPosition, orderByPosition } from "./witness.ts";

/**
 * Checks log positions against real time, across all keys: an operation must not be positioned
 * after one that began only after it had ended. Returns null if none is.
 */
export function checkPositionOrder(compiled: CompiledHistory): Violation | null {
  const rows: number[] = [];
  const { table } = compiled;
  for (let row = 0; row < table.rows; row++) {
    if ((table.position[row] ?? -1) !== -1) rows.push(row);
  }
  return checkRealTimeOrder(compiled, rows, {
    positionOf: logPosition(table),
    problem: "positionAgainstTime",
    tier: "witness",
    noun: "log position",
  });
}

/**
 * Checks the revisions of writes against real time: a write must not have a higher revision than
 * one that began only after it had ended. Returns null if none has.
 */
export function checkRevisionOrder(compiled: CompiledHistory): Violation | null {
  const rows: number[] = [];
  const { table } = compiled;
  for (let row = 0; row < table.rows; row++) {
    const isWrite = table.readOnly[row] === 0 && table.required[row] === 1;
    if (isWrite && table.revision[row] !== NO_REVISION) rows.push(row);
  }
  return checkRealTimeOrder(compiled, rows, {
    positionOf: (row) => table.revision[row] ?? NO_REVISION,
    problem: "revisionAgainstTime",
    tier: "witness",
    noun: "revision",
  });
}

interface OrderCheck {
  readonly positionOf: PositionOf;
  readonly problem: ViolationProblem;
  readonly tier: Tier;
  readonly noun: string;
}

function checkRealTimeOrder(
  compiled: CompiledHistory,
  rows: readonly number[],
  { positionOf, problem, tier, noun }: OrderCheck,
): Violation | null {
  const { table, operations } = compiled;
  let latestCalledRow = -1;
  let latestCall = -Infinity;
  for (const row of orderByPosition(table, sortByCall(compiled, rows), positionOf)) {
    if ((table.end[row] ?? Infinity) < latestCall) {
      const describe = (one: number): string => {
        const operation = operations[table.source[one] ?? -1];
        if (operation === undefined) return "";
        return `${operation.client}'s "${describeOperation(operation)}"`;
      };
      const explanation =
        `${describe(row)} ended at ${table.end[row]}, before ${describe(latestCalledRow)} began at` +
        ` ${table.call[latestCalledRow]}, yet its ${noun} is ${positionOrRevision(compiled, row, noun)}, which comes after` +
        ` ${positionOrRevision(compiled, latestCalledRow, noun)}.`;
      return createViolation(compiled, {
        tier,
        problem,
        rows: [row, latestCalledRow],
        culprit: row,
        explanation,
      });
    }
    if ((table.call[row] ?? 0) > latestCall) {
      latestCall = table.call[row] ?? 0;
      latestCalledRow = row;
    }
  }
  return null;
}

/** Sorts the rows of all keys by call time, which later breaks ties between equal positions. */
function sortByCall({ table }: CompiledHistory, rows: readonly number[]): readonly number[] {
  const isSorted = rows.every(
    (row, at) => at === 0 || (table.call[rows[at - 1] ?? 0] ?? 0) <= (table.call[row] ?? 0),
  );
  return isSorted ? rows : rows.toSorted((a, b) => (table.call[a] ?? 0) - (table.call[b] ?? 0));
}

function positionOrRevision(
  { table, operations }: CompiledHistory,
  row: number,
  noun: string,
): number {
  if (noun === "log position") return table.position[row] ?? 0;
  const operation = operations[table.source[row] ?? -1];
  const result = operation?.outcome === "ok" ? operation.result : {};
  return "revision" in result ? (result.revision ?? 0) : 0;
}
