/*
 * Nodes up to 0.3.0 report some facts only in human-readable text. These decoders derive the
 * structured fields from it, so that no other code has to parse text. The patterns match released
 * versions, and must not change.
 */
import * as t from "./codec/schema.ts";
import type { ErrorReason } from "./error-codes.ts";

const REASONS = [
  ["storageFull", /^the store has reached its limit /u, "storeQuota"],
  ["overloaded", /^the store already has the maximum of \d+ leases/u, "tooManyLeases"],
  ["tooLarge", /^(?:a lease|the leases of one request) can have at most /u, "leaseFull"],
  ["permissionDenied", /^user \S+ has no permission to use lease /u, "leaseDenied"],
  ["transferFailed", /^\S+ is (?:not a voter|already the leader)/u, "invalidTarget"],
] as const;

/** Parses the message of an older node's ErrorReply to infer the missing `reason` and `user`. */
export function inferErrorFields(
  code: string,
  message: string,
): { reason?: ErrorReason; user?: string } {
  const reason = REASONS.find(
    ([errorCode, pattern]) => errorCode === code && pattern.test(message),
  )?.[2];
  const user = /^user ([\w.@-]+) (?:has no|does not have) /u.exec(message)?.[1];
  return {
    ...(reason === undefined ? {} : { reason }),
    ...(user === undefined || code !== "permissionDenied" ? {} : { user }),
  };
}

/**
 * The codec for `needsOperator`, which says that a join is blocked until an operator acts. Older
 * nodes omit the flag. It is then true if the earlier field `textField` suggests a `quorate member`
 * command.
 */
export function needsOperatorField(textField: string): t.Optional<boolean> {
  return t.decodedBy(t.optional(t.boolean), (value, _, earlierFields) => {
    if (typeof value === "boolean") return value;
    return String(earlierFields[textField]).includes("quorate member ") ? true : undefined;
  });
}

/** The field `needsTls` of a HelloRefused, which an older node implies in its message. */
export const NEEDS_TLS = t.decodedBy(t.flag, (value, _, { message }) => {
  const isImplied = value === undefined && message === "this node accepts only TLS connections";
  return value === true || isImplied ? true : undefined;
});

/**
 * The field `refusalCode` of a peer's status. If an older node omits the field, the code is
 * inferred from the text in `refusal`.
 */
export const REFUSAL_CODE = t.decodedBy(
  t.optional(t.identifier, null),
  (value, name, { refusal }) => {
    if (value !== undefined && value !== null) return t.identifier.decode(value, name);
    return String(refusal).includes("quorate member replace") ? "wrongIncarnation" : undefined;
  },
);
