import type { OperationAnswer, Outcome, TransactionAnswer, TxnReply } from "@quorate/wire";
import { BODY_VALUES_MAX, EncodeError } from "@quorate/wire";
import { RECORD_VALUES, STEP_VALUES } from "../../kv/transaction/transaction-limits.ts";
import type { Refusal } from "../../service/refusal.ts";

/*
 * The errors that a node sends when it cannot send a request's real reply. Where a retry would not
 * help, the error has the code `tooLarge` or `invalid`. Those codes are chosen because no released
 * client retries them on other nodes.
 */

/** Whether the request took effect: `notApplied`, `unknown`, or `executed` if it certainly did. */
export type Effect = Outcome | "executed";

/** The error to send if building or encoding the reply threw `error`. */
export function failedReplyRefusal(error: unknown, effect: Effect): Refusal {
  const reason = error instanceof Error ? error.message : String(error);
  return error instanceof EncodeError && error.code === "tooLarge"
    ? withEffect(effect, "tooLarge", `the reply does not fit into a message: ${reason}`)
    : withEffect(effect, "invalid", `the node failed to build the reply: ${reason}`);
}

/**
 * The error to send if the reply would overflow the connection's send queue. A retry in the same
 * session gets the original reply.
 */
export function overflowRefusal(effect: Effect): Refusal {
  return withEffect(effect, "overloaded", "too many large replies are unread on this connection");
}

/** The number of MessagePack values in a TxnReply, excluding the results of its operations. */
const ENVELOPE_VALUES = 7;

/**
 * Returns an error if `reply` has too many MessagePack values for a client that lacks the
 * capability `large-revisions`. Otherwise returns null.
 */
export function checkReplyLength(reply: TxnReply): Refusal | null {
  if (ENVELOPE_VALUES + valuesIn(reply.answer) <= BODY_VALUES_MAX) return null;
  return withEffect(
    "executed",
    "tooLarge",
    "its reply is too long for this client: upgrade the client",
  );
}

function valuesIn({ responses }: TransactionAnswer): number {
  return responses.reduce<number>((sum, step) => sum + valuesInStep(step), STEP_VALUES.txn);
}

function valuesInStep(step: OperationAnswer): number {
  if (step.kind === "txn") return valuesIn(step);
  // Subtract one, because the record replaces the nil value that `STEP_VALUES.put` counts.
  if (step.kind === "put") return STEP_VALUES.put + (step.prevKv === null ? 0 : RECORD_VALUES - 1);
  const records = step.kind === "range" ? step.kvs : step.prevKvs;
  return STEP_VALUES[step.kind] + RECORD_VALUES * records.length;
}

/**
 * Builds an error that reports `effect`. The protocol has no outcome "applied", so an executed
 * request gets the outcome `unknown`, and the error's text says that it was executed.
 */
function withEffect(effect: Effect, code: Refusal["code"], message: string): Refusal {
  if (effect !== "executed") return { code, outcome: effect, message };
  return { code, outcome: "unknown", message: `the request was executed, but ${message}` };
}
