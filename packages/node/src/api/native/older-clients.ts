/*
 * A client need not announce the capability `access`. It may then reject these error codes and event
 * kinds as unknown, so it never gets them.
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
 * Adapts an error for such a client: a code in `ACCESS_CODES` becomes `invalid`, which is not
 * retried. The other codes that such a client does not know need no mapping. They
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
