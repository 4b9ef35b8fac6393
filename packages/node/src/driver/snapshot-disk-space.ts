/** Decides whether there is enough disk space for a snapshot. */
export interface SnapshotDiskSpace {
  /** The estimated size of a snapshot of the current state. */
  readonly expectedBytes: number;
  /** Whether a snapshot of the current state fits. If so, the caller begins it. */
  tryTake(): boolean;
  /** Whether a snapshot from the leader fits. If so, the caller begins to receive it. */
  tryReceive(totalBytes: number): boolean;
  /** Reports that a snapshot ran out of disk space despite the check, and that its file was deleted. */
  ranOut(): void;
  /**
   * Whether there is space for the log to keep some entries that a new snapshot covers, for slow
   * followers.
   */
  readonly keepsTrailing: boolean;
}
