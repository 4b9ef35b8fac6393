import { ENTRY_DATA_MAX_BYTES, entryChecksum, EntryWriter } from "@quorate/wire";
import type { EntryId, EntryKind, LogIndex } from "@quorate/wire";
import type { Database, Statement } from "better-sqlite3";

import type { HardState, SnapshotPoint } from "../../raft/index.ts";
import { damaged } from "../failures/storage-error.ts";

/** Entries are sent to the main thread in chunks of about this size. */
const CHUNK_BYTES = 1024 * 1024;
/** Initial buffer size: enough for the log of a small cluster. */
const INITIAL_BUFFER_BYTES = 16 * 1024;

/**
 * Rows per query. Fetching them one at a time costs 50 % more. The number is small because each row
 * can hold 1.5 MiB.
 */
const ROWS_PER_QUERY = 32;

const ENTRY_KINDS: readonly string[] = ["noop", "command", "configuration"] satisfies EntryKind[];

interface LogRow {
  readonly idx: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
  readonly checksum: number;
}

type RawLogRow = [idx: number, term: number, kind: EntryKind, data: Uint8Array, checksum: number];

/** State from the database's other tables, used to validate the log. */
export interface LogContext {
  readonly hardState: HardState;
  readonly snapshot: SnapshotPoint;
  /** The index and term of the last compacted entry, which comes just before the log's first entry. */
  readonly beforeFirst: EntryId;
}

/** The intact part of the log. */
export interface LogReadResult {
  /**
   * The entry just before the log's first entry. Normally this is {@link LogContext.beforeFirst}.
   * If an entry that the snapshot covers is damaged, the log restarts after the snapshot, and this
   * field is the snapshot's last entry.
   */
  readonly beforeFirst: EntryId;
  readonly lastIntactEntry: EntryId;
  /** A description of the damage, or null if the log is intact. */
  readonly damage: string | null;
  /**
   * The highest index and term that the log's last entry can have had before the damage. A log that
   * reaches this index and term is at least as up to date (Raft §5.4.1) as the undamaged log was.
   * Null if no entry was lost, or if the snapshot covers all lost entries.
   */
  readonly originalEndUpperBound: EntryId | null;
}

/**
 * Reads the Raft log from SQLite, and stops before the first damaged entry. The database's pages
 * must already have been verified. `path` is used in error messages.
 *
 * `onEntries` receives the entries in order, in chunks in the format of `encodeEntries`. If the
 * snapshot covers a damaged entry, reading resumes after the snapshot, and the log now starts
 * there. So the caller must discard any received entries up to the result's `beforeFirst`.
 */
export class LogReader {
  readonly #database: Database;
  readonly #path: string;
  readonly #context: LogContext;
  readonly #onEntries: (records: Uint8Array) => void;
  #entryBeforeFirst: EntryId;
  #lastIntactEntry: EntryId;
  readonly #chunk: EntryWriter = new EntryWriter(INITIAL_BUFFER_BYTES);

  constructor(
    database: Database,
    path: string,
    context: LogContext,
    onEntries: (records: Uint8Array) => void,
  ) {
    this.#database = database;
    this.#path = path;
    this.#context = context;
    this.#onEntries = onEntries;
    this.#entryBeforeFirst = context.beforeFirst;
    this.#lastIntactEntry = context.beforeFirst;
  }

  /**
   * Reads the whole log.
   * @throws StorageError `damaged` if rows are missing, since it is then unknown how many entries
   * were lost.
   */
  read(): LogReadResult {
    const { lastIncludedIndex: index, lastIncludedTerm: term } = this.#context.snapshot;
    let damage = this.#readUntilDamage();
    if (damage === null) {
      this.#requireIntactLastRow();
      this.#requireNoMisplacedLastEntry();
    }
    let originalEndUpperBound = damage === null ? null : this.#findOriginalEnd();
    if (damage !== null && this.#lastIntactEntry.index < index) {
      // The snapshot covers the damaged entry, so start the log after the snapshot.
      this.#lastIntactEntry = this.#entryBeforeFirst = { index, term };
      const laterDamage = this.#readUntilDamage();
      if (laterDamage === null) originalEndUpperBound = null;
      damage = laterDamage ?? damage;
    }
    this.#flush();
    return {
      beforeFirst: this.#entryBeforeFirst,
      lastIntactEntry: this.#lastIntactEntry,
      damage,
      originalEndUpperBound,
    };
  }

  /**
   * Continues after the last entry read. Returns the damage that stopped it, or null at the end of
   * the log.
   */
  #readUntilDamage(): string | null {
    const selectNextRows = this.#database.prepare<[LogIndex], LogRow>(
      `SELECT idx, term, kind, data, checksum FROM log WHERE idx > ? ORDER BY idx LIMIT ${ROWS_PER_QUERY}`,
    );
    for (
      let rows = selectNextRows.all(this.#lastIntactEntry.index);
      rows.length > 0;
      rows = selectNextRows.all(this.#lastIntactEntry.index)
    ) {
      for (const row of rows) {
        const damage = this.#addRow(row);
        if (damage !== null) return damage;
        this.#lastIntactEntry = { index: row.idx, term: row.term };
      }
    }
    this.#requireAllCommittedEntries(this.#lastIntactEntry.index);
    return null;
  }

  /** Validates a row and adds it to the chunk. Returns why it cannot be the next entry, or null. */
  #addRow(row: LogRow): string | null {
    const { idx: index, term, kind, data } = row;
    const expected = this.#lastIntactEntry.index + 1;
    if (index !== expected) return `entry ${expected} is missing before entry ${index}`;
    if (!hasValidFields(row)) return `entry ${index} does not match its checksum`;
    // Adding the entry computes the same checksum that the row stores, so verifying it needs no
    // second pass over the bytes.
    const checksum = this.#chunk.add({ index, term, kind, data });
    const matchesChecksum = checksum === row.checksum || isNoopWithoutChecksum(row);
    if (matchesChecksum && term >= this.#lastIntactEntry.term) {
      if (this.#chunk.sizeBytes >= CHUNK_BYTES) this.#flush();
      return null;
    }
    this.#chunk.removeLast();
    return matchesChecksum
      ? `entry ${index} has term ${term}, but the previous entry has term ${this.#lastIntactEntry.term}`
      : `entry ${index} does not match its checksum`;
  }

  /**
   * Verifies the checksum of the table's last row. Compacted entries stay in the table for a while,
   * and the reader skips them by their low indexes. If the reader skipped every row, the log
   * appears empty and no checksum was verified. But the last row could be an uncompacted entry
   * whose index was corrupted.
   */
  #requireIntactLastRow(): void {
    const row = this.#lastRow();
    if (row === undefined || isIntact(row) || isNoopWithoutChecksum(row)) return;
    throw damaged(this.#path, `the last row of table log does not match its checksum`);
  }

  /**
   * Throws if the log's last entry was skipped as compacted, because its index was corrupted to a
   * low value. The true index of such an entry is one past the last entry read, and the checksum
   * includes the index. So test each skipped row's checksum with that index. There are few rows to
   * test, because compacted rows are soon deleted.
   */
  #requireNoMisplacedLastEntry(): void {
    const index = this.#lastIntactEntry.index + 1;
    const compactedRows = this.#database.prepare<[LogIndex, number], LogRow>(
      "SELECT idx, term, kind, data, checksum FROM log WHERE idx <= ? AND term >= ?",
    );
    for (const row of compactedRows.iterate(
      this.#entryBeforeFirst.index,
      this.#lastIntactEntry.term,
    )) {
      if (!isIntact({ ...row, idx: index })) continue;
      throw damaged(this.#path, `entry ${index} is stored under index ${row.idx}`);
    }
  }

  /**
   * Finds the index and term at which the log ended before the damage, from the table's last row.
   * If that row is corrupted, the current term serves as an upper bound on its term. The row's
   * index is trusted only if it agrees with the number of rows.
   */
  #findOriginalEnd(): EntryId {
    const lastIntactIndex = this.#lastIntactEntry.index;
    const count = this.#database
      .prepare<[LogIndex], number>("SELECT count(*) FROM log WHERE idx > ?")
      .pluck()
      .get(lastIntactIndex);
    const row = this.#lastRow();
    if (row === undefined || row.idx - lastIntactIndex !== count) {
      throw damaged(this.#path, `entries are missing after entry ${lastIntactIndex}`);
    }
    this.#requireAllCommittedEntries(row.idx);
    const { currentTerm } = this.#context.hardState;
    const isTermTrusted =
      isIntact(row) && row.term >= this.#lastIntactEntry.term && row.term <= currentTerm;
    return { index: row.idx, term: isTermTrusted ? row.term : currentTerm };
  }

  #lastRow(): LogRow | undefined {
    return this.#database
      .prepare<[], LogRow>(
        "SELECT idx, term, kind, data, checksum FROM log ORDER BY idx DESC LIMIT 1",
      )
      .get();
  }

  #requireAllCommittedEntries(index: LogIndex): void {
    const { hardState, snapshot } = this.#context;
    const lastCommittedIndex = Math.max(hardState.commitIndex, snapshot.lastIncludedIndex);
    if (index >= lastCommittedIndex) return;
    throw damaged(
      this.#path,
      `entries up to ${lastCommittedIndex} were committed, but the log ends at ${index}`,
    );
  }

  #flush(): void {
    if (this.#chunk.sizeBytes > 0) this.#onEntries(this.#chunk.take());
  }
}

/** Reads entries back while the node runs. */
export class RangeReader {
  readonly #selectRows: Statement<[LogIndex, LogIndex], RawLogRow>;
  readonly #writer = new EntryWriter(INITIAL_BUFFER_BYTES);

  constructor(database: Database) {
    this.#selectRows = database
      .prepare<[LogIndex, LogIndex], RawLogRow>(
        "SELECT idx, term, kind, data, checksum FROM log WHERE idx BETWEEN ? AND ? ORDER BY idx",
      )
      .raw();
  }

  /**
   * Returns the entries from `fromIndex` on, in the format of `encodeEntries`. It stops before an
   * entry that is missing or damaged, and once `isPastDeadline` returns true.
   * @throws if the first entry cannot be read.
   */
  read(fromIndex: LogIndex, toIndex: LogIndex, isPastDeadline: () => boolean): Uint8Array {
    const writer = this.#writer;
    let nextIndex = fromIndex;
    try {
      for (const [idx, term, kind, data, checksum] of this.#selectRows.iterate(
        fromIndex,
        toIndex,
      )) {
        const row = { idx, term, kind, data, checksum };
        if (idx !== nextIndex || !hasValidFields(row)) break;
        if (
          writer.add({ index: idx, term, kind, data }) !== checksum &&
          !isNoopWithoutChecksum(row)
        ) {
          writer.removeLast();
          break;
        }
        nextIndex += 1;
        if (isPastDeadline()) break;
      }
    } catch (error) {
      if (nextIndex === fromIndex) throw error;
    }
    if (nextIndex === fromIndex) throw new Error("it is missing or does not match its checksum");
    return writer.take();
  }
}

function isIntact(row: LogRow): boolean {
  const { idx: index, term, kind, data } = row;
  return hasValidFields(row) && row.checksum === entryChecksum({ index, term, kind, data });
}

/**
 * Before Node.js 24.15, releases up to 0.5 could compute 0 as the checksum of an entry without data.
 * Such a row is accepted, but is not {@link isIntact}: 0 confirms neither its index nor its term.
 */
function isNoopWithoutChecksum(row: LogRow): boolean {
  return row.checksum === 0 && row.kind === "noop" && hasValidFields(row) && row.data.length === 0;
}

/** Whether the fields are valid for an entry. SQLite returns whatever a corrupted page contains. */
function hasValidFields({ idx, term, kind, data }: LogRow): boolean {
  return (
    Number.isSafeInteger(idx) &&
    Number.isSafeInteger(term) &&
    idx > 0 &&
    term > 0 &&
    ENTRY_KINDS.includes(kind) &&
    data instanceof Uint8Array &&
    data.byteLength <= ENTRY_DATA_MAX_BYTES
  );
}
