import { assert } from "../../raft/index.ts";

const CHUNK_BITS = 12;
const CHUNK_CHANGES = 1 << CHUNK_BITS;

interface Chunk {
  readonly revisions: Float64Array;
  readonly versions: Uint32Array;
}

/**
 * The store's changes in order, until they are compacted and freed. Each change is a pair: its
 * revision, and the numeric id of the key version that it created. A change is addressed by its
 * position, a sequence number that never changes and is never reused.
 */
export class ChangeLog {
  readonly #chunks: Chunk[] = [];
  /** Position of the first change in the first chunk. */
  #chunksStart = 0;
  #start = 0;
  #end = 0;
  /** Readers do not see the changes from this position on. */
  hiddenFrom: number = Infinity;

  /** Position of the oldest change. */
  get start(): number {
    return this.#start;
  }

  /** Position of the next change. */
  get end(): number {
    return Math.min(this.#end, this.hiddenFrom);
  }

  get reservedBytes(): number {
    return this.#chunks.length * CHUNK_CHANGES * 12;
  }

  push(revision: number, version: number): void {
    const offset = this.#offset(this.#end);
    if (offset === 0) {
      const revisions = new Float64Array(CHUNK_CHANGES);
      this.#chunks.push({ revisions, versions: new Uint32Array(CHUNK_CHANGES) });
    }
    const { revisions, versions } = this.#chunkOf(this.#end);
    revisions[offset] = revision;
    versions[offset] = version;
    this.#end += 1;
  }

  /** Removes the oldest change. */
  shift(): void {
    assert(this.#start < this.#end, "there is no change to remove");
    this.#start += 1;
    if (this.#start - this.#chunksStart < CHUNK_CHANGES) return;
    this.#chunks.shift();
    this.#chunksStart += CHUNK_CHANGES;
  }

  revisionAt(at: number): number {
    return this.#chunkOf(at).revisions[this.#offset(at)] ?? 0;
  }

  versionAt(at: number): number {
    return this.#chunkOf(at).versions[this.#offset(at)] ?? 0;
  }

  /** Position of the first change at or after `revision`. */
  placeOf(revision: number): number {
    let low = this.#start;
    let high = this.end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.revisionAt(middle) < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #chunkOf(at: number): Chunk {
    const chunk = this.#chunks[Math.floor((at - this.#chunksStart) / CHUNK_CHANGES)];
    assert(chunk !== undefined, "no change has this position");
    return chunk;
  }

  #offset(at: number): number {
    return (at - this.#chunksStart) % CHUNK_CHANGES;
  }
}
