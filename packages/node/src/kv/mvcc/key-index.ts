import { assert } from "../../raft/index.ts";

const SHARDS = 256;
/** An empty store has little to set up: every restart and every installed snapshot makes one. */
const SHARD_PLACES_MIN = 4;
/** So many keys wait for their table together: to reach its memory takes longer than to add them. */
const WAITING_MAX = 64;
/** Fuller than this a shard doubles. */
const LOAD_MAX = 0.7;

interface Shard {
  /** For each place the slot's number plus one, 0 for none, and the hash. */
  table: Int32Array;
  /** Places less one: the places are a power of two. */
  mask: number;
  count: number;
}

/**
 * Slots by key, outside the JavaScript heap: a million keys are no objects to the garbage
 * collector. The keys are shared out over 256 tables (open addressing, linear probing), which grow
 * one at a time: no growth pauses for long.
 */
export class KeyIndex {
  readonly #hasKey: (slot: number, key: Uint8Array) => boolean;
  readonly #shards: Shard[] = Array.from({ length: SHARDS }, () => newShard(SHARD_PLACES_MIN));

  /** For each table slots and hashes; null: none wait. */
  #waiting: Int32Array | null = null;
  readonly #waitingCounts = new Uint8Array(SHARDS);

  /** @param hasKey tells whether the record in a slot of the index has this key. */
  constructor(hasKey: (slot: number, key: Uint8Array) => boolean) {
    this.#hasKey = hasKey;
  }

  get reservedBytes(): number {
    return this.#shards.reduce((sum, { table }) => sum + table.byteLength, 0);
  }

  /** Makes room for so many keys at once, where there are none yet: growing costs as much as adding. */
  reserve(keys: number): void {
    let places = SHARD_PLACES_MIN;
    while (places * LOAD_MAX < keys / SHARDS) places *= 2;
    for (const shard of this.#shards) Object.assign(shard, newShard(places));
  }

  /** The slot of `key`, or -1. */
  find(key: Uint8Array, hash: number): number {
    const { table, mask } = this.#shardOf(hash);
    for (let at = (hash >>> 8) & mask; ; at = (at + 1) & mask) {
      const slot = (table[at * 2] ?? 0) - 1;
      if (slot < 0) return -1;
      if (table[at * 2 + 1] === (hash | 0) && this.#hasKey(slot, key)) return slot;
    }
  }

  /** Adds the slot of a key that is not there. */
  add(slot: number, hash: number): void {
    const shard = this.#shardOf(hash);
    makeRoom(shard, 1);
    place(shard, slot + 1, hash);
  }

  /** The same for one of many that nobody looks for before {@link settle}. */
  addSoon(slot: number, hash: number): void {
    const waiting = (this.#waiting ??= new Int32Array(SHARDS * WAITING_MAX * 2));
    const shard = hash & (SHARDS - 1);
    const count = this.#waitingCounts[shard] ?? 0;
    const at = (shard * WAITING_MAX + count) * 2;
    waiting[at] = slot;
    waiting[at + 1] = hash;
    this.#waitingCounts[shard] = count + 1;
    if (count + 1 === WAITING_MAX) this.#settleShard(shard, waiting);
  }

  /** What was added is found from now on. */
  settle(): void {
    const waiting = this.#waiting;
    if (waiting === null) return;
    for (let shard = 0; shard < SHARDS; shard++) this.#settleShard(shard, waiting);
    this.#waiting = null;
  }

  #settleShard(shard: number, waiting: Int32Array): void {
    const first = shard * WAITING_MAX * 2;
    const end = first + (this.#waitingCounts[shard] ?? 0) * 2;
    const into = this.#shardOf(shard);
    makeRoom(into, (end - first) / 2);
    const { table, mask } = into;
    for (let from = first; from < end; from += 2) {
      const hash = waiting[from + 1] ?? 0;
      let at = (hash >>> 8) & mask;
      while (table[at * 2] !== 0) at = (at + 1) & mask;
      table[at * 2] = (waiting[from] ?? 0) + 1;
      table[at * 2 + 1] = hash;
    }
    into.count += (end - first) / 2;
    this.#waitingCounts[shard] = 0;
  }

  /** Removes a slot that is there. */
  remove(slot: number, hash: number): void {
    const shard = this.#shardOf(hash);
    const { table, mask } = shard;
    let hole = (hash >>> 8) & mask;
    while (table[hole * 2] !== slot + 1) {
      assert(table[hole * 2] !== 0, "a key that is to be removed has no place");
      hole = (hole + 1) & mask;
    }
    shard.count -= 1;
    // What was pushed past the hole moves back into it: searches stop at the first empty place.
    for (let at = (hole + 1) & mask; table[at * 2] !== 0; at = (at + 1) & mask) {
      const home = ((table[at * 2 + 1] ?? 0) >>> 8) & mask;
      if (((at - home) & mask) < ((at - hole) & mask)) continue;
      table.copyWithin(hole * 2, at * 2, at * 2 + 2);
      hole = at;
    }
    table[hole * 2] = 0;
  }

  #shardOf(hash: number): Shard {
    const shard = this.#shards[hash & (SHARDS - 1)];
    assert(shard !== undefined, "a hash is a whole number");
    return shard;
  }
}

function newShard(places: number): Shard {
  return { table: new Int32Array(places * 2), mask: places - 1, count: 0 };
}

function makeRoom(shard: Shard, keys: number): void {
  while (shard.count + keys > (shard.mask + 1) * LOAD_MAX) grow(shard);
}

function grow(shard: Shard): void {
  const grown = newShard((shard.mask + 1) * 2);
  for (let at = 0; at < shard.table.length; at += 2) {
    const entry = shard.table[at] ?? 0;
    if (entry !== 0) place(grown, entry, shard.table[at + 1] ?? 0);
  }
  Object.assign(shard, grown);
}

function place(shard: Shard, entry: number, hash: number): void {
  const { table, mask } = shard;
  let at = (hash >>> 8) & mask;
  while (table[at * 2] !== 0) at = (at + 1) & mask;
  table[at * 2] = entry;
  table[at * 2 + 1] = hash | 0;
  shard.count += 1;
}
