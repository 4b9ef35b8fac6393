import type { LeaseId } from "@quorate/wire";
import { countWhile } from "@quorate/wire";
import { LeasePermissionCache } from "../access/key-checks.ts";
import type { OwnerId } from "../access/rights.ts";
import { NO_OWNER } from "../access/rights.ts";
import { inOrder } from "../primitives/in-order.ts";
import { leaseWords } from "../primitives/lease-id.ts";
import type { StateHash } from "../primitives/state-hash.ts";

/**
 * Replicas compare their states by a hash over all records. This tag starts each lease's input to
 * that hash, to distinguish leases from other kinds of record.
 */
const LEASE_HASH_TAG = 3;

export function tooManyLeasesMessage(maximum: number): string {
  return `the store already has the maximum of ${maximum} leases`;
}

/** A lease in the replicated state. */
export interface Lease {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /** When the lease expires, in cluster time: the clock that leaders replicate through the log. */
  readonly endsAtMs: number;
}

/** A lease with its owner: the user or admin who created it, or `NO_OWNER`. */
export interface OwnedLease extends Lease {
  readonly owner: OwnerId;
}

interface LeaseWithKeys extends OwnedLease {
  endsAtMs: number;
  /** The attached keys. Each is given as its slot: the number that identifies the key in the store. */
  readonly keySlots: Set<number>;
}

/**
 * Leases and their attached keys. Expiry uses the timestamps that leaders write into the log, so it
 * does not depend on leader changes or on any machine's clock.
 */
export class LeaseTable {
  readonly #leases = new Map<LeaseId, LeaseWithKeys>();
  /** Cached results of {@link isEveryKeyPermitted}, keyed by the set that {@link keySlotsOf} returns. */
  readonly #permissionCaches = new WeakMap<ReadonlySet<number>, LeasePermissionCache>();
  readonly #hash: StateHash;
  readonly #hashInput = new Float64Array(6);
  readonly #hashInputWithoutOwner = this.#hashInput.subarray(0, 5);
  /**
   * No lease expires before this time, so {@link leasesExpiredAt} need not scan the leases until
   * then.
   */
  #earliestPossibleExpiryMs = Infinity;
  /**
   * While a large write is being applied in several steps, the keys that each affected lease had
   * before the write. Readers get these keys until the write is complete. Null at other times.
   */
  keysBeforePendingWrite: Map<LeaseId, ReadonlySet<number>> | null = null;

  /** @param hash Updated with every change to the leases. */
  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get count(): number {
    return this.#leases.size;
  }

  /** No lease expires before this cluster time. Infinity if there are no leases. */
  get earliestPossibleExpiryMs(): number {
    return this.#earliestPossibleExpiryMs;
  }

  /** Returns the lease even if it has expired, or null if it does not exist. */
  find(id: LeaseId): OwnedLease | null {
    return this.#leases.get(id) ?? null;
  }

  /** Whether the lease exists and has not expired. */
  isAlive(id: LeaseId, clusterTimeMs: number): boolean {
    const lease = this.#leases.get(id);
    return lease !== undefined && lease.endsAtMs > clusterTimeMs;
  }

  /** Whether all leases together have more than `count` keys. */
  hasMoreKeysThan(count: number): boolean {
    let left = count;
    for (const { keySlots } of this.#leases.values()) if ((left -= keySlots.size) < 0) return true;
    return false;
  }

  /** Forgets which keys the leases have, when the store discards those keys. */
  discardKeys(): void {
    for (const { keySlots } of this.#leases.values()) keySlots.clear();
    this.keysBeforePendingWrite = null;
  }

  /** Slots of the keys attached to a lease. */
  keySlotsOf(id: LeaseId): ReadonlySet<number> {
    return this.keysBeforePendingWrite?.get(id) ?? this.#leases.get(id)?.keySlots ?? new Set();
  }

  /**
   * Whether `isPermitted` is true for every key of a lease. Results are cached under `cacheKey`, so
   * pass the same object only for the same permission check. A key that has already passed that
   * check may be skipped.
   */
  isEveryKeyPermitted(
    id: LeaseId,
    cacheKey: object,
    isPermitted: (slot: number) => boolean,
  ): boolean {
    const keys = this.keySlotsOf(id);
    if (!LeasePermissionCache.isWorthwhile(keys)) return [...keys].every(isPermitted);
    const cache = this.#permissionCaches.getOrInsertComputed(
      keys,
      () => new LeasePermissionCache(keys),
    );
    return cache.everyKey(cacheKey, isPermitted);
  }

  /** The ids of all leases, in no particular order. */
  ids(): LeaseId[] {
    return [...this.#leases.keys()];
  }

  /** All leases, ordered by expiry time. Ties keep the order in which they were granted. */
  sortedByExpiry(): Lease[] {
    const leases: Lease[] = [...this.#leases.values()];
    // Sort only the expiry times, then find each lease's position among them. A typed array sorts
    // without a comparison function, which is several times faster.
    const expiryTimes = new Float64Array(leases.length);
    leases.forEach(({ endsAtMs }, at) => (expiryTimes[at] = endsAtMs));
    const sortedExpiryTimes = expiryTimes.toSorted();
    const tieCounts = new Uint32Array(leases.length);
    const sorted = leases.slice();
    for (let at = 0; at < leases.length; at++) {
      const expiryMs = expiryTimes[at] ?? 0;
      const firstTieIndex = countWhile(sortedExpiryTimes, (other) => other < expiryMs);
      const earlierTies = tieCounts[firstTieIndex] ?? 0;
      tieCounts[firstTieIndex] = earlierTies + 1;
      sorted[firstTieIndex + earlierTies] = leases[at] as Lease;
    }
    return sorted;
  }

  /** Copies of all leases, in no particular order. */
  copy(): OwnedLease[] {
    return Array.from(this.#leases.values(), ({ id, owner, ttlMs, endsAtMs }) => ({
      id,
      owner,
      ttlMs,
      endsAtMs,
    }));
  }

  add(lease: OwnedLease): void {
    this.#leases.set(lease.id, { ...lease, keySlots: new Set() });
    this.#hash.add(this.#hashInputOf(lease));
    this.#earliestPossibleExpiryMs = Math.min(this.#earliestPossibleExpiryMs, lease.endsAtMs);
  }

  /** Sets the expiry time of an existing lease. */
  setExpiry(id: LeaseId, endsAtMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#hash.remove(this.#hashInputOf(lease));
    lease.endsAtMs = endsAtMs;
    this.#hash.add(this.#hashInputOf(lease));
  }

  remove(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    if (this.#leases.size === 0) this.#earliestPossibleExpiryMs = Infinity;
    this.#hash.remove(this.#hashInputOf(lease));
  }

  /** The expired leases that are not spared, ordered by expiry time. */
  leasesExpiredAt(
    clusterTimeMs: number,
    isSpared?: (id: LeaseId) => boolean,
  ): IteratorObject<Lease> {
    if (clusterTimeMs < this.#earliestPossibleExpiryMs) return [].values();
    const due: Lease[] = [];
    let earliestExpiryMs = Infinity;
    for (const lease of this.#leases.values()) {
      if (lease.endsAtMs <= clusterTimeMs && isSpared?.(lease.id) !== true) due.push(lease);
      else earliestExpiryMs = Math.min(earliestExpiryMs, lease.endsAtMs);
    }
    // The new bound ignores the expired leases, because the caller removes them.
    this.#earliestPossibleExpiryMs = earliestExpiryMs;
    return inOrder(due, compareByExpiry);
  }

  /** Attaches the key in `slot` to an existing lease. */
  attach(id: LeaseId, slot: number): void {
    const keys = this.#leases.get(id)?.keySlots.add(slot);
    if (keys !== undefined) this.#permissionCaches.get(keys)?.onKeyAttached(slot);
  }

  detach(id: LeaseId, slot: number): void {
    this.#leases.get(id)?.keySlots.delete(slot);
  }

  /** A lease's input to the state hash. The array is reused by the next call. */
  #hashInputOf({ id, owner, ttlMs, endsAtMs }: OwnedLease): Float64Array {
    const { leaseHigh, leaseLow } = leaseWords(id);
    this.#hashInput.set([LEASE_HASH_TAG, leaseHigh, leaseLow, ttlMs, endsAtMs, owner]);
    return owner === NO_OWNER ? this.#hashInputWithoutOwner : this.#hashInput;
  }
}

/** Ties are broken by id, so that the order is the same on every node. */
function compareByExpiry(a: Lease, b: Lease): number {
  if (a.endsAtMs !== b.endsAtMs) return a.endsAtMs - b.endsAtMs;
  if (a.id.length !== b.id.length) return a.id.length - b.id.length;
  return a.id < b.id ? -1 : 1;
}
