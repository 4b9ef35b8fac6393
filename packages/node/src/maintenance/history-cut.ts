import type { OldVersions } from "../kv/mvcc/version-store.ts";

/** Changes examined per call, which takes about 10 ms. That outpaces the writes between two calls. */
const STEP_CHANGES = 131_072;

/** What the change that made `version` counts. */
export type SizeOf = (store: OldVersions, version: number) => number;

/** The changes from `start` to `next` count `bytes`. */
interface Walk {
  readonly start: number;
  next: number;
  bytes: number;
}

/**
 * Adds up the oldest changes. Revisions differ too much in size for an estimate: one that cut a little
 * too far could discard a mass delete.
 */
export class HistoryCut {
  readonly #sizeOf: SizeOf;
  /** The next call continues it, unless the sweep has moved, or a snapshot has replaced the store. */
  readonly #unfinished = new WeakMap<OldVersions, Walk>();

  constructor(sizeOf: SizeOf) {
    this.#sizeOf = sizeOf;
  }

  /** The revision at which they reach `excessBytes`, or -1 without an excess. A long way takes several calls. */
  revisionAfter(store: OldVersions, excessBytes: number): number {
    const { changes } = store;
    const { start } = changes;
    const last = this.#unfinished.get(store);
    const continues = last?.start === start && last.bytes < excessBytes;
    const walk = continues ? last : { start, next: start, bytes: 0 };
    this.#unfinished.set(store, walk);
    const end = Math.min(changes.end, walk.next + STEP_CHANGES);
    for (; walk.bytes < excessBytes && walk.next < end; walk.next++) {
      walk.bytes += this.#sizeOf(store, changes.versionAt(walk.next));
    }
    if (walk.bytes >= excessBytes || walk.next === changes.end) this.#unfinished.delete(store);
    return walk.bytes === 0 ? -1 : changes.revisionAt(walk.next - 1);
  }
}
