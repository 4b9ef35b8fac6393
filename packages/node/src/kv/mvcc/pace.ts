import type { KeyRange } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import { type VersionVisitor, visitRangeUntilWorkLimit } from "./key-range.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";

/**
 * Tells a long computation on the store when to yield to the event loop. While the computation is
 * suspended, the store may free compacted history and move values in memory. After a yield, the
 * computation must therefore look up keys again, and drop any views of stored bytes. It may keep
 * the id of a key's version, unless that version has been compacted.
 */
export class Pacer {
  readonly #store: VersionStore;
  #yieldAtWork = Infinity;

  constructor(store: VersionStore) {
    this.#store = store;
  }

  get shouldYield(): boolean {
    return this.#store.work >= this.#yieldAtWork;
  }

  /**
   * Resumes the generator `steps` until it has spent about `work` units of estimated CPU cost (see
   * ports/work.ts). With Infinity, it runs to completion.
   */
  run<Result>(steps: Steps<Result>, work: number): IteratorResult<void, Result> {
    this.#yieldAtWork = this.#store.work + work;
    return steps.next();
  }

  /** Visits the version that each key in a range had at `moment`, in key order. */
  *visit(range: KeyRange, moment: RevisionPoint, visitor: VersionVisitor): Steps<void> {
    for (let rest: KeyRange | null = range; ; yield) {
      rest = visitRangeUntilWorkLimit(
        this.#store,
        { range: rest, moment, workLimit: this.#yieldAtWork },
        visitor,
      );
      if (rest === null) return;
    }
  }
}
