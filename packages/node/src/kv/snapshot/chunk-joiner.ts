/**
 * Until the total reaches this size, added parts are kept in a plain array instead of in resizable
 * buffers. Such parts briefly take twice their memory when `take` copies them. For so little data,
 * that is cheaper than allocating a resizable buffer.
 */
const INITIAL_PARTS_BYTES = 2 * 1024 * 1024;
const SEGMENT_BYTES = 4 * 1024 * 1024;

/**
 * Concatenates byte arrays of unknown total size, without needing twice that size in memory. Most
 * parts are collected in resizable buffers. `take` shrinks each buffer to zero right after copying
 * it to the result. That frees its memory at once, without waiting for garbage collection.
 */
export class ChunkJoiner {
  sizeBytes = 0;
  /** The parts that were added before the total reached `INITIAL_PARTS_BYTES`. */
  readonly #initialParts: Uint8Array[] = [];
  readonly #segments: ArrayBuffer[] = [];

  /** Takes ownership of `part`. */
  add(part: Uint8Array): void {
    if (this.sizeBytes < INITIAL_PARTS_BYTES) this.#initialParts.push(part);
    else this.#append(part);
    this.sizeBytes += part.length;
  }

  /** Keeps no reference to `part`. */
  addCopy(part: Uint8Array): void {
    this.add(this.sizeBytes < INITIAL_PARTS_BYTES ? new Uint8Array(part) : part);
  }

  /**
   * Returns the concatenated parts, and empties the joiner. Unlike `Buffer.concat`, it never
   * returns a slice of Node's shared buffer pool.
   */
  take(): Buffer {
    const { sizeBytes } = this;
    const initialParts = this.#initialParts.splice(0);
    this.sizeBytes = 0;
    const [first] = initialParts;
    if (first?.length === sizeBytes && first.buffer.byteLength === sizeBytes) {
      return Buffer.from(first.buffer);
    }
    // The new buffer's pages take physical memory only once they are written.
    const result = Buffer.alloc(sizeBytes);
    let at = 0;
    for (const part of initialParts) {
      result.set(part, at);
      at += part.length;
    }
    for (const segment of this.#segments.splice(0)) {
      result.set(new Uint8Array(segment), at);
      at += segment.byteLength;
      segment.resize(0);
    }
    return result;
  }

  #append(part: Uint8Array): void {
    let segment = this.#segments.at(-1);
    if (segment === undefined || segment.byteLength + part.length > segment.maxByteLength) {
      segment = new ArrayBuffer(0, { maxByteLength: Math.max(SEGMENT_BYTES, part.length) });
      this.#segments.push(segment);
    }
    const at = segment.byteLength;
    segment.resize(at + part.length);
    new Uint8Array(segment).set(part, at);
  }
}
