import { assert } from "../../raft/index.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";

/** A leaf is split when it reaches this size. */
export const LEAF_MAX = 512;

/**
 * {@link KeyOrder.extentOf} examines at most this many leaves, and assumes that the others are
 * full.
 */
const MEASURED_LEAVES_MAX = 256;

/** Upper bounds on the size of a range. */
export interface Extent {
  readonly leaves: number;
  /** The number of slots. A slot is the numeric id of a stored key, which may be a deleted key. */
  readonly slots: number;
  /** The number of live (not deleted) keys. */
  readonly existing: number;
}

/** A cached count of a leaf's live (not deleted) keys. */
export interface Tally {
  readonly existing: number;
  /** The last revision that created or deleted a key of the leaf. */
  readonly since: number;
  /**
   * The slots of the live keys, in key order, if fewer than half of the leaf's keys are live.
   * Otherwise null.
   */
  readonly few: Uint32Array | null;
}

/**
 * Lets a reader cache a tally on a leaf. The tally is reset to null when a change to the leaf
 * invalidates it.
 */
export interface TallyHolder {
  tally: Tally | null;
}

interface Leaf extends TallyHolder {
  /** Lower bound of this leaf's keys, and upper bound of the previous leaf's. */
  readonly lowerBound: Uint8Array;
  readonly slots: Uint32Array;
  count: number;
}

/** Access to the key in each slot. */
export interface SlotKeys {
  /**
   * Compares the key in `slot` with `key`, and returns a negative number, 0 or a positive number.
   */
  compare(slot: number, key: Uint8Array): number;
  /** A view of the key in `slot`. */
  keyOf(slot: number): Uint8Array;
}

/** Called for each key until it returns false. */
export type KeyVisitor = (slot: number) => boolean;

/**
 * Called with consecutive slots until it returns false. `leaf` is null unless the slots are a whole
 * leaf.
 */
export type RunVisitor = (slots: Uint32Array, leaf: TallyHolder | null) => boolean;

/**
 * Key slots (ids) sorted by key, outside the JavaScript heap: an array of leaves with a few hundred
 * slots each. No deeper tree is needed, because the array of leaves stays manageable even with 100
 * million keys.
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

  /** Adds the slot of a new key. */
  add(slot: number, key: Uint8Array): void {
    if (this.#isAfterAll(key)) {
      this.append(slot);
      return;
    }
    const at = this.#leafOf(key);
    const leaf = this.#leafAt(at);
    const position = this.#positionIn(leaf, key);
    leaf.slots.copyWithin(position + 1, position, leaf.count);
    leaf.slots[position] = slot;
    leaf.count += 1;
    leaf.tally = null;
    if (leaf.count === LEAF_MAX) this.#split(at, false);
  }

  /** Adds the slot of a key that is greater than all others. */
  append(slot: number): void {
    const at = this.#leaves.length - 1;
    const leaf = this.#leafAt(at);
    leaf.slots[leaf.count] = slot;
    leaf.count += 1;
    leaf.tally = null;
    if (leaf.count === LEAF_MAX) this.#split(at, true);
  }

  /** Call when a key changes between live and deleted while its slot stays in the leaf. */
  resetTally(key: Uint8Array): void {
    this.#leafAt(this.#leafOf(key)).tally = null;
  }

  /** Removes the slot of a deleted key. The leaf's tally counts only live keys, so it stays valid. */
  remove(slot: number, key: Uint8Array): void {
    const at = this.#leafOf(key);
    const leaf = this.#leafAt(at);
    const position = this.#positionIn(leaf, key);
    assert(leaf.slots[position] === slot, "a key is not at its sorted position");
    leaf.slots.copyWithin(position, position + 1, leaf.count);
    leaf.count -= 1;
    // The first leaf is never removed, because the smallest keys belong there.
    if (leaf.count === 0 && at > 0) this.#leaves.splice(at, 1);
  }

  /**
   * Visits the keys from `key` onwards in ascending order. The visitor must not add or remove keys.
   */
  visitFrom(key: Uint8Array, visit: KeyVisitor): void {
    let at = this.#leafOf(key);
    let position = this.#positionIn(this.#leafAt(at), key);
    for (; at < this.#leaves.length; at++) {
      const { slots, count } = this.#leafAt(at);
      for (; position < count; position++) if (!visit(slots[position] ?? 0)) return;
      position = 0;
    }
  }

  /**
   * Visits the keys below `key` (all if null) in descending order. The visitor must not add or
   * remove keys.
   */
  visitBelow(key: Uint8Array | null, visit: KeyVisitor): void {
    let at = key === null ? this.#leaves.length - 1 : this.#leafOf(key);
    const last = this.#leafAt(at);
    let position = key === null ? last.count : this.#positionIn(last, key);
    for (;;) {
      const { slots } = this.#leafAt(at);
      while (position > 0) {
        position -= 1;
        if (!visit(slots[position] ?? 0)) return;
      }
      if (at === 0) return;
      at -= 1;
      position = this.#leafAt(at).count;
    }
  }

  /**
   * Visits the keys from `key` up to `end`, or to the last key if `end` is null. `visit` is called
   * with one run at a time: the slots of one leaf that are in the range. No run is empty.
   */
  visitRuns(key: Uint8Array, end: Uint8Array | null, visit: RunVisitor): void {
    const first = this.#leafOf(key);
    const last = end === null ? this.#leaves.length - 1 : this.#leafOf(end);
    for (let at = first; at <= last; at++) {
      const leaf = this.#leafAt(at);
      const from = at === first ? this.#positionIn(leaf, key) : 0;
      const to = at === last && end !== null ? this.#positionIn(leaf, end) : leaf.count;
      const leafIfComplete = to - from === leaf.count ? leaf : null;
      if (from < to && !visit(leaf.slots.subarray(from, to), leafIfComplete)) return;
    }
  }

  /** Measures the range from `key` up to `end` (null: all) without visiting its keys. */
  extentOf(key: Uint8Array, end: Uint8Array | null): Extent {
    const first = this.#leafOf(key);
    const last = end === null ? this.#leaves.length - 1 : this.#leafOf(end);
    const leaves = Math.max(0, last - first + 1);
    const measured = Math.min(leaves, MEASURED_LEAVES_MAX);
    let slots = (leaves - measured) * LEAF_MAX;
    let liveKeys = slots;
    for (let at = first; at < first + measured; at++) {
      const leaf = this.#leafAt(at);
      const from = at === first ? this.#positionIn(leaf, key) : 0;
      const to = at === last && end !== null ? this.#positionIn(leaf, end) : leaf.count;
      const count = Math.max(0, to - from);
      slots += count;
      liveKeys += Math.min(count, leaf.tally?.existing ?? count);
    }
    return { leaves, slots, existing: liveKeys };
  }

  /** Keys often arrive in ascending order, and can then be appended without a search. */
  #isAfterAll(key: Uint8Array): boolean {
    const { slots, count } = this.#leafAt(this.#leaves.length - 1);
    return count > 0 && this.#keys.compare(slots[count - 1] ?? 0, key) < 0;
  }

  /** Index of the leaf where `key` belongs. */
  #leafOf(key: Uint8Array): number {
    let low = 0;
    let high = this.#leaves.length;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#leafAt(middle).lowerBound, key) <= 0) low = middle;
      else high = middle;
    }
    return low;
  }

  /** Position of the first key in the leaf that is not less than `key`. */
  #positionIn({ slots, count }: Leaf, key: Uint8Array): number {
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#keys.compare(slots[middle] ?? 0, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Splits a full leaf in half. If keys are arriving in ascending order, only the last key moves,
   * so that the old leaf stays almost full.
   */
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

function newLeaf(lowerBound: Uint8Array): Leaf {
  return { lowerBound, slots: new Uint32Array(LEAF_MAX), count: 0, tally: null };
}
