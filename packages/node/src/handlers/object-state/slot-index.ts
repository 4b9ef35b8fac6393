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
    index.searchCount += 1;
    if (index.searchCount <= SEARCHES_PER_INDEX) return base;
    index.map ??= new Map(base);
    return index.map;
  }

  nativeSet(base: LeanObject): object {
    if (base.table !== null) return base.table;
    // A short Set is quick to copy, and must not displace a long one.
    if (base.size <= SEARCHES_PER_INDEX) return new Set(base.keys());
    const index = this.#indexOf(base);
    index.set ??= new Set(base.keys());
    return index.set;
  }

  #indexOf(base: LeanObject): Index {
    let index = this.#indexes.find((one) => one.base === base);
    if (index === undefined) {
      index = { base, searchCount: 0 };
      this.#indexes.push(index);
      if (this.#indexes.length > INDEXES_MAX) this.#indexes.shift();
    }
    return index;
  }
}
