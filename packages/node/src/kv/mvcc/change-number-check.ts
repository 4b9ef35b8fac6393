import { StateHash } from "../primitives/state-hash.ts";

/**
 * The check keeps one counter per revision, in chunks of this many. Chunks are allocated on demand,
 * because a damaged snapshot header may claim a huge range of revisions.
 */
const REVISIONS_PER_CHUNK = 256;

/**
 * Checks that a snapshot's changes within each revision are numbered 0, 1, 2, … without gaps or
 * repeats. The changes arrive in key order, so their numbers come in any order.
 * Instead of storing the numbers, it counts each revision's arrivals and keeps an order-independent
 * hash. Each change adds its own number to the hash, and removes its arrival position. For example,
 * changes numbered 2, 0, 1 add those numbers and remove 0, 1, 2. So the hash ends up empty if the
 * numbering is correct.
 */
export class SubRevisionCheck {
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  readonly #compactRevision: number;
  readonly #arrivalCountsByChunk = new Map<number, Uint32Array>();
  readonly #hashInput = new Float64Array(2);
  readonly #hashAtCompaction = new StateHash();
  readonly #hashAfterCompaction = new StateHash();
  #totalChanges = 0;

  /** The changes belong to revisions `firstRevision` to `lastRevision`. */
  constructor(firstRevision: number, lastRevision: number, compactRevision: number) {
    this.#firstRevision = firstRevision;
    this.#lastRevision = lastRevision;
    this.#compactRevision = compactRevision;
  }

  /** Whether the revisions after `compactRevision` have all their changes. */
  get isComplete(): boolean {
    // Expect at least one change per revision, except for the first revision, whose changes may
    // have been freed.
    return (
      this.#hashAfterCompaction.isEmpty &&
      this.#lastRevision - this.#firstRevision <= this.#totalChanges
    );
  }

  /**
   * Whether `compactRevision` lacks some of its changes. That can happen in a snapshot written by
   * release 0.2.0: if that revision changed a key more than once, only the last change was saved.
   * No read could see the missing changes, so such a snapshot is accepted.
   */
  get hasGapsAtCompaction(): boolean {
    return !this.#hashAtCompaction.isEmpty;
  }

  /**
   * Counts the change that has the number `changeNumber` within `revision`. Returns false if the
   * revision is out of range.
   */
  add(revision: number, changeNumber: number): boolean {
    if (revision < this.#firstRevision || revision > this.#lastRevision) return false;
    const offset = revision - this.#firstRevision;
    const counts = this.#chunkOf(Math.floor(offset / REVISIONS_PER_CHUNK));
    const arrivalPosition = counts[offset % REVISIONS_PER_CHUNK] ?? 0;
    counts[offset % REVISIONS_PER_CHUNK] = arrivalPosition + 1;
    this.#totalChanges += 1;
    if (changeNumber === arrivalPosition) return true;
    const hash =
      revision === this.#compactRevision ? this.#hashAtCompaction : this.#hashAfterCompaction;
    const hashInput = this.#hashInput;
    hashInput[0] = revision;
    hashInput[1] = changeNumber;
    hash.add(hashInput);
    hashInput[1] = arrivalPosition;
    hash.remove(hashInput);
    return true;
  }

  #chunkOf(chunkIndex: number): Uint32Array {
    const existingChunk = this.#arrivalCountsByChunk.get(chunkIndex);
    if (existingChunk !== undefined) return existingChunk;
    const counts = new Uint32Array(REVISIONS_PER_CHUNK);
    this.#arrivalCountsByChunk.set(chunkIndex, counts);
    return counts;
  }
}
