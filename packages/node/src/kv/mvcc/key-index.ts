import { assert } from "../../raft/index.ts";

const SHARD_COUNT = 256;
/**
 * The initial size of a shard. It is small because every restart and snapshot installation creates
 * an empty store, which should be cheap.
 */
const SHARD_BUCKETS_MIN = 4;
/**
 * During bulk loading, keys are inserted into a shard in batches of this size. That reduces CPU
 * cache misses, which cost more than the insertions themselves.
 */
const BATCH_MAX = 64;
/** A shard doubles above this load factor. A bucket holds the key's hash, so a long probe reads no key. */
const LOAD_FACTOR_MAX = 0.8;

interface Shard {
  /**
   * Two 32-bit words per bucket. The first is `slot + 1`, where `slot` is the position of the key's
   * record in the store. 0 marks an empty bucket. The second word is the key's hash.
   */
  table: Int32Array;
  /** The bucket count minus one. This works as a bit mask because the count is a power of two. */
  mask: number;
  count: number;
}

/**
 * A hash index from a key to its slot, the number by which the store finds that key's record. The
 * index lives outside the JavaScript heap, so it adds no work for the garbage collector. The keys
 * are sharded over 256 tables (open addressing, linear probing) that grow one at a time, which
 * keeps rehashing pauses short.
 */
export class KeyIndex {
  readonly #slotHasKey: (slot: number, key: Uint8Array) => boolean;
  readonly #shards: Shard[] = Array.from({ length: SHARD_COUNT }, () =>
    newShard(SHARD_BUCKETS_MIN),
  );

  /**
   * The (slot, hash) pairs from `addBatched` that await insertion, with room for `BATCH_MAX` pairs
   * per shard. Null outside bulk loading.
   */
  #batches: Int32Array | null = null;
  readonly #batchCounts = new Uint8Array(SHARD_COUNT);

  /** @param slotHasKey Returns whether the record in a slot has the given key. */
  constructor(slotHasKey: (slot: number, key: Uint8Array) => boolean) {
    this.#slotHasKey = slotHasKey;
  }

  get reservedBytes(): number {
    return this.#shards.reduce((sum, { table }) => sum + table.byteLength, 0);
  }

  /** Presizes an empty index for `keyCount` keys, because growing costs as much as inserting. */
  reserve(keyCount: number): void {
    let buckets = SHARD_BUCKETS_MIN;
    while (buckets * LOAD_FACTOR_MAX < keyCount / SHARD_COUNT) buckets *= 2;
    for (const shard of this.#shards) Object.assign(shard, newShard(buckets));
  }

  discard(): void {
    this.#shards.length = 0;
  }

  /** The slot of `key`, or -1. */
  find(key: Uint8Array, hash: number): number {
    const { table, mask } = this.#shardOf(hash);
    for (let at = (hash >>> 8) & mask; ; at = (at + 1) & mask) {
      const slot = (table[at * 2] ?? 0) - 1;
      if (slot < 0) return -1;
      if (table[at * 2 + 1] === (hash | 0) && this.#slotHasKey(slot, key)) return slot;
    }
  }

  /** Adds the slot of a key that is not in the index. */
  add(slot: number, hash: number): void {
    const shard = this.#shardOf(hash);
    ensureCapacity(shard, 1);
    insert(shard, slot + 1, hash);
  }

  /**
   * Like {@link add}, but batched, for bulk loading. The key may not be found until
   * {@link flushBatches} is called.
   */
  addBatched(slot: number, hash: number): void {
    const batches = (this.#batches ??= new Int32Array(SHARD_COUNT * BATCH_MAX * 2));
    const shard = hash & (SHARD_COUNT - 1);
    const count = this.#batchCounts[shard] ?? 0;
    const at = (shard * BATCH_MAX + count) * 2;
    batches[at] = slot;
    batches[at + 1] = hash;
    this.#batchCounts[shard] = count + 1;
    if (count + 1 === BATCH_MAX) this.#flushShard(shard, batches);
  }

  /** Inserts all batched keys. */
  flushBatches(): void {
    const batches = this.#batches;
    if (batches === null) return;
    for (let shard = 0; shard < SHARD_COUNT; shard++) this.#flushShard(shard, batches);
    this.#batches = null;
  }

  #flushShard(shard: number, batches: Int32Array): void {
    const batchStart = shard * BATCH_MAX * 2;
    const batchEnd = batchStart + (this.#batchCounts[shard] ?? 0) * 2;
    const targetShard = this.#shardOf(shard);
    ensureCapacity(targetShard, (batchEnd - batchStart) / 2);
    const { table, mask } = targetShard;
    for (let from = batchStart; from < batchEnd; from += 2) {
      const hash = batches[from + 1] ?? 0;
      let at = (hash >>> 8) & mask;
      while (table[at * 2] !== 0) at = (at + 1) & mask;
      table[at * 2] = (batches[from] ?? 0) + 1;
      table[at * 2 + 1] = hash;
    }
    targetShard.count += (batchEnd - batchStart) / 2;
    this.#batchCounts[shard] = 0;
  }

  /** Removes a slot that is in the index. */
  remove(slot: number, hash: number): void {
    const shard = this.#shardOf(hash);
    const { table, mask } = shard;
    let hole = (hash >>> 8) & mask;
    while (table[hole * 2] !== slot + 1) {
      assert(table[hole * 2] !== 0, "the key to remove is not in the index");
      hole = (hole + 1) & mask;
    }
    shard.count -= 1;
    // Shift displaced entries back into the hole, because a lookup stops at the first empty bucket.
    for (let at = (hole + 1) & mask; table[at * 2] !== 0; at = (at + 1) & mask) {
      const homeBucket = ((table[at * 2 + 1] ?? 0) >>> 8) & mask;
      if (((at - homeBucket) & mask) < ((at - hole) & mask)) continue;
      table.copyWithin(hole * 2, at * 2, at * 2 + 2);
      hole = at;
    }
    table[hole * 2] = 0;
  }

  #shardOf(hash: number): Shard {
    const shard = this.#shards[hash & (SHARD_COUNT - 1)];
    assert(shard !== undefined, "no shard has this hash");
    return shard;
  }
}

function newShard(buckets: number): Shard {
  return { table: new Int32Array(buckets * 2), mask: buckets - 1, count: 0 };
}

function ensureCapacity(shard: Shard, keyCount: number): void {
  while (shard.count + keyCount > (shard.mask + 1) * LOAD_FACTOR_MAX) grow(shard);
}

function grow(shard: Shard): void {
  const grown = newShard((shard.mask + 1) * 2);
  for (let at = 0; at < shard.table.length; at += 2) {
    const slotPlusOne = shard.table[at] ?? 0;
    if (slotPlusOne !== 0) insert(grown, slotPlusOne, shard.table[at + 1] ?? 0);
  }
  Object.assign(shard, grown);
}

function insert(shard: Shard, slotPlusOne: number, hash: number): void {
  const { table, mask } = shard;
  let at = (hash >>> 8) & mask;
  while (table[at * 2] !== 0) at = (at + 1) & mask;
  table[at * 2] = slotPlusOne;
  table[at * 2 + 1] = hash | 0;
  shard.count += 1;
}
