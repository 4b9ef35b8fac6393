/*
 * Nodes up to 0.3.0 state some facts only in a message. The decoders recover them here, so that no other
 * code has to read a message's text. These sentences are released, and cannot change.
 */
import type { ErrorReason } from "./error-codes.ts";

const REASONS = [
  ["storageFull", /^the store has reached its limit /u, "storeQuota"],
  ["overloaded", /^the store already has the maximum of \d+ leases/u, "tooManyLeases"],
  ["tooLarge", /^(?:a lease|the leases of one request) can have at most /u, "leaseFull"],
  ["permissionDenied", /^user \S+ has no permission to use lease /u, "leaseDenied"],
  ["transferFailed", /^\S+ is (?:not a voter|already the leader)/u, "invalidTarget"],
] as const;

/** The fields that an older node's ErrorReply lacks. */
export function olderErrorFields(
  code: string,
  message: string,
): { reason?: ErrorReason; user?: string } {
  const reason = REASONS.find(([own, text]) => own === code && text.test(message))?.[2];
  const user = /^user ([\w.@-]+) (?:has no|does not have) /u.exec(message)?.[1];
  return {
    ...(reason === undefined ? {} : { reason }),
    ...(user === undefined || code !== "permissionDenied" ? {} : { user }),
  };
}

/** The field that an older node's JoinReply and waiting status lack. */
export function olderObstacleFields(text: string): { needsOperator?: true } {
  return text.includes("quorate member ") ? { needsOperator: true } : {};
}

/** Whether an older node's HelloRefused asks for TLS. */
export function olderNeedsTls(message: unknown): boolean {
  return message === "this node accepts only TLS connections";
}

/** The `refusalCode` that an older node's status lacks, as far as the refusal's text shows it. */
export function olderRefusalCode(refusal: string | null): "wrongIncarnation" | undefined {
  return refusal?.includes("quorate member replace") === true ? "wrongIncarnation" : undefined;
}
