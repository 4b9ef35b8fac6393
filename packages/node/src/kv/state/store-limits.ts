import { VERSION_BYTES } from "../mvcc/version-pins.ts";
import type { OldVersions } from "../mvcc/version-store.ts";

/** Limits on the size of the store and of its history. */
export interface StoreLimits {
  /** A leader rejects puts once keys and values reach this size. History makes way for them. */
  readonly maxBytes: number;
  /** The store counts as at least this size times the number of its keys. Default: 0. */
  readonly keyMinBytes?: number;
  /** Number of recent revisions to keep beyond `historyMs`, while their size is modest. */
  readonly historyRevisions: number;
  /** Revisions younger than this are kept. */
  readonly historyMs: number;
  /** History above this size is compacted early, overriding the two settings above. */
  readonly historyBytes: number;
  /** The conditions, or operations of a branch, that this node allows a transaction. Default: 128. */
  readonly maxTxnOps?: number;
}

interface Keys {
  readonly payloadBytes: number;
  readonly keyCount: number;
}

/** The size that counts against `limits.maxBytes`. History does not, because it makes way for writes. */
export function chargedBytes(
  store: Keys,
  { keyMinBytes = 0 }: Pick<StoreLimits, "keyMinBytes">,
): number {
  return Math.max(store.payloadBytes, store.keyCount * keyMinBytes);
}

/** The memory that history takes, with the overhead of its versions. */
export function historyMemoryBytes(store: OldVersions): number {
  return store.oldVersionBytes + store.oldVersionCount * VERSION_BYTES;
}

/**
 * How far history may take the store beyond its quota until it is freed. A compaction needs a commit,
 * and a snapshot in progress delays the freeing.
 */
export function overdraftBytes({ maxBytes }: Pick<StoreLimits, "maxBytes">): number {
  return Math.max(8 * 1024 * 1024, maxBytes / 4);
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

/** The default of `historyBytes`. It is larger than any setting. */
export const NO_HISTORY_LIMIT: number = Number.MAX_SAFE_INTEGER;

export const STORE_LIMITS: StoreLimits = {
  maxBytes: 2 * 1024 * 1024 * 1024,
  historyRevisions: 10_000,
  historyMs: 10 * 60 * 1000,
  historyBytes: NO_HISTORY_LIMIT,
};
