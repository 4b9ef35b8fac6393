import { VERSION_OVERHEAD_BYTES } from "../mvcc/version-pins.ts";
import type { OldVersions } from "../mvcc/version-store.ts";

/** Limits on the size of the store and of its history. */
export interface StoreLimits {
  /**
   * The quota: a leader rejects puts once the current keys and values reach this size. Old versions
   * do not count, because they are compacted when new writes need the space.
   */
  readonly maxBytes: number;
  /**
   * Limits the number of tiny keys: the store counts against the quota as at least `keyCount *
   * keyMinBytes` bytes. Default: 0.
   */
  readonly keyMinBytes?: number;
  /**
   * This many recent revisions are kept even when they are older than `historyMs`, unless they take
   * too much space.
   */
  readonly historyRevisions: number;
  /** Revisions younger than this are kept. */
  readonly historyMs: number;
  /** History above this size is compacted early, regardless of `historyRevisions` and `historyMs`. */
  readonly historyBytes: number;
  /**
   * The most conditions, or operations in one branch, that this node allows in a transaction.
   * Default: 128.
   */
  readonly maxTxnOps?: number;
}

interface StoreSize {
  readonly payloadBytes: number;
  readonly keyCount: number;
}

/**
 * The size that counts against `limits.maxBytes`. Old versions do not count, because they are
 * compacted when writes need the space.
 */
export function bytesAgainstQuota(
  store: StoreSize,
  { keyMinBytes = 0 }: Pick<StoreLimits, "keyMinBytes">,
): number {
  return Math.max(store.payloadBytes, store.keyCount * keyMinBytes);
}

/** The memory that old versions take, including a fixed overhead per version. */
export function historyMemoryBytes(store: OldVersions): number {
  return store.oldVersionBytes + store.oldVersionCount * VERSION_OVERHEAD_BYTES;
}

/**
 * How many bytes old versions may temporarily use beyond the quota. Freeing them takes time: a
 * compaction must be committed first, and a snapshot in progress delays the freeing.
 */
export function overQuotaAllowanceBytes({ maxBytes }: Pick<StoreLimits, "maxBytes">): number {
  return Math.max(8 * 1024 * 1024, maxBytes / 4);
}

/**
 * The number of stored replies that every client session is guaranteed, so that each client can
 * make progress. To deduplicate retries, the store keeps a write's reply until the client
 * acknowledges it.
 */
export const GUARANTEED_REPLIES_PER_SESSION = 4;

/**
 * Limits on the number of leases and of stored replies. `extraReplies` is shared by all sessions,
 * on top of each session's {@link GUARANTEED_REPLIES_PER_SESSION}. Leases and replies do not count
 * towards the quota, but both limits scale with it. The divisors assume 330 bytes of heap per
 * lease, 130 per reply, and a heap that grows to four times its live size.
 */
export function leaseAndReplyLimits({ maxBytes }: Pick<StoreLimits, "maxBytes">): {
  readonly leases: number;
  readonly extraReplies: number;
} {
  return {
    leases: Math.max(16_384, Math.floor(maxBytes / 4096)),
    extraReplies: Math.max(65_536, Math.floor(maxBytes / 2048)),
  };
}

/**
 * The default of `historyBytes`, which means no limit. It is larger than any value that a user can
 * set.
 */
export const NO_HISTORY_LIMIT: number = Number.MAX_SAFE_INTEGER;

export const DEFAULT_STORE_LIMITS: StoreLimits = {
  maxBytes: 2 * 1024 * 1024 * 1024,
  historyRevisions: 10_000,
  historyMs: 10 * 60 * 1000,
  historyBytes: NO_HISTORY_LIMIT,
};
