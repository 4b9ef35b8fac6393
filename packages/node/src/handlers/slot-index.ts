import type { LeanObject } from "@quorate/wire";
import { type Keyed, SEARCHES_PER_INDEX } from "./patches.ts";

/**
 * A call's native copy of the long lean object that it keeps searching. There is only one, because
 * a call that scans the state would otherwise need the memory that lean objects save.
 */
export class SlotIndex {
  #base: LeanObject | null = null;
  #searchCount = 0;
  #map: Map<unknown, unknown> | undefined;
  #set: Set<unknown> | undefined;

  /** What to search in place of `base`. */
  of(base: LeanObject): Keyed {
    if (base.table !== null || base.size <= SEARCHES_PER_INDEX) return base;
    this.#turnTo(base);
    return ++this.#searchCount <= SEARCHES_PER_INDEX ? base : (this.#map ??= new Map(base));
  }

  nativeSet(base: LeanObject): object {
    if (base.table !== null) return base.table;
    this.#turnTo(base);
    return (this.#set ??= new Set(base.keys()));
  }

  #turnTo(base: LeanObject): void {
    if (this.#base === base) return;
    [this.#base, this.#searchCount, this.#map, this.#set] = [base, 0, undefined, undefined];
  }
}
