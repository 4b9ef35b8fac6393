import type { RequestErrorCode } from "../protocol/client-messages.ts";

/** Refusals that every node would repeat, at any time. */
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
]);

/**
 * Refusals that pass by themselves or at another node. They are reported only when time is over.
 */
export const PASSING_CODES: ReadonlySet<RequestErrorCode> = new Set([
  "overloaded",
  "behind",
  "tooStale",
  "changeInProgress",
  "notReady",
  "storageFull",
  // Clusters are upgraded one node at a time.
  "notUpgraded",
]);
