/** Decides whether there is enough disk space for a snapshot. */
export interface SnapshotDiskSpace {
  /** The estimated size of a snapshot of the current state. */
  readonly expectedSnapshotBytes: number;
  /**
   * Asks to take a snapshot of the current state. Returns true if it fits on disk, and the caller
   * then starts writing it.
   */
  tryTake(): boolean;
  /** Whether a snapshot from the leader fits. If so, the caller begins to receive it. */
  tryReceive(totalBytes: number): boolean;
  /** Reports that a snapshot ran out of disk space despite the check, and that its file was deleted. */
  ranOut(): void;
  /**
   * Whether there is space to keep trailing log entries: the last ones that a new snapshot already
   * covers. They let a slow follower catch up without the snapshot.
   */
  readonly keepsTrailing: boolean;
}
