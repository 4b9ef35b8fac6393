import {
  asAddress,
  asIdentifierOrNull,
  asInteger,
  asIntegerOrNull,
  asText,
  asWord,
  cutText,
  TEXT_MAX_UNITS,
} from "../codec/checks.ts";
import type { Codec } from "../codec/codec.ts";
import { fieldOr, withoutDefaults } from "../codec/codec.ts";
import {
  ERROR_REASONS,
  type ErrorReason,
  REQUEST_ERROR_CODES,
  type RequestErrorCode,
} from "../error-codes.ts";
import type { NodeId, RequestId } from "../ids.ts";
import { olderErrorFields } from "../older-texts.ts";

/** Whether a failed request may have taken effect. Only `notApplied` is always safe to retry. */
export type Outcome = "notApplied" | "unknown";

/** The requestId of an ErrorReply that explains why the node is closing the connection. */
export const CONNECTION_REQUEST_ID = 0;

/** The reply to any request that failed. */
export interface ErrorReply {
  readonly type: "ErrorReply";
  readonly requestId: RequestId;
  readonly code: RequestErrorCode;
  readonly outcome: Outcome;
  readonly message: string;
  readonly leaderId: NodeId | null;
  /** The leader's `host:port`, if known. */
  readonly leaderAddress: string | null;
  /** For `compacted`, the oldest revision that can be read. */
  readonly compactRevision?: number | null;
  /** Null or absent if the code says it all. */
  readonly reason?: ErrorReason | null;
  /** For `permissionDenied`, the user who lacks the permission. */
  readonly user?: string;
}

const OUTCOMES: readonly Outcome[] = ["notApplied", "unknown"];

/**
 * Fields: requestId, code, outcome, message, leaderId|nil, leaderAddress|nil, compactRevision|nil (may
 * be missing: nil), reason|nil (missing from older nodes), user (may be missing).
 */
export const errorReplyCodec: Codec<ErrorReply> = {
  code: 0x3f,
  toFields: (m, code) => {
    const fields = [code, m.requestId, m.code, m.outcome, cutText(m.message)];
    const common = [...fields, m.leaderId, m.leaderAddress, m.compactRevision ?? null];
    // A nil reason is sent, because it tells the receiver not to look for one in the text.
    const hasDetails = m.reason !== undefined || m.user !== undefined;
    return withoutDefaults(hasDetails ? [...common, m.reason ?? null, m.user ?? null] : common, [
      null,
    ]);
  },
  fromFields: (fields) => ({
    type: "ErrorReply",
    requestId: asInteger(fields[1], "ErrorReply.requestId"),
    code: asWord(fields[2], "ErrorReply.code", REQUEST_ERROR_CODES),
    outcome: asWord(fields[3], "ErrorReply.outcome", OUTCOMES),
    message: asText(fields[4], "ErrorReply.message", TEXT_MAX_UNITS),
    leaderId: asIdentifierOrNull(fields[5], "ErrorReply.leaderId"),
    leaderAddress: fields[6] === null ? null : asAddress(fields[6], "ErrorReply.leaderAddress"),
    compactRevision: asIntegerOrNull(fieldOr(fields, 7, null), "ErrorReply.compactRevision"),
    ...detailsOf(fields),
  }),
};

function detailsOf(fields: readonly unknown[]): Pick<ErrorReply, "reason" | "user"> {
  if (fields.length <= 8) return olderErrorFields(String(fields[2]), String(fields[4]));
  // An unknown reason counts as none, so that a new one needs no capability.
  const word = asIdentifierOrNull(fields[8], "ErrorReply.reason");
  const reason = ERROR_REASONS.find((known) => known === word) ?? null;
  const user = fieldOr(fields, 9, null);
  if (user === null) return { reason };
  return { reason, user: asText(user, "ErrorReply.user", TEXT_MAX_UNITS) };
}
