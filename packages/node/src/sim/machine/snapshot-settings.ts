/** How a node takes and sends snapshots. */
export interface SnapshotSettings {
  readonly logBytes: number;
  readonly pieceMaxBytes: number;
  readonly sendBytesPerSecond: number;
  /** How likely what was received is not what was sent, and has to be sent again. */
  readonly damageChance: number;
}
