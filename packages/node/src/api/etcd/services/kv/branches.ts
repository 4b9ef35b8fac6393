/*
 * A transaction whose chosen branch only reads can be answered without a Raft log entry. This file
 * evaluates a transaction's conditions (`compare`) to find out which branch it takes.
 */
import type { KeyRange, RangeSelection, Transaction } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { UNCHARGED_FULL_SCANS } from "../../../../kv/transaction/transaction-limits.ts";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Steps } from "../../../../ports/work.ts";
import { writesIn } from "../../../../kv/transaction/transaction-size.ts";

/**
 * The branch that a transaction takes. `steps` has one item per operation. For a nested
 * transaction, the item is the branch that it takes. For a range read, the item is an index into
 * the `ranges` array that {@link chooseBranch} fills.
 */
export interface Branch {
  readonly succeeded: boolean;
  readonly steps: readonly (Branch | number)[];
}

/**
 * A transaction that goes through the Raft log may scan the whole store `UNCHARGED_FULL_SCANS`
 * times, plus a margin of `LIMITS.rescannedKeys` keys. This constant is the corresponding margin
 * for {@link chooseBranch}. It is larger, because that function's measure of scanning
 * (`view.effort`) also counts deleted keys and seeks. With an equal margin, the function could give
 * up on a transaction that would be accepted through the log.
 */
const SCAN_WORK_MARGIN = 4 * LIMITS.rescannedKeys.value;

/**
 * Evaluates the conditions, and appends the chosen branch's range reads to `ranges`. Returns null
 * if that branch writes, or if the conditions scan more than `maxScanWork`.
 *
 * A read-only transaction has no scan limit. Any other transaction has a very high limit: one that
 * exceeds it would also be rejected if it went through the Raft log.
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

/** Whether the transaction's conditions can choose a branch that does not write. */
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
