import type { LogIndex, Term } from "@quorate/wire";

/**
 * Identifies a snapshot file. Two servers' snapshots at one log index hold the same state, but
 * their bytes may differ. Files with the same `snapshotId` have the same bytes, so a receiver can
 * resume a transfer from a different sender.
 */
export interface SnapshotName {
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  readonly snapshotId: string;
}

/** Examines the content of a complete snapshot file, before that snapshot may replace the log. */
export interface ContentCheck {
  /** Takes the next chunk as it is read back from the disk, and keeps no reference to it. */
  write(chunk: Uint8Array): void;
  /**
   * Called after the last chunk. Returns whether the file may be used. `isIntact` is false if the
   * disk is known to have returned other bytes than were written. That may only be found out after a
   * rejection, and this is then called again.
   */
  finish(isIntact: boolean): boolean;
}

/** A snapshot file that is being written. Each call must wait for the previous call's `done`. */
export interface SnapshotWriter {
  /** `snapshotId` depends on the bytes, so it is empty until {@link finish} completes. */
  readonly name: SnapshotName;
  /**
   * Appends bytes without blocking the event loop. The caller may reuse `chunk` once `done` is
   * called.
   */
  write(chunk: Uint8Array, done: () => void): void;
  /**
   * Syncs the complete file and its directory. Only then may the log storage record it as the
   * current snapshot. If `check` rejects the file, the caller must {@link abort} instead of using
   * it.
   */
  finish(done: () => void, check?: ContentCheck): void;
  /** Discards the file. */
  abort(): void;
}

/**
 * A snapshot that arrives from a leader in chunks. Each call must wait for the previous call's
 * `done`.
 */
export interface SnapshotReceiver {
  readonly name: SnapshotName;
  /**
   * The offset of the next chunk, which is the number of bytes stored so far. It survives a
   * restart. A chunk at any other offset is not written.
   */
  readonly nextOffset: number;
  write(chunk: Uint8Array, done: () => void): void;
  /**
   * Syncs and verifies the complete file. It is deleted if it is corrupted or `check` rejects it.
   * `check.finish` is called only for an intact file.
   */
  finish(done: (isValid: boolean) => void, check?: ContentCheck): void;
  /**
   * Stops receiving. The stored bytes are kept for resuming, until a different snapshot is
   * received.
   */
  abort(): void;
}

/**
 * Called when an unfinished snapshot file is gone, because the disk ran out of space or something
 * else deleted the file.
 */
export type OnDiscarded = (isOutOfSpace: boolean) => void;

/** A durable snapshot. It stays readable until it is closed, even if a newer one replaces it. */
export interface SnapshotReader {
  readonly name: SnapshotName;
  readonly totalBytes: number;
  /** Whether another file has become the current snapshot, perhaps at the same index. */
  readonly isReplaced: boolean;
  /**
   * Fills the buffer `into` with the bytes at `offset`. `done` receives the filled part, which is
   * empty at the end of the file. The caller must not use the buffer until `done` is called.
   */
  read(offset: number, into: Uint8Array, done: (chunk: Uint8Array) => void): void;
  close(): void;
}

/**
 * Stores snapshot files (Raft §7). A finished file becomes the current snapshot only when the log
 * storage has durably recorded the switch to it. Older files, and files that never became current,
 * are deleted.
 * An implementation must not block the event loop on the disk, and must bound its memory. As in the
 * log storage, a failed write or sync is permanent, and is reported once, to the store's owner.
 * Running out of space is not a failure. Either `done` is called once there is space, or the
 * unfinished file is deleted and `onDiscarded` is called instead.
 */
export interface SnapshotStore {
  create(
    lastIncludedIndex: LogIndex,
    lastIncludedTerm: Term,
    onDiscarded?: OnDiscarded,
  ): SnapshotWriter;
  /**
   * Resumes a partial file of the same snapshot, or starts a new one and deletes other partial
   * files.
   */
  receive(name: SnapshotName, totalBytes: number, onDiscarded?: OnDiscarded): SnapshotReceiver;
  /** Opens the current snapshot, or returns null if there is none. */
  open(): SnapshotReader | null;
  /** Verifies the current snapshot's file in the background. A damaged one is reported as lost. */
  recheck(): void;
}
