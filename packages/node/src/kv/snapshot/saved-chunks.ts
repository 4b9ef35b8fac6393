import type { Clock } from "../../ports/clock.ts";

/** An application's state at one log index, as a queue of non-empty chunks. */
export interface SavedChunks {
  /** Removes the next chunk, which is valid until `fill`. Null if it is not ready, or at the end. */
  take(): Uint8Array | null;
  /** Whether all chunks have been taken. */
  readonly isEnded: boolean;
  /** See `StateSnapshot.fill`. */
  fill?(clock: Clock): Promise<void> | null;
  release?(): void;
}

/** Empties `chunks` as they are taken, so that each can be freed. */
export function queueOf(chunks: Uint8Array[]): SavedChunks {
  chunks.reverse();
  return {
    take: () => chunks.pop() ?? null,
    get isEnded() {
      return chunks.length === 0;
    },
  };
}
