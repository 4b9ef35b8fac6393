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
    let remainingBytes = Math.min(maxBytes, this.#length);
    this.#length -= remainingBytes;
    let consumedChunks = 0;
    for (const chunk of this.#chunks) {
      if (remainingBytes === 0) break;
      const part = chunk.subarray(0, remainingBytes);
      taken.push(part);
      remainingBytes -= part.length;
      if (part.length < chunk.length) this.#chunks[consumedChunks] = chunk.subarray(part.length);
      else consumedChunks++;
    }
    this.#chunks.splice(0, consumedChunks);
    const [firstChunk] = taken;
    return firstChunk !== undefined && taken.length === 1 ? firstChunk : Buffer.concat(taken);
  }

  clear(): void {
    this.#chunks = [];
    this.#length = 0;
  }
}
