/* The formula for a full store, which nodes, their handlers' processes and the command share. */

/** What a key takes in memory beside its name and value: its version's row, and its share of the indexes. */
export const KEY_OVERHEAD_BYTES = 112;

/** What a snapshot or a backup holds for each key beside its name and value. */
export const SNAPSHOT_BYTES_PER_KEY = 64;

/**
 * A state machine's encoded state counts at least this many times against the quota, because it is
 * decoded for the draft, for queries and for merges. The sizing guide says how large those copies are.
 */
export const STATE_QUOTA_FACTOR = 32;

export interface KeyTotals {
  /** The size of the current keys and values. */
  readonly payloadBytes: number;
  readonly keyCount: number;
}

export interface KeyQuota {
  /** The quota. Keys and values alone never exceed it. */
  readonly maxBytes: number;
  /**
   * The memory for keys, by {@link memoryOfKeys}. It equals the quota, unless that is set or has
   * reached its cap. Default: unlimited.
   */
  readonly roomBytes?: number;
  /** Only below data format 16: the least that a key counts on average. */
  readonly keyMinBytes?: number;
}

export function memoryOfKeys({ payloadBytes, keyCount }: KeyTotals): number {
  return payloadBytes + keyCount * KEY_OVERHEAD_BYTES;
}

/** How much of the quota the keys take. It may be a fraction of a byte. */
export function quotaOfKeys(keys: KeyTotals, quota: KeyQuota): number {
  const { maxBytes, roomBytes = Infinity, keyMinBytes = 0 } = quota;
  const memoryShareBytes = memoryOfKeys(keys) * (maxBytes / roomBytes);
  return Math.max(keys.payloadBytes, memoryShareBytes, keys.keyCount * keyMinBytes);
}

/** How much more of the quota the keys take after `change`, whose totals may be negative. */
export function quotaOfChange(keys: KeyTotals, change: KeyTotals, quota: KeyQuota): number {
  const payloadBytes = keys.payloadBytes + change.payloadBytes;
  const keyCount = keys.keyCount + change.keyCount;
  return quotaOfKeys({ payloadBytes, keyCount }, quota) - quotaOfKeys(keys, quota);
}
