import { assert } from "../../raft/index.ts";

const CHUNK_BITS = 12;
const CHANGES_PER_CHUNK = 1 << CHUNK_BITS;

interface Chunk {
  readonly revisions: Float64Array;
  readonly versions: Uint32Array;
}

/**
 * The store's changes in order, until they are compacted and freed. Each change is stored as two
 * numbers: `revision` and `version`. Here `version` is the id of the record that the change
 * created, not etcd's per-key counter. A change is addressed by its position, a sequence number
 * that is fixed and never reused.
 */
export class ChangeLog {
  readonly #chunks: Chunk[] = [];
  /** Position of the first change in the first chunk. */
  #firstChunkPosition = 0;
  #start = 0;
  #end = 0;
  /** Readers see only the changes before this position. Infinity if none are hidden. */
  firstHiddenPosition: number = Infinity;

  /** Position of the oldest change. */
  get start(): number {
    return this.#start;
  }

  /** The position just past the newest visible change. */
  get end(): number {
    return Math.min(this.#end, this.firstHiddenPosition);
  }

  get reservedBytes(): number {
    return this.#chunks.length * CHANGES_PER_CHUNK * 12;
  }

  push(revision: number, version: number): void {
    const offset = this.#offsetInChunk(this.#end);
    if (offset === 0) {
      const revisions = new Float64Array(CHANGES_PER_CHUNK);
      this.#chunks.push({ revisions, versions: new Uint32Array(CHANGES_PER_CHUNK) });
    }
    const { revisions, versions } = this.#chunkOf(this.#end);
    revisions[offset] = revision;
    versions[offset] = version;
    this.#end += 1;
  }

  /** Drops the changes, but not their positions, so that the log does not look empty. */
  discard(): void {
    this.#chunks.length = 0;
  }

  /** Removes the oldest change. */
  shift(): void {
    assert(this.#start < this.#end, "there is no change to remove");
    this.#start += 1;
    if (this.#start - this.#firstChunkPosition < CHANGES_PER_CHUNK) return;
    this.#chunks.shift();
    this.#firstChunkPosition += CHANGES_PER_CHUNK;
  }

  revisionAt(position: number): number {
    return this.#chunkOf(position).revisions[this.#offsetInChunk(position)] ?? 0;
  }

  versionAt(position: number): number {
    return this.#chunkOf(position).versions[this.#offsetInChunk(position)] ?? 0;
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

  #chunkOf(position: number): Chunk {
    const chunk =
      this.#chunks[Math.floor((position - this.#firstChunkPosition) / CHANGES_PER_CHUNK)];
    assert(chunk !== undefined, "no change has this position");
    return chunk;
  }

  #offsetInChunk(position: number): number {
    return (position - this.#firstChunkPosition) % CHANGES_PER_CHUNK;
  }
}
