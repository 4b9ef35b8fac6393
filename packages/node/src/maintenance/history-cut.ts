import type { OldVersions } from "../kv/mvcc/version-store.ts";
import { NONE } from "../kv/mvcc/version-table.ts";

/** Changes examined per call, which takes about 10 ms. That outpaces the writes between two calls. */
export const STEP_CHANGES = 131_072;

/** What a version counts. */
type SizeOf = (store: OldVersions, version: number) => number;

/** The changes from `start` to `next` free `bytes`. */
interface Walk {
  readonly store: OldVersions;
  readonly start: number;
  next: number;
  bytes: number;
}

/**
 * Finds the least compaction that brings the history within a size. It adds up what the sweep would
 * free, from the oldest change on. Revisions differ too much in size for an estimate: one that cut
 * a little too far could discard a mass delete.
 */
export class HistoryCut {
  readonly #sizeOf: SizeOf;
  /** The next call continues it, unless the sweep has moved. */
  #unfinished: Walk | null = null;

  constructor(sizeOf: SizeOf) {
    this.#sizeOf = sizeOf;
  }

  /** The oldest revision to keep to free `excessBytes`, or 0. If much has to go, it takes several calls. */
  oldestWithout(store: OldVersions, excessBytes: number): number {
    const { changes } = store;
    const { start } = changes;
    const last = this.#unfinished;
    const continues = excessBytes > 0 && last?.store === store && last.start === start;
    const walk = continues ? last : { store, start, next: start, bytes: 0 };
    const end = Math.min(changes.end, walk.next + STEP_CHANGES);
    for (; walk.bytes < excessBytes && walk.next < end; walk.next++) {
      walk.bytes += this.#freedBy(store, changes.versionAt(walk.next));
    }
    this.#unfinished = walk.bytes < excessBytes && walk.next < changes.end ? walk : null;
    return walk.bytes === 0 ? 0 : changes.revisionAt(walk.next - 1) + 1;
  }

  /** Lets go of the store, which a snapshot may replace. */
  clear(): void {
    this.#unfinished = null;
  }

  #freedBy(store: OldVersions, version: number): number {
    const older = store.olderOf(version);
    const olderBytes = older === NONE ? 0 : this.#sizeOf(store, older);
    // A deletion that a put has followed is freed with that put's change.
    if (!store.isDeletion(version) || !store.isNewest(version)) return olderBytes;
    return olderBytes + this.#sizeOf(store, version);
  }
}
