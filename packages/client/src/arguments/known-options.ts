/** The options that end a request early. */
export const LIMIT_OPTIONS: readonly string[] = ["timeoutMs", "signal"];

/**
 * The options of all requests in 0.1, except membership changes. They are accepted together because
 * applications reuse one options object for several requests.
 */
export const REQUEST_OPTIONS: readonly string[] = [
  ...LIMIT_OPTIONS,
  "consistency",
  "maxStalenessMs",
  "endpoint",
  "ifRevision",
];

/** For a write that cannot honor `ifRevision`, and must not ignore it. */
export const UNCONDITIONAL_OPTIONS: readonly string[] = REQUEST_OPTIONS.filter(
  (name) => name !== "ifRevision",
);
