/** Maximum number of hash slots: 128 MB, at 8 bytes each. */
export const MEMO_SLOTS_MAX: number = 2 ** 24;

/**
 * Remembers the positions that a linearizability search has already tried. A position is a set of
 * linearized operations and the resulting state. Each position is stored as a 53-bit hash (Zobrist
 * hashing: the XOR of a random word for each operation). A hash collision can make the search skip
 * a valid order. So if no valid order is found, the search must be repeated with {@link ExactMemo}.
 */
export class HashMemo {
  readonly #slotsMax: number;
  #slots = new Float64Array(64);
  #entryCount = 0;

  /** `slotsMax` must be a power of two. At most half of the slots are filled. */
  constructor(slotsMax: number) {
    this.#slotsMax = slotsMax;
  }

  get isFull(): boolean {
    return this.#entryCount * 2 >= this.#slotsMax;
  }

  /**
   * Adds a position, or returns false if it was already present. `high` and `low` are the two
   * 32-bit halves of the operation set's hash.
   */
  add(state: number, high: number, low: number): boolean {
    const stateHash = Math.imul(state + 1, 0x9e3779b1);
    const upper21Bits = (high ^ Math.imul(stateHash ^ (stateHash >>> 15), 0x85ebca6b)) >>> 11;
    // The key must never be 0, which marks a free slot.
    const lower32Bits = (low ^ stateHash ^ (stateHash >>> 13)) >>> 0;
    const key = Math.max(1, upper21Bits * 4_294_967_296 + lower32Bits);
    if (!this.#insert(this.#slots, key)) return false;
    this.#entryCount++;
    if (this.#entryCount * 2 > this.#slots.length && this.#slots.length < this.#slotsMax) {
      this.#grow();
    }
    return true;
  }

  #insert(slots: Float64Array, key: number): boolean {
    const mask = slots.length - 1;
    let slot = Math.imul(key ^ (key / 4_294_967_296), 0x9e3779b1) & mask;
    for (;;) {
      const storedKey = slots[slot];
      if (storedKey === key) return false;
      if (storedKey === 0) break;
      slot = (slot + 1) & mask;
    }
    slots[slot] = key;
    return true;
  }

  #grow(): void {
    const bigger = new Float64Array(this.#slots.length * 2);
    for (const key of this.#slots) if (key !== 0) this.#insert(bigger, key);
    this.#slots = bigger;
  }
}

const EXACT_ENTRIES_MAX = 1_000_000;

/** Like {@link HashMemo}, but stores whole positions instead of hashes, so there are no collisions. */
export class ExactMemo {
  readonly #entries = new Set<string>();

  get isFull(): boolean {
    return this.#entries.size >= EXACT_ENTRIES_MAX;
  }

  /**
   * Adds a position, or returns false if it was already present. `opSetKey` must uniquely identify
   * the set of linearized operations.
   */
  add(state: number, opSetKey: string): boolean {
    const entry = `${state} ${opSetKey}`;
    if (this.#entries.has(entry)) return false;
    this.#entries.add(entry);
    return true;
  }
}
