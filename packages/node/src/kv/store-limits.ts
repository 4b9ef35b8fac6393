/** Limits on the size of the store and of its history. */
export interface StoreLimits {
  /** A leader rejects puts once keys and values, including old versions, exceed this size. */
  readonly maxBytes: number;
  /** The store counts as at least this size times the number of its keys. Default: 0. */
  readonly keyMinBytes?: number;
  /** Number of recent revisions to keep, whatever their age. */
  readonly historyRevisions: number;
  /** Revisions younger than this are kept. */
  readonly historyMs: number;
  /** History above this size is compacted early, overriding the two settings above. */
  readonly historyBytes: number;
}

/** The size that counts against `limits.maxBytes`. */
export function chargedBytes(
  store: { readonly usedBytes: number; readonly keyCount: number },
  { keyMinBytes = 0 }: Pick<StoreLimits, "keyMinBytes">,
): number {
  return Math.max(store.usedBytes, store.keyCount * keyMinBytes);
}

export const STORE_LIMITS: StoreLimits = {
  maxBytes: 2 * 1024 * 1024 * 1024,
  historyRevisions: 10_000,
  historyMs: 10 * 60 * 1000,
  historyBytes: 64 * 1024 * 1024,
};
