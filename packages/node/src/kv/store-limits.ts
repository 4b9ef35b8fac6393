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
  /** The conditions, or operations of a branch, that this node allows a transaction. Default: 128. */
  readonly maxTxnOps?: number;
}

/** The size that counts against `limits.maxBytes`. */
export function chargedBytes(
  store: { readonly usedBytes: number; readonly keyCount: number },
  { keyMinBytes = 0 }: Pick<StoreLimits, "keyMinBytes">,
): number {
  return Math.max(store.usedBytes, store.keyCount * keyMinBytes);
}

/** A session may always have this many unacknowledged writes, so that every client makes progress. */
export const ASSURED_REPLIES = 4;

/**
 * Leases and stored replies do not count towards the quota, but their numbers follow from it. A lease
 * takes 330 bytes of the heap and a reply 130, and the heap grows to four times its live size.
 */
export function allowancesOf({ maxBytes }: Pick<StoreLimits, "maxBytes">): {
  readonly leases: number;
  readonly extraReplies: number;
} {
  return {
    leases: Math.max(16_384, Math.floor(maxBytes / 4096)),
    extraReplies: Math.max(65_536, Math.floor(maxBytes / 2048)),
  };
}

export const STORE_LIMITS: StoreLimits = {
  maxBytes: 2 * 1024 * 1024 * 1024,
  historyRevisions: 10_000,
  historyMs: 10 * 60 * 1000,
  historyBytes: 64 * 1024 * 1024,
};
