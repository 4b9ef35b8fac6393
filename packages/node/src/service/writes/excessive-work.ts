/*
 * Refuses transactions that have too many operations, or would take too long to execute. Each
 * leader decides from its own settings and its own cost estimate, so another leader might accept
 * the same transaction.
 */
import { isDeepStrictEqual } from "node:util";
import type { ClientReply, Transaction, TxnRequest } from "@quorate/wire";
import { BODY_VALUES_MAX, LIMITS } from "@quorate/wire";
import { transactionLength, countEncodedValues } from "../../kv/transaction/transaction-size.ts";
import type { Refusal } from "../refusal.ts";

function nestedTransaction(levels: number): Transaction {
  const success = levels === 0 ? [] : [{ kind: "txn", ...nestedTransaction(levels - 1) } as const];
  return { compare: [], success, failure: [] };
}

/**
 * A transaction that is nested too deeply. The store always refuses it with `tooManyOperations`,
 * regardless of the data format version and the sender.
 */
const TOO_DEEP_TRANSACTION = nestedTransaction(LIMITS.transactionDepth.value + 1);

export function excessiveWorkRefusal(estimatedCost: number): Refusal {
  const message =
    `the transaction could take too long: its work is estimated at ${estimatedCost} units, and the limit is ` +
    `${LIMITS.transactionWork.value}. Split it, or read past revisions and sort by value outside a transaction`;
  return { code: "tooLarge", message };
}

/**
 * Checks a transaction's operation count against the leader's `max-txn-ops` setting. Returns null
 * if the transaction may be proposed.
 */
export function checkTransactionLength(
  transaction: Transaction,
  maxTxnOps: number,
): Refusal | null {
  const defaultMax = LIMITS.transactionOperations.value;
  const isTooLong = transactionLength(transaction) > maxTxnOps;
  // While the default operation limit applies, also limit how many values the encoded transaction
  // contains, as the manual's limits say.
  if (!isTooLong && (maxTxnOps > defaultMax || countEncodedValues(transaction) < BODY_VALUES_MAX)) {
    return null;
  }
  const problem = isTooLong
    ? `a transaction can have at most ${maxTxnOps} conditions, and as many operations in a branch`
    : "the transaction has too many nested operations";
  const remedy = describeHowToRaiseLimit(transactionLength(transaction));
  return { code: "tooManyOperations", message: `${problem}: split it; ${remedy}` };
}

function describeHowToRaiseLimit(length: number): string {
  const highestSetting = LIMITS.longTransactionOperations.value;
  if (length > highestSetting) return `no setting allows more than ${highestSetting}`;
  return `or raise the setting max-txn-ops, up to ${highestSetting}, on every member (for a local cluster: quorate up --max-txn-ops)`;
}

/**
 * Builds a placeholder: a transaction that always fails, which the leader proposes in place of a
 * refused transaction.
 *
 * The leader cannot simply reply with the refusal. For a client with a session, a refusal
 * guarantees that the write will never be applied. But the client may have sent the write more than
 * once. Another copy may already be in the log, or may still reach a leader that accepts it.
 *
 * The placeholder keeps the write's session and serial number, so the store deduplicates it like
 * any other copy. If the placeholder is applied first, all copies get its failure as their result.
 * Otherwise, the placeholder's reply shows that the write was already applied.
 */
export function placeholderFor(request: TxnRequest): TxnRequest {
  return { ...request, transaction: TOO_DEEP_TRANSACTION };
}

/**
 * Whether the request looks like a result of {@link placeholderFor}. A placeholder is invalid on
 * purpose, and must still be appended to the log.
 */
export function isPlaceholder({ session, transaction }: TxnRequest): boolean {
  const isNested = transaction.success.length === 1 && transaction.success[0]?.kind === "txn";
  return isNested && session !== null && isDeepStrictEqual(transaction, TOO_DEEP_TRANSACTION);
}

/**
 * Given the `reply` that a placeholder got, returns the error to send to the client. If the
 * placeholder failed as intended, that error is the original `refusal`. If another copy of the
 * write was applied first, the error says so. Null if `reply` can be passed on unchanged.
 */
export function placeholderRefusal(reply: ClientReply, refusal: Refusal): Refusal | null {
  if (reply.type === "ErrorReply") return reply.code === "tooManyOperations" ? refusal : null;
  if (reply.type !== "TxnReply") return null;
  const message = `the request took effect at revision ${reply.revision}, but this leader does not rebuild its reply: ${refusal.message}`;
  return { code: "tooLarge", outcome: "unknown", message };
}
