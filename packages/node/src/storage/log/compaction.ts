import type { LogIndex } from "@quorate/wire";
import type { Database, Statement } from "better-sqlite3";

/** A step removes at most this many rows, and stops after this many bytes of them. */
const STEP_ROWS = 500;
const STEP_BYTES = 2 * 1024 * 1024;

/** A step gives at most this many bytes back to the file system. */
const SHRINK_STEP_BYTES = 1024 * 1024;
/** So much free room is kept: the log grows again. */
const SPARE_BYTES = 4 * 1024 * 1024;

/** After so many bytes a step asks whether its time is up. */
const SLICE_BYTES = 64 * 1024;

/** However slow the disk is, old rows go this many times as fast as new ones come. */
const PACE = 2;

interface Rows {
  readonly lastIndex: LogIndex;
  readonly count: number;
  readonly bytes: number;
}

/**
 * Removes the rows that a snapshot replaced, and gives their pages back, in steps: a crash in the middle
 * leaves rows that the next start ignores and removes.
 *
 * Writes wait for a step, and SQLite reads each page that it frees or moves. These pages are old: where the
 * system has dropped them from its cache, they come from the disk one by one, and a whole step would take
 * 50 ms and more. So a step ends early when its `isLate` says so.
 */
export class Compaction {
  readonly #database: Database;
  readonly #oldest: Statement<[LogIndex, number], [index: LogIndex, bytes: number]>;
  readonly #remove: Statement<[LogIndex]>;
  readonly #freePages: Statement<[], number>;
  readonly #begin: Statement<[]>;
  readonly #commit: Statement<[]>;
  readonly #pageBytes: number;
  #beforeFirstIndex: LogIndex;
  #hasRows = true;
  #addedBytes = 0;

  constructor(database: Database, beforeFirstIndex: LogIndex) {
    this.#database = database;
    this.#pageBytes = Number(database.pragma("page_size", { simple: true }));
    this.#beforeFirstIndex = beforeFirstIndex;
    this.#oldest = database
      .prepare<[LogIndex, number], [LogIndex, number]>(
        "SELECT idx, length(data) FROM log WHERE idx <= ? ORDER BY idx LIMIT ?",
      )
      .raw();
    this.#remove = database.prepare("DELETE FROM log WHERE idx <= ?");
    this.#freePages = database.prepare<[], number>("PRAGMA freelist_count").pluck();
    this.#begin = database.prepare("BEGIN");
    this.#commit = database.prepare("COMMIT");
  }

  /** The log begins after `index`; what is before it may go. */
  logStartsAfter(index: LogIndex): void {
    if (index === this.#beforeFirstIndex) return;
    this.#beforeFirstIndex = index;
    this.#hasRows = true;
  }

  /** Rows of so many bytes were added to the log. */
  added(bytes: number): void {
    if (this.#hasRows) this.#addedBytes += bytes;
  }

  /**
   * Removes some of the oldest rows, in one transaction, which an error leaves open. False: there are none to
   * remove.
   */
  removeRows(isLate: () => boolean): boolean {
    if (!this.#hasRows) return false;
    const owedBytes = PACE * this.#addedBytes;
    this.#addedBytes = 0;
    let slice = this.#oldestRows(STEP_ROWS);
    this.#hasRows = slice !== null;
    if (slice === null) return false;
    this.#begin.run();
    for (let count = 0, bytes = 0; slice !== null; slice = this.#oldestRows(STEP_ROWS - count)) {
      this.#remove.run(slice.lastIndex);
      count += slice.count;
      bytes += slice.bytes;
      if (bytes >= STEP_BYTES || (bytes >= owedBytes && isLate())) break;
    }
    this.#commit.run();
    return true;
  }

  /** Gives some free pages back, in one transaction, which an error leaves open. False: none is worth it. */
  shrink(isLate: () => boolean): boolean {
    const freeBytes = (this.#freePages.get() ?? 0) * this.#pageBytes;
    if (freeBytes < SPARE_BYTES + SHRINK_STEP_BYTES) return false;
    this.#begin.run();
    for (let bytes = 0; bytes < SHRINK_STEP_BYTES; bytes += SLICE_BYTES) {
      this.#database.pragma(`incremental_vacuum(${SLICE_BYTES / this.#pageBytes})`);
      if (isLate()) break;
    }
    this.#commit.run();
    return true;
  }

  /** The next slice, of `maxCount` rows at most. No row behind it is read. */
  #oldestRows(maxCount: number): Rows | null {
    let lastIndex = 0;
    let count = 0;
    let bytes = 0;
    for (const [index, rowBytes] of this.#oldest.iterate(this.#beforeFirstIndex, maxCount)) {
      lastIndex = index;
      count += 1;
      bytes += rowBytes;
      if (bytes >= SLICE_BYTES) break;
    }
    return count === 0 ? null : { lastIndex, count, bytes };
  }
}
