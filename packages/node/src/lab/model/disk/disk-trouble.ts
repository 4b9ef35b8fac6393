/** Interval between checks for the end of a disk fault, which may come early. */
export const FAULT_POLL_US = 20_000;

/** A disk's temporary faults, which are independent of its contents. */
export class DiskTrouble {
  /** Writes fail for lack of space. */
  isFull = false;
  /** Writes fail fatally, because the file system was remounted read-only. */
  isReadOnly = false;
  /** No sync completes before this time. */
  stalledUntilUs = 0;
  /** Every sync of the log takes at least this long. */
  syncMinUs?: number;
  /** The next sync to complete reports an error. */
  failsNextSync = false;
  /** The next background sync of the database, which no write waits for, reports an error. */
  failsNextTidying = false;

  /** Clears all faults. */
  end(): void {
    this.isFull = false;
    this.isReadOnly = false;
    this.stalledUntilUs = 0;
    this.syncMinUs = 0;
    this.failsNextSync = false;
    this.failsNextTidying = false;
  }
}
