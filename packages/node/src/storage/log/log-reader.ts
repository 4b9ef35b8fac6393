import { ENTRY_DATA_MAX_BYTES, EntryWriter } from "@quorate/wire";
import type { EntryId, EntryKind, LogIndex } from "@quorate/wire";
import type { Database } from "better-sqlite3";

import type { HardState, SnapshotPoint } from "../../raft/index.ts";
import { entryChecksum } from "./checksum.ts";
import { damaged } from "../storage-error.ts";

/** Entries travel to the main thread in pieces of about this many bytes. */
const PIECE_BYTES = 1024 * 1024;
/** Room that is enough for the log of a small cluster. */
const FIRST_PIECE_BYTES = 16 * 1024;

/**
 * Rows are fetched together: one by one costs half as much again. No more, since each may hold a
 * mebibyte.
 */
const ROWS_AT_ONCE = 32;

const ENTRY_KINDS: readonly string[] = ["noop", "command", "configuration"] satisfies EntryKind[];

interface LogRow {
  readonly idx: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
  readonly checksum: number;
}

/** What the rest of the database says about the log. */
export interface LogSurroundings {
  readonly hardState: HardState;
  readonly snapshot: SnapshotPoint;
  readonly beforeFirst: EntryId;
}

/** The part of the log that can be trusted. */
export interface LogReading {
  /** As it was told, or the snapshot's point where entries before it are damaged. */
  readonly beforeFirst: EntryId;
  readonly last: EntryId;
  /** What is wrong, for people; null: the log is whole. */
  readonly damage: string | null;
  /**
   * Not before the end that the log had, in the order of Raft §5.4.1; null: entries that the
   * snapshot replaces were damaged, and nothing else is missing.
   */
  readonly lostEnd: EntryId | null;
}

/**
 * Reads a log whose pages are sound, and stops before the first entry that is not what was written.
 * Entries go to `onEntries` in order, in pieces as `encodeEntries` makes them; those up to the
 * result's `beforeFirst` are to be dropped. `path` is for messages.
 */
export class LogReader {
  readonly #database: Database;
  readonly #path: string;
  readonly #around: LogSurroundings;
  readonly #onEntries: (records: Uint8Array) => void;
  #beforeFirst: EntryId;
  #last: EntryId;
  readonly #piece: EntryWriter = new EntryWriter(FIRST_PIECE_BYTES);

  constructor(
    database: Database,
    path: string,
    around: LogSurroundings,
    onEntries: (records: Uint8Array) => void,
  ) {
    this.#database = database;
    this.#path = path;
    this.#around = around;
    this.#onEntries = onEntries;
    this.#beforeFirst = around.beforeFirst;
    this.#last = around.beforeFirst;
  }

  /** @throws StorageError `damaged` where rows are missing: nobody knows how many. */
  read(): LogReading {
    const { lastIncludedIndex: index, lastIncludedTerm: term } = this.#around.snapshot;
    let damage = this.#scan();
    if (damage === null) {
      this.#requireSoundLastRow();
      this.#requireNoMovedEnd();
    }
    let lostEnd = damage === null ? null : this.#findEnd();
    if (damage !== null && this.#last.index < index) {
      // The snapshot has what is damaged: the log begins after it.
      this.#last = this.#beforeFirst = { index, term };
      const damageBehind = this.#scan();
      if (damageBehind === null) lostEnd = null;
      damage = damageBehind ?? damage;
    }
    this.#flush();
    return { beforeFirst: this.#beforeFirst, last: this.#last, damage, lostEnd };
  }

  /** Reads on after the last entry that was read. Returns what stopped it before the log's end. */
  #scan(): string | null {
    const next = this.#database.prepare<[LogIndex], LogRow>(
      `SELECT idx, term, kind, data, checksum FROM log WHERE idx > ? ORDER BY idx LIMIT ${ROWS_AT_ONCE}`,
    );
    for (
      let rows = next.all(this.#last.index);
      rows.length > 0;
      rows = next.all(this.#last.index)
    ) {
      for (const row of rows) {
        const damage = this.#take(row);
        if (damage !== null) return damage;
        this.#last = { index: row.idx, term: row.term };
      }
    }
    this.#requireEnd(this.#last.index);
    return null;
  }

  /** Hands the entry on; returns why it cannot be the one that follows, or null: it is. */
  #take(row: LogRow): string | null {
    const { idx: index, term, kind, data } = row;
    const expected = this.#last.index + 1;
    if (index !== expected) return `entry ${expected} is missing before entry ${index}`;
    if (!hasSoundFields(row)) return `entry ${index} does not match its checksum`;
    // The checksum of its record is that of its row: one look at the bytes is enough.
    const checksum = this.#piece.add({ index, term, kind, data });
    const isSoundEntry = checksum === row.checksum;
    if (isSoundEntry && term >= this.#last.term) {
      if (this.#piece.sizeBytes >= PIECE_BYTES) this.#flush();
      return null;
    }
    this.#piece.removeLast();
    return isSoundEntry
      ? `entry ${index} has term ${term}, the one before it ${this.#last.term}`
      : `entry ${index} does not match its checksum`;
  }

  /** Where the log has no entries its last row is an old one, or an entry that lost its place. */
  #requireSoundLastRow(): void {
    const row = this.#lastRow();
    if (row === undefined || isSound(row)) return;
    throw damaged(this.#path, `the last row of table log does not match its checksum`);
  }

  /** Rows that the snapshot replaced are left only for moments. None may be the entry behind the log's end. */
  #requireNoMovedEnd(): void {
    const index = this.#last.index + 1;
    const replaced = this.#database.prepare<[LogIndex, number], LogRow>(
      "SELECT idx, term, kind, data, checksum FROM log WHERE idx <= ? AND term >= ?",
    );
    for (const row of replaced.iterate(this.#beforeFirst.index, this.#last.term)) {
      if (!isSound({ ...row, idx: index })) continue;
      throw damaged(this.#path, `entry ${index} has the place of entry ${row.idx}`);
    }
  }

  /**
   * Where the log ends, behind its damage. The last row says so, if it can be trusted; its place does
   * even if not, as long as there is a row for each entry.
   */
  #findEnd(): EntryId {
    const behind = this.#last.index;
    const count = this.#database
      .prepare<[LogIndex], number>("SELECT count(*) FROM log WHERE idx > ?")
      .pluck()
      .get(behind);
    const row = this.#lastRow();
    if (row === undefined || row.idx - behind !== count) {
      throw damaged(this.#path, `entries are missing after entry ${behind}`);
    }
    this.#requireEnd(row.idx);
    const { currentTerm } = this.#around.hardState;
    const isTrusted = isSound(row) && row.term >= this.#last.term && row.term <= currentTerm;
    return { index: row.idx, term: isTrusted ? row.term : currentTerm };
  }

  #lastRow(): LogRow | undefined {
    return this.#database
      .prepare<[], LogRow>(
        "SELECT idx, term, kind, data, checksum FROM log ORDER BY idx DESC LIMIT 1",
      )
      .get();
  }

  #requireEnd(index: LogIndex): void {
    const { hardState, snapshot } = this.#around;
    const needed = Math.max(hardState.commitIndex, snapshot.lastIncludedIndex);
    if (index >= needed) return;
    throw damaged(this.#path, `entries up to ${needed} were committed, the log ends at ${index}`);
  }

  #flush(): void {
    if (this.#piece.sizeBytes > 0) this.#onEntries(this.#piece.take());
  }
}

function isSound(row: LogRow): boolean {
  const { idx: index, term, kind, data } = row;
  return hasSoundFields(row) && row.checksum === entryChecksum({ index, term, kind, data });
}

/** Whether an entry can have these fields: SQLite reads what a damaged page says. */
function hasSoundFields({ idx, term, kind, data }: LogRow): boolean {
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
