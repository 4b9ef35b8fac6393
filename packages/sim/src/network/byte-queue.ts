/** A FIFO of bytes that are added and removed in chunks of any size. */
export class ByteQueue {
  #chunks: Uint8Array[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
  }

  /** Removes and returns up to `maxBytes` bytes. */
  take(maxBytes: number): Uint8Array {
    const taken: Uint8Array[] = [];
    let missing = Math.min(maxBytes, this.#length);
    this.#length -= missing;
    let used = 0;
    for (const chunk of this.#chunks) {
      if (missing === 0) break;
      const part = chunk.subarray(0, missing);
      taken.push(part);
      missing -= part.length;
      if (part.length < chunk.length) this.#chunks[used] = chunk.subarray(part.length);
      else used++;
    }
    this.#chunks.splice(0, used);
    const [only] = taken;
    return only !== undefined && taken.length === 1 ? only : Buffer.concat(taken);
  }

  clear(): void {
    this.#chunks = [];
    this.#length = 0;
  }
}
