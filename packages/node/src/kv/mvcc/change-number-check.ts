import { StateHash } from "../primitives/state-hash.ts";

/**
 * The check keeps one counter per revision, in chunks of this many. Chunks are allocated on demand,
 * because a damaged snapshot header may claim a huge range of revisions.
 */
const CHUNK_REVISIONS = 256;

/**
 * Checks that a snapshot's changes within each revision are numbered 0, 1, 2, … without gaps or
 * repeats. The changes arrive in key order, so their numbers come in any order.
 * Instead of storing the numbers, it counts each revision's arrivals and keeps an order-independent
 * hash. Each change adds its own number to the hash, and removes its arrival position. For example,
 * changes numbered 2, 0, 1 add those numbers and remove 0, 1, 2. So the hash ends up empty if the
 * numbering is correct.
 */
export class ChangeNumberCheck {
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  readonly #compactRevision: number;
  readonly #counts = new Map<number, Uint32Array>();
  readonly #hashInput = new Float64Array(2);
  readonly #hashAtCompaction = new StateHash();
  readonly #hashAfterCompaction = new StateHash();
  #total = 0;

  /** The changes belong to revisions `first` to `last`. */
  constructor(first: number, last: number, compactRevision: number) {
    this.#firstRevision = first;
    this.#lastRevision = last;
    this.#compactRevision = compactRevision;
  }

  /** Whether the revisions after the compaction point have all their changes. */
  get isComplete(): boolean {
    // Expect at least one change per revision, except for the first revision, whose changes may
    // have been freed.
    return (
      this.#hashAfterCompaction.isEmpty && this.#lastRevision - this.#firstRevision <= this.#total
    );
  }

  /**
   * Whether changes are missing from the revision at the compaction point. That can happen in a
   * snapshot written by release 0.2.0: if this revision changed a key more than once, only the last
   * change was saved. No read could see the missing changes, so such a snapshot is accepted.
   */
  get hasGapsAtCompaction(): boolean {
    return !this.#hashAtCompaction.isEmpty;
  }

  /**
   * Counts the change that has the number `sub` within `revision`. Returns false if the revision is
   * out of range.
   */
  add(revision: number, sub: number): boolean {
    if (revision < this.#firstRevision || revision > this.#lastRevision) return false;
    const offset = revision - this.#firstRevision;
    const counts = this.#chunkOf(Math.floor(offset / CHUNK_REVISIONS));
    const count = counts[offset % CHUNK_REVISIONS] ?? 0;
    counts[offset % CHUNK_REVISIONS] = count + 1;
    this.#total += 1;
    if (sub === count) return true;
    const hash =
      revision === this.#compactRevision ? this.#hashAtCompaction : this.#hashAfterCompaction;
    const hashInput = this.#hashInput;
    hashInput[0] = revision;
    hashInput[1] = sub;
    hash.add(hashInput);
    hashInput[1] = count;
    hash.remove(hashInput);
    return true;
  }

  #chunkOf(number: number): Uint32Array {
    const known = this.#counts.get(number);
    if (known !== undefined) return known;
    const counts = new Uint32Array(CHUNK_REVISIONS);
    this.#counts.set(number, counts);
    return counts;
  }
}
