import type { KvStateMachine } from "../kv/kv-state-machine.ts";

/** An overwrite's weight falls to 1/e in this time. */
const DECAY_MS = 20_000;

/** The bytes that were overwritten lately. Neither new keys nor deletes count. */
export class RecentOverwrites {
  #last: { atMs: number; payloadBytes: number; supersededBytes: number } | null = null;
  #bytes = 0;

  /** Call often: a delete and new keys between the same two calls look like overwrites. */
  measure(
    { payloadBytes, supersededBytes }: Pick<KvStateMachine, "payloadBytes" | "supersededBytes">,
    atMs: number,
  ): number {
    const now = { atMs, payloadBytes, supersededBytes };
    const last = this.#last ?? now;
    this.#last = now;
    const deletedBytes = Math.max(0, last.payloadBytes - payloadBytes);
    const newBytes = Math.max(0, supersededBytes - last.supersededBytes - deletedBytes);
    this.#bytes = this.#bytes * Math.exp((last.atMs - atMs) / DECAY_MS) + newBytes;
    return this.#bytes;
  }

  /** Needed because the store may be replaced, which resets its counter. */
  clear(): void {
    this.#last = null;
    this.#bytes = 0;
  }
}
