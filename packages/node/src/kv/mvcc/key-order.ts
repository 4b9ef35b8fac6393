import { assert } from "../../raft/index.ts";
import { compareBytes } from "./compare-bytes.ts";

/** A leaf is cut in two when it has more. */
const LEAF_MAX = 512;

interface Leaf {
  /** No key in the leaf comes before this one, and none of the leaf before it after. */
  readonly from: Uint8Array;
  readonly slots: Uint32Array;
  count: number;
}

/** The keys that the slots stand for. */
export interface SlotKeys {
  /** Below 0, 0 or above 0: how the key in `slot` stands to `key`. */
  compare(slot: number, key: Uint8Array): number;
  /** A view of the key in `slot`. */
  keyOf(slot: number): Uint8Array;
}

/** Looks at one key after the other until it returns false. */
export type KeyVisitor = (slot: number) => boolean;

/**
 * Slots of keys in the order of the keys' bytes, outside the JavaScript heap: leaves of some hundred
 * slots, in an array. Two levels are enough: with a hundred million keys that array has the length
 * of a usual one.
 */
export class KeyOrder {
  readonly #keys: SlotKeys;
  readonly #leaves: Leaf[] = [newLeaf(new Uint8Array(0))];

  constructor(keys: SlotKeys) {
    this.#keys = keys;
  }

  get reservedBytes(): number {
    return this.#leaves.length * LEAF_MAX * 4;
  }

  /** Adds the slot of a key that is not there. */
  add(slot: number, key: Uint8Array): void {
    if (this.#isBehindAll(key)) {
      this.append(slot);
      return;
    }
    const at = this.#leafOf(key);
    const leaf = this.#leafAt(at);
    const place = this.#placeIn(leaf, key);
    leaf.slots.copyWithin(place + 1, place, leaf.count);
    leaf.slots[place] = slot;
    leaf.count += 1;
    if (leaf.count === LEAF_MAX) this.#split(at, false);
  }

  /** Adds the slot of a key that comes after all others. */
  append(slot: number): void {
    const at = this.#leaves.length - 1;
    const leaf = this.#leafAt(at);
    leaf.slots[leaf.count] = slot;
    leaf.count += 1;
    if (leaf.count === LEAF_MAX) this.#split(at, true);
  }

  /** Removes the slot of a key that is there. */
  remove(slot: number, key: Uint8Array): void {
    const at = this.#leafOf(key);
    const leaf = this.#leafAt(at);
    const place = this.#placeIn(leaf, key);
    assert(leaf.slots[place] === slot, "a key is not where its order says");
    leaf.slots.copyWithin(place, place + 1, leaf.count);
    leaf.count -= 1;
    // The first leaf stays: it is where the smallest keys belong.
    if (leaf.count === 0 && at > 0) this.#leaves.splice(at, 1);
  }

  /** Visits the keys from `key` on, upwards. They may not change meanwhile. */
  visitFrom(key: Uint8Array, visit: KeyVisitor): void {
    let at = this.#leafOf(key);
    let place = this.#placeIn(this.#leafAt(at), key);
    for (; at < this.#leaves.length; at++) {
      const { slots, count } = this.#leafAt(at);
      for (; place < count; place++) if (!visit(slots[place] ?? 0)) return;
      place = 0;
    }
  }

  /** Visits the keys below `key` (null: all), downwards. They may not change meanwhile. */
  visitBelow(key: Uint8Array | null, visit: KeyVisitor): void {
    let at = key === null ? this.#leaves.length - 1 : this.#leafOf(key);
    const last = this.#leafAt(at);
    let place = key === null ? last.count : this.#placeIn(last, key);
    for (;;) {
      const { slots } = this.#leafAt(at);
      while (place > 0) {
        place -= 1;
        if (!visit(slots[place] ?? 0)) return;
      }
      if (at === 0) return;
      at -= 1;
      place = this.#leafAt(at).count;
    }
  }

  /** Keys often come in their order: each is put behind the others without a search. */
  #isBehindAll(key: Uint8Array): boolean {
    const { slots, count } = this.#leafAt(this.#leaves.length - 1);
    return count > 0 && this.#keys.compare(slots[count - 1] ?? 0, key) < 0;
  }

  /** The leaf where `key` is, or would be. */
  #leafOf(key: Uint8Array): number {
    let low = 0;
    let high = this.#leaves.length;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#leafAt(middle).from, key) <= 0) low = middle;
      else high = middle;
    }
    return low;
  }

  /** The place of the first key in the leaf that is not below `key`. */
  #placeIn({ slots, count }: Leaf, key: Uint8Array): number {
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#keys.compare(slots[middle] ?? 0, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Keys that come in order leave full leaves behind them. */
  #split(at: number, isInOrder: boolean): void {
    const leaf = this.#leafAt(at);
    const kept = isInOrder ? LEAF_MAX - 1 : LEAF_MAX / 2;
    const next = newLeaf(this.#keys.keyOf(leaf.slots[kept] ?? 0).slice());
    next.slots.set(leaf.slots.subarray(kept));
    next.count = LEAF_MAX - kept;
    leaf.count = kept;
    this.#leaves.splice(at + 1, 0, next);
  }

  #leafAt(at: number): Leaf {
    const leaf = this.#leaves[at];
    assert(leaf !== undefined, "there is no such leaf");
    return leaf;
  }
}

function newLeaf(from: Uint8Array): Leaf {
  return { from, slots: new Uint32Array(LEAF_MAX), count: 0 };
}
