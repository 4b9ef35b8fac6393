/** Decides whether there is enough disk space for a snapshot. */
export interface SnapshotDiskSpace {
  /** The estimated size of a snapshot of the current state. */
  readonly expectedBytes: number;
  /** Whether a snapshot of the current state fits. If so, the caller begins it. */
  tryTake(): boolean;
  /** The same for the leader's snapshot. */
  tryReceive(totalBytes: number): boolean;
  /** A snapshot ran out of space all the same, and its file is deleted. */
  ranOut(): void;
  /** Whether the log keeps its trailing entries behind a new snapshot. */
  readonly keepsTrailing: boolean;
}
