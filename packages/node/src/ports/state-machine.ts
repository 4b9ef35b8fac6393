import type { LogEntry } from "@quorate/wire";
import type { Clock } from "./clock.ts";

export type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** A point-in-time view of the state, which is read in chunks while newer entries are applied. */
export interface StateSnapshot {
  /**
   * Returns the next chunk of about `maxBytes`, or null at the end. Each call takes bounded time.
   * The snapshot may reuse the chunk's memory, so the chunk is valid only until the next read.
   */
  read(maxBytes: number): Uint8Array | null;
  /**
   * Prepares the data for the next {@link read}, and must be called before each read. Returns null
   * if data is ready, or else a promise to wait for. The promise never rejects: after an error, the
   * read throws instead. If this method is absent, data is always ready.
   */
  fill?(clock: Clock): Promise<void> | null;
  /**
   * Lets the state machine discard the old state that it kept for this snapshot. Call it whether or
   * not the snapshot was fully read.
   */
  release(): void;
}

/** Loads a snapshot in chunks. Nothing of it is visible until {@link finish}. */
export interface StateRestorer {
  /**
   * Loads the next chunk, which may be split at any byte. Takes bounded time for a chunk of bounded
   * size, and keeps no reference to it.
   */
  write(chunk: Uint8Array): void;
  /**
   * Loads the part of the snapshot that holds the state of the user's application. Loading
   * overwrites that state in place, so the snapshot is read twice. First, pass every chunk to
   * {@link write}, which verifies the snapshot. Then pass the whole snapshot again as `content`,
   * and await the result before calling {@link finish}.
   *
   * Returns null if the snapshot has no application state. If the promise rejects, the state
   * machine is unusable.
   */
  loadApplication?(content: Chunks, clock: Clock): Promise<void> | null;
  /**
   * Atomically replaces the state with the loaded one.
   *
   * @throws if the chunks are not a complete snapshot. The state is then unchanged.
   */
  finish(): void;
}

/**
 * The replicated state machine. `apply` must be synchronous, defined for every input, and
 * deterministic (Raft §2, §5.3): no clock, randomness, locale, dependence on map order, or I/O.
 * Invalid input must produce a result, never an exception. An exception terminates the process.
 */
export interface StateMachine<Result> {
  /**
   * Applies a committed `command` entry. Called once per entry, in index order. `entry.data` may
   * share memory with a frame or a disk page, so copy anything that is kept.
   */
  apply(entry: LogEntry): Result;
  /**
   * Does a bounded part of the work of applying `entry`, so that a large entry does not block the
   * event loop. Returns true if work may remain. Call it until it returns false, yielding in
   * between, then call {@link apply}. `apply` gives the same result whether or not `prepare` was
   * called. If this method is absent, `apply` does all the work.
   */
  prepare?(entry: LogEntry): boolean;
  /** Whether {@link prepare} has applied a part of an entry. No snapshot may begin then. */
  readonly isMidEntry?: boolean;
  /**
   * An estimate of the CPU time spent so far, in units of about 50 ns (see work.ts). Only a restore
   * resets it. If absent, applying entries is assumed to cost nothing.
   */
  readonly work?: number;
  /**
   * Captures everything that `apply` depends on, as of the last applied entry, in O(1). At most one
   * snapshot is open at a time.
   */
  snapshot(): StateSnapshot;
  /**
   * The state may point into a log entry's buffer instead of copying a value. This is the total
   * size of such values, for the entries applied since the last snapshot began. Compacting the log
   * after a snapshot would not free this memory. Default: 0.
   */
  readonly borrowedBytes?: number;
  /** Likewise, for the values of a few KiB that the state has copied. They are quick to replay. */
  readonly bulkyBytes?: number;
  /**
   * Bytes of large values that were added to the state since the last snapshot began or was loaded.
   * Replaying a large value from the log costs little more than loading it from a snapshot. A new
   * snapshot therefore gains little for these bytes, and can be postponed. Default: 0.
   */
  readonly grownBytes?: number;
  /**
   * Whether the state machine is currently freeing memory in small steps. Taking a snapshot would
   * suspend that work. Default: false.
   */
  readonly isFreeing?: boolean;
  /**
   * Frees the bulk of the state, so that it and its successor are never in memory together. Call it
   * only once a checked snapshot is durably the current one, and then {@link restore} that.
   */
  discard?(): void;
  /** Starts loading a snapshot that this state machine wrote, on this server or another. */
  restore(): StateRestorer;
  /**
   * Like {@link restore}, but only validates the snapshot, without building a second state. The log
   * is compacted only after its snapshot has passed this check. It must detect damaged bytes. If absent,
   * only the file's size is verified.
   */
  check?(): StateRestorer;
}
