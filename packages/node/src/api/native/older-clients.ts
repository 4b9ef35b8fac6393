/*
 * Older clients, which do not announce the capability `access`, do not know these error codes and
 * event kinds. A client rejects unknown enum values, so these are never sent to an older client.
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
 * Adapts an error for an older client: a code in `ACCESS_CODES` becomes `invalid`, which no
 * released client retries. The other codes that such a client does not know need no mapping. They
 * answer only user management requests, which it never sends.
 */
export function withLegacyErrorCode(reply: ErrorReply): ErrorReply {
  return ACCESS_CODES.has(reply.code) ? { ...reply, code: "invalid" } : reply;
}

/** Null if nothing is left to send. */
export function withoutAuditEvents(message: StreamMessage): StreamMessage | null {
  if (message.type !== "StreamEvents") return message;
  const events = message.events.filter(({ kind }) => !AUDIT_KINDS.has(kind));
  return events.length === 0 ? null : { ...message, events };
}
