/** An overwrite's weight falls to 1/e in this time. */
const DECAY_MS = 20_000;

interface Totals {
  readonly payloadBytes: number;
  readonly replacedBytes: number;
}

/** The bytes that were overwritten lately, or deleted while as many were put. A delete alone does not count. */
export class RecentOverwrites {
  #last: (Totals & { readonly atMs: number }) | null = null;
  #bytes = 0;

  measure({ payloadBytes, replacedBytes }: Totals, atMs: number): number {
    const now = { atMs, payloadBytes, replacedBytes };
    const last = this.#last ?? now;
    this.#last = now;
    const fallBytes = Math.max(0, last.payloadBytes - payloadBytes);
    const weight = Math.exp((last.atMs - atMs) / DECAY_MS);
    this.#bytes = this.#bytes * weight + replacedBytes - last.replacedBytes - fallBytes;
    return this.#bytes;
  }

  /** Needed because the store may be replaced, which resets its counter. */
  clear(): void {
    this.#last = null;
    this.#bytes = 0;
  }
}
