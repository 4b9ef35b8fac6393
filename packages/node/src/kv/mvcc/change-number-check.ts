import { StateHash } from "../primitives/state-hash.ts";

/**
 * Counters are allocated in chunks on demand, because a damaged snapshot header may claim a huge
 * range of revisions.
 */
const CHUNK_REVISIONS = 256;

/**
 * Checks that a snapshot's changes within each revision are numbered 0, 1, 2, … without gaps or
 * repeats, although they arrive in key order. It keeps one counter per revision. The nth change to
 * arrive adds its own number to a set hash and removes n, so the hash ends up empty if the numbers
 * are a permutation of 0, 1, 2, …
 */
export class ChangeNumberCheck {
  readonly #first: number;
  readonly #last: number;
  readonly #compactRevision: number;
  readonly #counts = new Map<number, Uint32Array>();
  readonly #member = new Float64Array(2);
  readonly #atCompaction = new StateHash();
  readonly #later = new StateHash();
  #total = 0;

  /** The changes belong to revisions `first` to `last`. */
  constructor(first: number, last: number, compactRevision: number) {
    this.#first = first;
    this.#last = last;
    this.#compactRevision = compactRevision;
  }

  /** Whether the revisions after the compaction point have all their changes. */
  get isComplete(): boolean {
    // Every revision changed something, although the first one's changes may have been freed.
    return this.#later.isEmpty && this.#last - this.#first <= this.#total;
  }

  /**
   * If the revision at the compaction point changed a key more than once, 0.2.0 saved only the last
   * of those changes. No read can see the others, so such a snapshot is loaded.
   */
  get hasGapsAtCompaction(): boolean {
    return !this.#atCompaction.isEmpty;
  }

  /** Counts change `sub` of `revision`. Returns false if the revision is out of range. */
  add(revision: number, sub: number): boolean {
    if (revision < this.#first || revision > this.#last) return false;
    const offset = revision - this.#first;
    const counts = this.#chunkOf(Math.floor(offset / CHUNK_REVISIONS));
    const count = counts[offset % CHUNK_REVISIONS] ?? 0;
    counts[offset % CHUNK_REVISIONS] = count + 1;
    this.#total += 1;
    if (sub === count) return true;
    const hash = revision === this.#compactRevision ? this.#atCompaction : this.#later;
    const member = this.#member;
    member[0] = revision;
    member[1] = sub;
    hash.add(member);
    member[1] = count;
    hash.remove(member);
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
