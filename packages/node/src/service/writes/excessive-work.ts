/*
 * Refusals of transactions that are too long or too expensive. Each leader decides this from its
 * own settings and its own estimate of the work, so another leader might accept the same
 * transaction.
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

export function excessiveWorkRefusal(work: number): Refusal {
  const message =
    `the transaction could take too long: its work is estimated at ${work} units, and the limit is ` +
    `${LIMITS.transactionWork.value}. Split it, or read past revisions and sort by value outside a transaction`;
  return { code: "tooLarge", message };
}

/**
 * Checks a transaction against the leader's `max-txn-ops` setting, and returns null if it may be
 * proposed. The setting takes effect only once every member supports long transactions. Until then,
 * the default limit applies.
 */
export function checkTransactionLength(
  transaction: Transaction,
  maxTxnOps: number,
  supportsLongTransactions: boolean,
): Refusal | null {
  const defaultMax = LIMITS.transactionOperations.value;
  const max = supportsLongTransactions ? maxTxnOps : defaultMax;
  const isTooLong = transactionLength(transaction) > max;
  // While the default operation limit applies, also limit how many values the encoded transaction
  // contains. A member on an older release cannot decode an entry with too many values, and would
  // skip it.
  if (!isTooLong && (max > defaultMax || countEncodedValues(transaction) < BODY_VALUES_MAX)) {
    return null;
  }
  const problem = isTooLong
    ? `a transaction can have at most ${max} conditions, and as many operations in a branch`
    : "the transaction has too many nested operations";
  const remedy = describeHowToRaiseLimit(
    transactionLength(transaction),
    maxTxnOps,
    supportsLongTransactions,
  );
  return { code: "tooManyOperations", message: `${problem}: split it; ${remedy}` };
}

function describeHowToRaiseLimit(
  length: number,
  maxTxnOps: number,
  supportsLongTransactions: boolean,
): string {
  const highestSetting = LIMITS.longTransactionOperations.value;
  if (length > highestSetting) return `no setting allows more than ${highestSetting}`;
  const raiseHint = `or raise the setting max-txn-ops, up to ${highestSetting}, on every member (for a local cluster: quorate up --max-txn-ops)`;
  if (supportsLongTransactions) return raiseHint;
  const upgradeHint =
    "max-txn-ops takes effect once every member is upgraded and has been up, and a held upgrade is finished (quorate finish-upgrade)";
  return maxTxnOps > LIMITS.transactionOperations.value
    ? upgradeHint
    : `${raiseHint}. ${upgradeHint}`;
}

/**
 * Builds a placeholder: a transaction that always fails, which the leader proposes in place of a
 * refused transaction.
 * The leader cannot simply reply with the refusal. To a client with a session, a refusal means that
 * no attempt of that write will ever be applied. But another attempt may be in the log already, or
 * may yet reach a leader that accepts it.
 * The placeholder has the write's serial number, so the session treats it as one more attempt. If
 * the placeholder is applied first, its failure becomes the result of all attempts. Otherwise its
 * reply shows that the write was already applied.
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
 * Maps the reply to a placeholder to the refusal of the original transaction. Null if the reply can
 * be passed on unchanged.
 */
export function placeholderRefusal(reply: ClientReply, refusal: Refusal): Refusal | null {
  if (reply.type === "ErrorReply") return reply.code === "tooManyOperations" ? refusal : null;
  if (reply.type !== "TxnReply") return null;
  const message = `the request took effect at revision ${reply.revision}, but this leader does not rebuild its reply: ${refusal.message}`;
  return { code: "tooLarge", outcome: "unknown", message };
}
