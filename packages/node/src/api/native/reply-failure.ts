import type { ClientReply, OperationAnswer, TransactionAnswer, TxnReply } from "@quorate/wire";
import { BODY_VALUES_MAX, EncodeError } from "@quorate/wire";
import { RECORD_VALUES, STEP_VALUES } from "../../kv/transaction/transaction-limits.ts";
import type { Refusal } from "../../service/refusal.ts";

/*
 * Errors that replace a reply that cannot be sent. Every released client treats `tooLarge` and
 * `invalid` as final, and does not retry the request on other nodes.
 */

/**
 * Building or encoding the reply threw `error`. `reply` is null if a read failed before it had one.
 */
export function refuseFailedReply(error: unknown, reply: ClientReply | null): Refusal {
  const reason = error instanceof Error ? error.message : String(error);
  return error instanceof EncodeError && error.code === "tooLarge"
    ? withEffect(reply, "tooLarge", `the reply does not fit into a message: ${reason}`)
    : withEffect(reply, "invalid", `the node failed to build the reply: ${reason}`);
}

/** The reply would overflow the connection. A retry in the same session gets the original reply. */
export function refuseOverflowingReply(reply: ClientReply): Refusal {
  return withEffect(reply, "overloaded", "too many large replies are unread on this connection");
}

/** The values of a TxnReply apart from its steps. */
const ENVELOPE_VALUES = 7;

/** Returns null if a client without the capability `large-revisions` can decode `reply`. */
export function refuseLongReply(reply: TxnReply): Refusal | null {
  if (ENVELOPE_VALUES + valuesIn(reply.answer) <= BODY_VALUES_MAX) return null;
  return withEffect(reply, "tooLarge", "its reply is too long for this client: upgrade the client");
}

function valuesIn({ responses }: TransactionAnswer): number {
  return responses.reduce<number>((sum, step) => sum + valuesInStep(step), STEP_VALUES.txn);
}

function valuesInStep(step: OperationAnswer): number {
  if (step.kind === "txn") return valuesIn(step);
  // The record takes the place of a nil.
  if (step.kind === "put") return STEP_VALUES.put + (step.prevKv === null ? 0 : RECORD_VALUES - 1);
  const records = step.kind === "range" ? step.kvs : step.prevKvs;
  return STEP_VALUES[step.kind] + RECORD_VALUES * records.length;
}

/** Replies to requests that change nothing. Any other reply may follow a change. */
const READ_REPLIES: ReadonlySet<ClientReply["type"]> = new Set([
  "GetReply",
  "RangeReply",
  "HistoryReply",
  "RevisionAtReply",
  "StatusReply",
  "LeaseTimeToLiveReply",
  "LeasesReply",
  "ReadLogReply",
  "ReadTraceReply",
  "MeasureReply",
  "OpenBackupReply",
  "ReadBackupReply",
  "AccessReply",
]);

/**
 * The protocol has no outcome "applied", so only the message can report that a write took effect.
 */
function withEffect(reply: ClientReply | null, code: Refusal["code"], message: string): Refusal {
  if (reply === null || READ_REPLIES.has(reply.type)) return { code, message };
  if (reply.type === "ErrorReply") return { code, outcome: reply.outcome, message };
  return { code, outcome: "unknown", message: `the request was executed, but ${message}` };
}
