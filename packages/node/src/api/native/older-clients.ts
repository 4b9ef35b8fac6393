/*
 * These error codes and event kinds are never sent to a client without the capability `access`,
 * because a client rejects enum values that it does not know.
 */
import type { ErrorReply, NodeEventKind, RequestErrorCode, StreamMessage } from "@quorate/wire";

const ACCESS_CODES: ReadonlySet<RequestErrorCode> = new Set([
  "unauthenticated",
  "permissionDenied",
]);

const AUDIT_KINDS: ReadonlySet<NodeEventKind> = new Set([
  "accessChanged",
  "accessDenied",
  "adminRequest",
  "login",
  "loginFailed",
]);

/**
 * Replaces an access error code with `invalid`, which no released client retries. The other newer
 * codes need no mapping, because they answer only user management requests.
 */
export function withOlderCode(reply: ErrorReply): ErrorReply {
  return ACCESS_CODES.has(reply.code) ? { ...reply, code: "invalid" } : reply;
}

/** Null if nothing is left to send. */
export function withoutAuditEvents(message: StreamMessage): StreamMessage | null {
  if (message.type !== "StreamEvents") return message;
  const events = message.events.filter(({ kind }) => !AUDIT_KINDS.has(kind));
  return events.length === 0 ? null : { ...message, events };
}
