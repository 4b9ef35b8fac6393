import type { ClientReply } from "@quorate/wire";
import { EncodeError } from "@quorate/wire";
import type { Refusal } from "../../service/refusal.ts";

/*
 * What a client gets in place of a reply that cannot be sent. `tooLarge` and `invalid` are final for every
 * released client: it does not try the same request on the other nodes.
 */

/** Building or encoding the reply threw `error`. `reply` is null where a read failed before it had one. */
export function refuseFailedReply(error: unknown, reply: ClientReply | null): Refusal {
  const reason = error instanceof Error ? error.message : String(error);
  return error instanceof EncodeError && error.code === "tooLarge"
    ? withEffect(reply, "tooLarge", `the reply does not fit into a message: ${reason}`)
    : withEffect(reply, "invalid", `the node failed to build the reply: ${reason}`);
}

/** The reply would overflow the connection. A write in a session gets it when it is sent again. */
export function refuseCrowdedReply(reply: ClientReply): Refusal {
  return withEffect(reply, "overloaded", "too many large replies are unread on this connection");
}

/** Replies to requests that change nothing. Any other reply may stand for a change. */
const READ_REPLIES: ReadonlySet<ClientReply["type"]> = new Set([
  "GetReply",
  "RangeReply",
  "StatusReply",
  "LeaseTimeToLiveReply",
  "LeasesReply",
  "ReadLogReply",
  "ReadTraceReply",
  "MeasureReply",
]);

/** The protocol has no outcome "applied", so the message says that. */
function withEffect(reply: ClientReply | null, code: Refusal["code"], message: string): Refusal {
  if (reply === null || READ_REPLIES.has(reply.type)) return { code, message };
  if (reply.type === "ErrorReply") return { code, outcome: reply.outcome, message };
  return { code, outcome: "unknown", message: `the request was carried out, but ${message}` };
}
