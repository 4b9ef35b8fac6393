import { isDeepStrictEqual } from "node:util";
import type { ClientReply, TxnRequest } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import type { Refusal } from "../refusal.ts";

const NOTHING = { kind: "txn", compare: [], success: [], failure: [] } as const;

/** The store refuses this, whatever it contains and whoever sends it. */
const TOO_MANY_OPERATIONS: TxnRequest["transaction"] = {
  compare: [],
  success: Array.from({ length: LIMITS.transactionOperations.value + 1 }, () => NOTHING),
  failure: [],
};

export function excessiveWork(work: number): Refusal {
  const message =
    `the transaction could take too long: its work is estimated at ${work} units, and the limit is ` +
    `${LIMITS.transactionWork.value}. Split it, or read past revisions and sort by value outside a transaction`;
  return { code: "tooLarge", message };
}

/**
 * Clients take `tooLarge` to hold for every copy of a write in a session. But another copy may be in
 * the log already, or arrive when the estimate is lower. So the leader proposes this in its place: the
 * session then records a refusal for the serial, or reveals that the write was applied.
 */
export function placeholderFor(request: TxnRequest): TxnRequest {
  return { ...request, transaction: TOO_MANY_OPERATIONS };
}

/** Whether it has the form of a placeholder, which must reach the log although it is invalid. */
export function isPlaceholder({ session, transaction }: TxnRequest): boolean {
  const isOfLength = transaction.success.length === TOO_MANY_OPERATIONS.success.length;
  return isOfLength && session !== null && isDeepStrictEqual(transaction, TOO_MANY_OPERATIONS);
}

/** What the reply to a placeholder means for the transaction. Null if it holds as it is. */
export function refusalAfter(reply: ClientReply, work: number): Refusal | null {
  if (reply.type === "ErrorReply") {
    return reply.code === "tooManyOperations" ? excessiveWork(work) : null;
  }
  if (reply.type !== "TxnReply") return null;
  const message = `the request took effect at revision ${reply.revision}, but rebuilding its reply would take too long`;
  return { code: "tooLarge", outcome: "unknown", message };
}
