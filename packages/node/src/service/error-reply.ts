import type { ErrorReply, RequestId } from "@quorate/wire";
import { LOST_FILES_REMEDY } from "@quorate/wire";
import type { ServiceDependencies } from "./member-parts.ts";
import { describeRefusal, type Refusal } from "./refusal.ts";

/** Builds the reply to a failed request, and counts the failure. */
export function errorReply(
  node: ServiceDependencies,
  requestId: RequestId,
  refusal: Refusal,
): ErrorReply {
  const { telemetry, transport, roster } = node;
  const { code, outcome = "notApplied", leaderId = null, message, compactRevision } = refusal;
  telemetry.noteFailure();
  return {
    type: "ErrorReply",
    requestId,
    code,
    outcome,
    message: describeLostFiles(node, code) ?? message ?? describeRefusal(code, leaderId),
    leaderId,
    // Prefer the address at which the peer was reached: the configured one may be out of date.
    leaderAddress:
      leaderId === null
        ? null
        : (transport.contact(leaderId).address ?? roster.addressOf(leaderId)),
    compactRevision: compactRevision ?? null,
    reason: refusal.reason ?? null,
    ...(typeof refusal.user === "string" ? { user: refusal.user } : {}),
  };
}

/**
 * The message for a `noLeader` error from a node that has lost its data files, and therefore
 * follows no leader. Clients try another node, or report this message.
 */
function describeLostFiles(
  { identity, disk }: ServiceDependencies,
  code: Refusal["code"],
): string | null {
  if (code !== "noLeader" || disk.lostFileDescription === null) return null;
  return `${identity.nodeId} has lost its files: ${disk.lostFileDescription}; ${LOST_FILES_REMEDY}`;
}
