/** How a node takes and sends snapshots. */
export interface SnapshotSettings {
  readonly logBytes: number;
  readonly pieceMaxBytes: number;
  readonly sendBytesPerSecond: number;
  /** Probability that a received snapshot is corrupt and must be sent again. */
  readonly damageChance: number;
}
