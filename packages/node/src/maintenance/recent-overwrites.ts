/** An overwrite's weight falls to 1/e in this time. */
const DECAY_MS = 20_000;

/** The bytes that were overwritten lately. */
export class RecentOverwrites {
  #last: { readonly atMs: number; readonly totalBytes: number } | null = null;
  #bytes = 0;

  /** @param totalBytes The store's `overwrittenBytes`. */
  measure(totalBytes: number, atMs: number): number {
    const last = this.#last ?? { atMs, totalBytes };
    this.#last = { atMs, totalBytes };
    const weight = Math.exp((last.atMs - atMs) / DECAY_MS);
    this.#bytes = this.#bytes * weight + totalBytes - last.totalBytes;
    return this.#bytes;
  }

  /** Needed because the store may be replaced, which resets its counter. */
  clear(): void {
    this.#last = null;
    this.#bytes = 0;
  }
}
