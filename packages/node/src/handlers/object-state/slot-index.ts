import type { LeanObject } from "@quorate/wire";
import { type Keyed, SEARCHES_PER_INDEX } from "./patches.ts";

/** Enough for a loop over a few objects. With many, a scan would need the memory that lean objects save. */
const INDEXES_MAX = 4;

interface Index {
  readonly base: LeanObject;
  searchCount: number;
  map?: Map<unknown, unknown>;
  set?: Set<unknown>;
}

/** A call's native copies of the long lean objects that it keeps searching. */
export class SlotIndex {
  /** Oldest first. */
  readonly #indexes: Index[] = [];

  /** What to search in place of `base`. */
  of(base: LeanObject): Keyed {
    if (base.table !== null || base.size <= SEARCHES_PER_INDEX) return base;
    const index = this.#indexOf(base);
    return ++index.searchCount <= SEARCHES_PER_INDEX ? base : (index.map ??= new Map(base));
  }

  nativeSet(base: LeanObject): object {
    if (base.table !== null) return base.table;
    // A short Set is quick to copy, and must not displace a long one.
    if (base.size <= SEARCHES_PER_INDEX) return new Set(base.keys());
    return (this.#indexOf(base).set ??= new Set(base.keys()));
  }

  #indexOf(base: LeanObject): Index {
    let index = this.#indexes.find((one) => one.base === base);
    if (index === undefined) {
      index = { base, searchCount: 0 };
      if (this.#indexes.push(index) > INDEXES_MAX) this.#indexes.shift();
    }
    return index;
  }
}
