import type { CompiledHistory } from "../model/compiled-history.ts";
import { describeOperation } from "../report/describe-operation.ts";
import { NO_REVISION } from "../model/operation-table.ts";
import type { Tier, Violation, ViolationProblem } from "../format/verdict.ts";
import { createViolation } from "./violations.ts";
import type { PositionOf } from "./witness.ts";
import { logPosition, orderByPosition } from "./witness.ts";

/**
 * Checks log positions against real time, across all keys. If operation A ended before B began, A
 * must not come after B in the log. Returns the first violation, or null.
 */
export function checkPositionOrder(compiled: CompiledHistory): Violation | null {
  const opIds: number[] = [];
  const { table } = compiled;
  for (let opId = 0; opId < table.operationCount; opId++) {
    if ((table.logPosition[opId] ?? -1) !== -1) opIds.push(opId);
  }
  return checkRealTimeOrder(compiled, opIds, {
    positionOf: logPosition(table),
    problem: "positionAgainstTime",
    tier: "witness",
    positionLabel: "log position",
  });
}

/**
 * Checks the revisions of writes against real time. If write A ended before write B began, A must
 * not have a higher revision than B. Returns the first violation, or null.
 */
export function checkRevisionOrder(compiled: CompiledHistory): Violation | null {
  const opIds: number[] = [];
  const { table } = compiled;
  for (let opId = 0; opId < table.operationCount; opId++) {
    const isWrite = table.readOnly[opId] === 0 && table.required[opId] === 1;
    if (isWrite && table.revision[opId] !== NO_REVISION) opIds.push(opId);
  }
  return checkRealTimeOrder(compiled, opIds, {
    positionOf: (opId) => table.revision[opId] ?? NO_REVISION,
    problem: "revisionAgainstTime",
    tier: "witness",
    positionLabel: "revision",
  });
}

interface OrderCheck {
  readonly positionOf: PositionOf;
  readonly problem: ViolationProblem;
  /**
   * The checking method to name in a violation. Here it is always `witness`: the order that the
   * cluster reported serves as evidence (a witness) of linearizability. The checker verifies that
   * order instead of searching for a valid one.
   */
  readonly tier: Tier;
  readonly positionLabel: string;
}

function checkRealTimeOrder(
  compiled: CompiledHistory,
  opIds: readonly number[],
  { positionOf, problem, tier, positionLabel }: OrderCheck,
): Violation | null {
  const { table, operations } = compiled;
  let latestCalledOpId = -1;
  let latestCallTime = -Infinity;
  for (const opId of orderByPosition(table, sortByCallTime(compiled, opIds), positionOf)) {
    if ((table.endTime[opId] ?? Infinity) < latestCallTime) {
      const describe = (one: number): string => {
        const operation = operations[table.historyIndex[one] ?? -1];
        if (operation === undefined) return "";
        return `${operation.client}'s "${describeOperation(operation)}"`;
      };
      const explanation =
        `${describe(opId)} ended at ${table.endTime[opId]}, before ${describe(latestCalledOpId)} began at` +
        ` ${table.callTime[latestCalledOpId]}, yet its ${positionLabel} is ${positionOrRevision(compiled, opId, positionLabel)}, which comes after` +
        ` ${positionOrRevision(compiled, latestCalledOpId, positionLabel)}.`;
      return createViolation(compiled, {
        tier,
        problem,
        opIds: [opId, latestCalledOpId],
        culprit: opId,
        explanation,
      });
    }
    if ((table.callTime[opId] ?? 0) > latestCallTime) {
      latestCallTime = table.callTime[opId] ?? 0;
      latestCalledOpId = opId;
    }
  }
  return null;
}

/**
 * Sorts operations by call time. When they are next sorted by position, the call time then breaks
 * ties.
 */
function sortByCallTime({ table }: CompiledHistory, opIds: readonly number[]): readonly number[] {
  const isSorted = opIds.every(
    (opId, at) =>
      at === 0 || (table.callTime[opIds[at - 1] ?? 0] ?? 0) <= (table.callTime[opId] ?? 0),
  );
  return isSorted
    ? opIds
    : opIds.toSorted((a, b) => (table.callTime[a] ?? 0) - (table.callTime[b] ?? 0));
}

function positionOrRevision(
  { table, operations }: CompiledHistory,
  opId: number,
  positionLabel: string,
): number {
  if (positionLabel === "log position") return table.logPosition[opId] ?? 0;
  const operation = operations[table.historyIndex[opId] ?? -1];
  const result = operation?.outcome === "ok" ? operation.result : {};
  return "revision" in result ? (result.revision ?? 0) : 0;
}
