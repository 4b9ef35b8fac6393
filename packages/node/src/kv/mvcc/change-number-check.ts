import { StateHash } from "../primitives/state-hash.ts";

/**
 * `SubRevisionCheck` counts the changes of each revision. The counters are stored in chunks of this
 * size. Chunks are allocated on demand, because a damaged snapshot header may claim a huge range of
 * revisions.
 */
const REVISIONS_PER_CHUNK = 256;

/**
 * Checks a snapshot's sub-revisions: the changes within each revision must be numbered 0, 1, 2, …
 * without gaps or repeats. The snapshot is read in key order, so the sub-revisions come in any
 * order.
 *
 * Instead of storing them, the check keeps a hash of a set, to which numbers can be added and from
 * which they can be removed in any order. For each change, it adds the sub-revision, and removes
 * the count of that revision's changes read before. For example, the sub-revisions 2, 0, 1 add
 * those numbers and remove 0, 1, 2. If the numbering is correct, everything cancels out and the
 * hash ends up empty.
 */
export class SubRevisionCheck {
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  readonly #compactRevision: number;
  readonly #changeCountsByChunk = new Map<number, Uint32Array>();
  readonly #hashInput = new Float64Array(2);
  readonly #compactRevisionHash = new StateHash();
  readonly #laterRevisionsHash = new StateHash();
  #totalChanges = 0;

  /** The changes belong to revisions `firstRevision` to `lastRevision`. */
  constructor(firstRevision: number, lastRevision: number, compactRevision: number) {
    this.#firstRevision = firstRevision;
    this.#lastRevision = lastRevision;
    this.#compactRevision = compactRevision;
  }

  /** Whether the revisions after `compactRevision` have all their changes. */
  get isComplete(): boolean {
    // Expect at least one change per revision, except for the first revision, whose changes
    // compaction may have removed.
    return (
      this.#laterRevisionsHash.isEmpty &&
      this.#lastRevision - this.#firstRevision <= this.#totalChanges
    );
  }

  /**
   * Whether `compactRevision` lacks some of its changes. That can happen in a snapshot written by
   * release 0.2.0: if that revision changed a key more than once, only the last change was saved.
   * No read could see the missing changes, so such a snapshot is accepted.
   */
  get hasGapsInCompactRevision(): boolean {
    return !this.#compactRevisionHash.isEmpty;
  }

  /** Records one change. Returns false if `revision` is out of range. */
  add(revision: number, subRevision: number): boolean {
    if (revision < this.#firstRevision || revision > this.#lastRevision) return false;
    const offset = revision - this.#firstRevision;
    const counts = this.#getOrCreateChunk(Math.floor(offset / REVISIONS_PER_CHUNK));
    const changesReadBefore = counts[offset % REVISIONS_PER_CHUNK] ?? 0;
    counts[offset % REVISIONS_PER_CHUNK] = changesReadBefore + 1;
    this.#totalChanges += 1;
    if (subRevision === changesReadBefore) return true;
    const hash =
      revision === this.#compactRevision ? this.#compactRevisionHash : this.#laterRevisionsHash;
    const hashInput = this.#hashInput;
    hashInput[0] = revision;
    hashInput[1] = subRevision;
    hash.add(hashInput);
    hashInput[1] = changesReadBefore;
    hash.remove(hashInput);
    return true;
  }

  #getOrCreateChunk(chunkIndex: number): Uint32Array {
    const existingChunk = this.#changeCountsByChunk.get(chunkIndex);
    if (existingChunk !== undefined) return existingChunk;
    const counts = new Uint32Array(REVISIONS_PER_CHUNK);
    this.#changeCountsByChunk.set(chunkIndex, counts);
    return counts;
  }
}
