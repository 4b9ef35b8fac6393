import type { LogEntry, LogIndex } from "@quorate/wire";
import type { PersistBatch, RecoveredState } from "../raft/index.ts";

/** At least one entry, or the reason why the first one cannot be read. */
export type ReadResult = readonly LogEntry[] | Error;

/**
 * Stable storage for the persistent state of Raft Figure 2.
 *
 * An implementation must:
 * 1. write each batch atomically, so that it would survive a power cut by the time `done` is
 *   called;
 * 2. make batches durable in the order of the calls;
 * 3. replace the log from `entries[0].index` onwards with `entries`, in the same atomic step;
 * 4. call `done` exactly once, and never before `persist` has returned;
 * 5. after a failed write or sync, call no further `done` and report the error once to its
 *   `onFailure`. The owner then terminates the process; a sync is never retried. Running out of
 *   space is not a failure if nothing of the batch was written: the batch waits for space.
 */
export interface Storage {
  /** The state that was on disk when the storage was opened. */
  readonly recovered: RecoveredState;
  /** Takes ownership of `batch`. The caller must not modify it afterwards. */
  persist(batch: PersistBatch, done: () => void): void;
  /**
   * Reads durable entries, and verifies their checksums. It may stop short of `toIndex`. `done` is
   * called once, and never before this call has returned. A failed read does not fail the storage.
   */
  readEntries(fromIndex: LogIndex, toIndex: LogIndex, done: (result: ReadResult) => void): void;
  /** Size of the stored state. */
  sizeBytes(): number;
  /**
   * Makes earlier batches durable, then releases the directory. No callback is called afterwards.
   */
  close(): Promise<void>;
}
