import type { LogIndex } from "@quorate/wire";
import type { Database, Statement } from "better-sqlite3";

/**
 * Compaction runs in steps of one transaction each. A step deletes at most this many rows, and
 * stops once it has deleted `STEP_BYTES`.
 */
const STEP_MAX_ROWS = 500;
const STEP_BYTES = 2 * 1024 * 1024;

/** A step returns at most this many bytes to the file system. */
const SHRINK_STEP_BYTES = 1024 * 1024;
/** Free space kept in the file, because the log will grow again. */
const RETAINED_FREE_BYTES = 4 * 1024 * 1024;

/** A step works in slices of this size, and checks its deadline after each slice. */
const SLICE_BYTES = 64 * 1024;

/**
 * A step ignores its deadline until it has deleted this many bytes for each byte appended since the
 * previous step. So compaction keeps up with writes even on a slow disk.
 */
const MIN_DELETE_TO_APPEND_RATIO = 2;

interface RowSlice {
  readonly lastIndex: LogIndex;
  readonly count: number;
  readonly bytes: number;
}

/**
 * Incrementally deletes the log rows that a snapshot covers, and frees their pages. A crash midway
 * leaves rows that the next start ignores and deletes.
 * A step blocks log writes, so it must be short. But SQLite reads every page that it frees or
 * moves, and these old pages may have left the page cache. Reading them from disk one at a time can
 * make a full step take 50 ms or more. A step therefore ends early once `isPastDeadline` returns
 * true.
 */
export class Compaction {
  readonly #database: Database;
  readonly #selectOldestRows: Statement<[LogIndex, number], [index: LogIndex, bytes: number]>;
  readonly #deleteRows: Statement<[LogIndex]>;
  readonly #countFreePages: Statement<[], number>;
  readonly #begin: Statement<[]>;
  readonly #commit: Statement<[]>;
  readonly #pageBytes: number;
  #deleteThroughIndex: LogIndex;
  #hasRowsToDelete = true;
  #bytesAppendedSinceStep = 0;

  constructor(database: Database, deleteThroughIndex: LogIndex) {
    this.#database = database;
    this.#pageBytes = Number(database.pragma("page_size", { simple: true }));
    this.#deleteThroughIndex = deleteThroughIndex;
    this.#selectOldestRows = database
      .prepare<[LogIndex, number], [LogIndex, number]>(
        "SELECT idx, length(data) FROM log WHERE idx <= ? ORDER BY idx LIMIT ?",
      )
      .raw();
    this.#deleteRows = database.prepare("DELETE FROM log WHERE idx <= ?");
    this.#countFreePages = database.prepare<[], number>("PRAGMA freelist_count").pluck();
    this.#begin = database.prepare("BEGIN");
    this.#commit = database.prepare("COMMIT");
  }

  /** Records that the log starts after `index`, so that the rows up to it can be deleted. */
  setCompactedIndex(index: LogIndex): void {
    if (index === this.#deleteThroughIndex) return;
    this.#deleteThroughIndex = index;
    this.#hasRowsToDelete = true;
  }

  /** Records that `bytes` of rows were appended to the log. */
  onAppended(bytes: number): void {
    if (this.#hasRowsToDelete) this.#bytesAppendedSinceStep += bytes;
  }

  /**
   * Deletes some of the oldest rows in one transaction. After an error, the transaction is still
   * open. Returns false if there are no rows to delete.
   */
  removeRows(isPastDeadline: () => boolean): boolean {
    if (!this.#hasRowsToDelete) return false;
    const minBytesToDelete = MIN_DELETE_TO_APPEND_RATIO * this.#bytesAppendedSinceStep;
    this.#bytesAppendedSinceStep = 0;
    let slice = this.#oldestRows(STEP_MAX_ROWS);
    this.#hasRowsToDelete = slice !== null;
    if (slice === null) return false;
    this.#begin.run();
    for (
      let count = 0, bytes = 0;
      slice !== null;
      slice = this.#oldestRows(STEP_MAX_ROWS - count)
    ) {
      this.#deleteRows.run(slice.lastIndex);
      count += slice.count;
      bytes += slice.bytes;
      if (bytes >= STEP_BYTES || (bytes >= minBytesToDelete && isPastDeadline())) break;
    }
    this.#commit.run();
    return true;
  }

  /**
   * Returns some free pages to the file system in one transaction. After an error, the transaction
   * is still open. Returns false if too few pages are free.
   */
  shrink(isPastDeadline: () => boolean): boolean {
    const freeBytes = (this.#countFreePages.get() ?? 0) * this.#pageBytes;
    if (freeBytes < RETAINED_FREE_BYTES + SHRINK_STEP_BYTES) return false;
    this.#begin.run();
    for (let bytes = 0; bytes < SHRINK_STEP_BYTES; bytes += SLICE_BYTES) {
      this.#database.pragma(`incremental_vacuum(${SLICE_BYTES / this.#pageBytes})`);
      if (isPastDeadline()) break;
    }
    this.#commit.run();
    return true;
  }

  /**
   * Finds the next slice of rows to delete: at most `maxCount` rows, and about `SLICE_BYTES`. The
   * rows are fetched one at a time, so that SQLite reads none beyond the slice.
   */
  #oldestRows(maxCount: number): RowSlice | null {
    let lastIndex = 0;
    let count = 0;
    let bytes = 0;
    for (const [index, rowBytes] of this.#selectOldestRows.iterate(
      this.#deleteThroughIndex,
      maxCount,
    )) {
      lastIndex = index;
      count += 1;
      bytes += rowBytes;
      if (bytes >= SLICE_BYTES) break;
    }
    return count === 0 ? null : { lastIndex, count, bytes };
  }
}
