/* Evaluates the compares of a transaction that is served as a read. */
import type { KeyRange, RangeSelection, Transaction } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { UNCHARGED_FULL_SCANS } from "../../../../kv/transaction/transaction-limits.ts";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Steps } from "../../../../ports/work.ts";
import { writesIn } from "../../../../kv/transaction/transaction-size.ts";

/**
 * The branch that a transaction takes, with one step per operation. A step is either a nested
 * transaction's branch, or an index into the `ranges` that {@link chooseBranch} collects.
 */
export interface Branch {
  readonly succeeded: boolean;
  readonly steps: readonly (Branch | number)[];
}

/**
 * How much work compares may do, on top of scanning the whole store `UNCHARGED_FULL_SCANS` times. A
 * transaction that is applied through the log gets a margin of `LIMITS.rescannedKeys`. The margin
 * here is larger, because the work counter used here (`view.effort`) also counts deleted keys and
 * seeks. An equal margin could stop a transaction that the write path would accept.
 */
const SCAN_WORK_MARGIN = 4 * LIMITS.rescannedKeys.value;

/**
 * Evaluates the compares, and appends the chosen branch's ranges to `ranges`. Returns null if that
 * branch writes, or if the compares scan more than `maxScanWork`.
 * A read-only transaction has no scan limit. For any other, the limit is so high that the write
 * path would also reject a transaction that exceeds it.
 */
export function* chooseBranch(
  view: RangeView,
  transaction: Transaction,
  ranges: RangeSelection[],
  maxScanWork: number = onlyReads(transaction)
    ? Infinity
    : UNCHARGED_FULL_SCANS * view.keyCount + SCAN_WORK_MARGIN,
): Steps<Branch | null> {
  let succeeded = true;
  for (const compare of transaction.compare) {
    if (view.effort.total > maxScanWork) return null;
    succeeded = yield* view.holds(compare);
    if (!succeeded) break;
  }
  const steps: (Branch | number)[] = [];
  for (const step of succeeded ? transaction.success : transaction.failure) {
    if (step.kind === "range") {
      steps.push(ranges.push(step) - 1);
      continue;
    }
    const nested =
      step.kind === "txn" ? yield* chooseBranch(view, step, ranges, maxScanWork) : null;
    if (nested === null) return null;
    steps.push(nested);
  }
  return { succeeded, steps };
}

/** Whether no branch writes, at any depth. */
export function onlyReads(transaction: Transaction): boolean {
  const { puts, deletes } = writesIn(transaction);
  return puts + deletes === 0;
}

/** Whether the transaction's compares can choose a branch that does not write. */
export function hasReadOnlyBranch({ compare, success, failure }: Transaction): boolean {
  return (compare.length === 0 ? [success] : [success, failure]).some((branch) =>
    branch.every(
      (step) => step.kind === "range" || (step.kind === "txn" && hasReadOnlyBranch(step)),
    ),
  );
}

/** Any one range that the transaction compares or reads, or null if there is none. */
export function findReadRange({ compare, success, failure }: Transaction): KeyRange | null {
  if (compare[0] !== undefined) return compare[0];
  for (const step of [...success, ...failure]) {
    const range = step.kind === "txn" ? findReadRange(step) : step.kind === "range" ? step : null;
    if (range !== null) return range;
  }
  return null;
}
