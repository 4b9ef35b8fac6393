export const ERROR_REASONS = [
  "storeQuota",
  "tooManyLeases",
  "leaseFull",
  "leaseDenied",
  "invalidTarget",
] as const;

/** Tells apart the causes of one error code. Later releases may add reasons. */
export type ErrorReason = (typeof ERROR_REASONS)[number];
