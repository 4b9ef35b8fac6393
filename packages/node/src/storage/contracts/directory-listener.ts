/** Receives progress and snapshot data while a directory is being opened. */
export interface DirectoryListener {
  /** Reports how many bytes of the log have been read so far. `Infinity` means all of them. */
  onLogRead(bytes: number): void;
  /**
   * Receives the next chunk of the snapshot. Do not keep a reference to its buffer. The directory
   * has not been verified yet, so use anything built from the chunks only once it is open.
   */
  onSnapshotRead(chunk: Uint8Array): void;
  /**
   * The chunks so far came from a snapshot that turned out not to be the one to load. Discard them:
   * reading starts over with the right snapshot.
   */
  onSnapshotAgain(): void;
}
