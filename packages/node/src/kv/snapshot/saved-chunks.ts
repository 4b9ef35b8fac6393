import type { Clock } from "../../ports/clock.ts";

/** The serialized state of a user's state machine at one log index, as a queue of non-empty chunks. */
export interface SavedChunks {
  /**
   * Removes and returns the next chunk, which stays valid until the next call of `fill`. Null if it
   * is not ready yet, or at the end.
   */
  take(): Uint8Array | null;
  /** Whether all chunks have been taken. */
  readonly isEnded: boolean;
  /**
   * Prepares more chunks. Returns null if data is ready for `take`, or else a promise to wait for.
   * If this method is absent, data is always ready. See `StateSnapshot.fill`.
   */
  fill?(clock: Clock): Promise<void> | null;
  release?(): void;
}

/**
 * Wraps an array as a queue. Each chunk is removed from the array when it is taken, so that it can
 * be freed.
 */
export function queueOf(chunks: Uint8Array[]): SavedChunks {
  chunks.reverse();
  return {
    take: () => chunks.pop() ?? null,
    get isEnded() {
      return chunks.length === 0;
    },
  };
}
