import type { RequestErrorCode } from "@quorate/wire";

/** Errors that are never retried, because every node would return them again. */
export const FINAL_CODES: ReadonlySet<RequestErrorCode> = new Set([
  "tooLarge",
  "invalid",
  "transferFailed",
  "conditionFailed",
  "sessionExpired",
  "conflict",
  "quorumAtRisk",
  "compacted",
  "futureRevision",
  "keyNotFound",
  "leaseNotFound",
  "leaseExists",
  "leaseTtlTooLarge",
  "tooManyOperations",
  "duplicateKey",
  "unauthenticated",
  "permissionDenied",
  "userNotFound",
  "userExists",
  "roleNotFound",
  "roleExists",
]);

/**
 * Errors that clear with time or at another node. They are retried, and reported if the request
 * times out.
 */
export const TRANSIENT_CODES: ReadonlySet<RequestErrorCode> = new Set([
  "overloaded",
  "behind",
  "tooStale",
  "changeInProgress",
  "notReady",
  "storageFull",
  // Clusters are upgraded one node at a time.
  "notUpgraded",
]);
