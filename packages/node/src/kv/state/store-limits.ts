import { VERSION_BYTES } from "../mvcc/version-pins.ts";
import type { OldVersions } from "../mvcc/version-store.ts";

/** Limits on the size of the store and of its history. */
export interface StoreLimits {
  /**
   * The quota: a leader rejects puts once the current keys and values reach this size. Old versions
   * are compacted to free space for them.
   */
  readonly maxBytes: number;
  /** The minimum size charged against the quota is this value times the number of keys. Default: 0. */
  readonly keyMinBytes?: number;
  /** Number of recent revisions to keep beyond `historyMs`, while their size is modest. */
  readonly historyRevisions: number;
  /** Revisions younger than this are kept. */
  readonly historyMs: number;
  /** History above this size is compacted early, overriding the two settings above. */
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
export function chargedBytes(
  store: StoreSize,
  { keyMinBytes = 0 }: Pick<StoreLimits, "keyMinBytes">,
): number {
  return Math.max(store.payloadBytes, store.keyCount * keyMinBytes);
}

/** The memory that history takes, with the overhead of its versions. */
export function historyMemoryBytes(store: OldVersions): number {
  return store.oldVersionBytes + store.oldVersionCount * VERSION_BYTES;
}

/**
 * How many bytes old versions may temporarily use beyond the quota. Freeing them takes time: a
 * compaction must be committed first, and a snapshot in progress delays the freeing.
 */
export function overdraftBytes({ maxBytes }: Pick<StoreLimits, "maxBytes">): number {
  return Math.max(8 * 1024 * 1024, maxBytes / 4);
}

/** A session may always have this many unacknowledged writes, so that every client makes progress. */
export const GUARANTEED_REPLIES = 4;

/**
 * The maximum number of leases, and of replies that sessions store beyond {@link GUARANTEED_REPLIES}
 * each. Neither counts towards the quota, but both limits scale with it. The divisors allow for 330
 * bytes of heap per lease and 130 per reply, and for a heap that grows to four times its live size.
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

/** The default of `historyBytes`. It is larger than any setting. */
export const NO_HISTORY_LIMIT: number = Number.MAX_SAFE_INTEGER;

export const STORE_LIMITS: StoreLimits = {
  maxBytes: 2 * 1024 * 1024 * 1024,
  historyRevisions: 10_000,
  historyMs: 10 * 60 * 1000,
  historyBytes: NO_HISTORY_LIMIT,
};
