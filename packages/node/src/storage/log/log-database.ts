import * as fs from "node:fs";
import { dirname, join } from "node:path";

import { visitRecords } from "@quorate/wire";
import type { EntryId, LogIndex } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database, Statement } from "better-sqlite3";

import { assert } from "../../raft/index.ts";
import type { SnapshotSwitch } from "../../raft/index.ts";
import { rowChecksum } from "./checksum.ts";
import { Compaction } from "./compaction.ts";
import { removeUnfinishedSnapshots } from "../snapshot/find-snapshots.ts";
import { LogReader } from "./log-reader.ts";
import { migrate } from "./migration.ts";
import { writeNewDatabase } from "./new-database.ts";
import { Recovery } from "./recovery.ts";
import type { RecoveryListener } from "./recovery.ts";
import {
  hardStateValues,
  logBoundsValues,
  metaValues,
  peerValues,
  snapshotValues,
} from "./rows.ts";
import { SNAPSHOTS_FOLDER, UNFINISHED_SUFFIX } from "./schema.ts";
import { shortageOf } from "../shortage.ts";
import type { Shortage } from "../shortage.ts";
import { damaged, errorCode, fromSystemError, isLocked } from "../storage-error.ts";
import type {
  DirectoryContents,
  DirectoryIdentity,
  StorageThreadOptions,
  StorageWrite,
} from "../thread/thread-messages.ts";
import { syncDirectory, WalFile } from "./wal-file.ts";
import { findWriteError } from "./write-probe.ts";

const SYNCHRONOUS_NORMAL = 1;

/** What follows the name of a file that is kept although it is damaged. */
const DAMAGED_SUFFIX = ".damaged";

/** Read-ahead and spill buffer of SQLite: the log is written at its end and read once. */
const CACHE_KIBIBYTES = 4096;

interface LogBounds {
  readonly beforeFirst: EntryId;
  readonly voteFloor: EntryId | null;
}

/** Opens the write-ahead log of a database by its path. */
export type OpenWal = (path: string) => WalFile;

interface Repair {
  warning: string | null;
}

interface OpenedDatabase {
  readonly database: LogDatabase;
  readonly contents: DirectoryContents;
}

type Values = (string | number | Uint8Array | null)[];

/**
 * The database of a data directory, in the storage thread: it blocks for each disk write.
 *
 * SQLite runs with `synchronous = NORMAL`, so a commit only writes to the write-ahead log, and
 * the sync that makes it durable is our own: docs/internals/decisions/0002-storage-thread-and-sync.md.
 */
export class LogDatabase {
  readonly #path: string;
  readonly #database: Database;
  readonly #wal: WalFile;
  readonly #statements: Readonly<Record<StatementName, Statement<Values>>>;
  readonly #walFrames: Statement<[], [busy: number, frames: number, checkpointed: number]>;
  readonly #pageCount: Statement<[], number>;
  readonly #pageBytes: number;
  readonly #compaction: Compaction;
  #identity: DirectoryIdentity;
  #bounds: LogBounds;
  #lastIndex: LogIndex;
  #shortage: Shortage | null = null;

  /**
   * Locks the database, reads it with `onEntries` (as {@link Recovery.contents} does) and prepares
   * it for writes. What was read is durable on return: after a crash it may have been in the
   * system's memory only, and the node is about to act on it. A damaged log is cut, for good,
   * before its damage; then `onAgain` says that what was handed out before is void. On a full disk,
   * unfinished snapshots give up their room.
   *
   * @throws StorageError `locked`, `newerFormat`, `otherCluster`, `otherNode`, `damaged`, `io`.
   */
  static open(
    options: StorageThreadOptions,
    listener: RecoveryListener & { onAgain(): void },
    openWal: OpenWal = (walPath) => new WalFile(walPath),
  ): OpenedDatabase {
    // A repair is told also where the attempt that made it fails afterwards.
    const repair: Repair = { warning: null };
    try {
      return LogDatabase.#open(options, listener, repair, openWal);
    } catch (error) {
      if (errorCode(error) !== "full" || isOfSync(error)) throw error;
    }
    listener.onAgain();
    // The write-ahead log is opened under the lock: no other process is writing those files.
    return LogDatabase.#open(options, listener, repair, (walPath) => {
      removeUnfinishedSnapshots(join(dirname(walPath), SNAPSHOTS_FOLDER));
      return openWal(walPath);
    });
  }

  static #open(
    options: StorageThreadOptions,
    listener: RecoveryListener & { onAgain(): void },
    repair: Repair,
    openWal: OpenWal,
  ): OpenedDatabase {
    const path = options.databasePath;
    const openings: Opening[] = [];
    try {
      let found = openChecked(options, openings, listener, openWal);
      const { warning } = found.contents;
      if (warning !== null) {
        replaceDamaged(found, path);
        repair.warning = warning;
        listener.onAgain();
        found = openChecked(options, openings, listener, openWal);
        assert(found.contents.warning === null, "the repaired database is damaged");
        openings.shift()?.close();
      }
      const database = new LogDatabase(path, found.connection, found.wal, found.contents);
      const identity = database.#prepareForWrites(options.sizeMaxBytes, found.contents.identity);
      return { database, contents: { ...found.contents, identity, ...repair } };
    } catch (error) {
      for (const opening of openings) opening.close();
      throw fromSystemError(path, "opening it", error);
    }
  }

  private constructor(path: string, database: Database, wal: WalFile, contents: DirectoryContents) {
    this.#path = path;
    this.#database = database;
    this.#wal = wal;
    this.#statements = prepareStatements(database);
    this.#walFrames = walFramesOf(database);
    this.#pageCount = database.prepare<[], number>("PRAGMA page_count").pluck();
    this.#pageBytes = Number(database.pragma("page_size", { simple: true }));
    const lastRow = database.prepare<[], LogIndex>("SELECT max(idx) FROM log").pluck().get();
    this.#lastIndex = Math.max(lastRow ?? 0, contents.beforeFirst.index);
    this.#identity = contents.identity;
    this.#bounds = { beforeFirst: contents.beforeFirst, voteFloor: contents.voteFloor };
    this.#compaction = new Compaction(database, contents.beforeFirst.index);
  }

  /** Why the last write that found no room found none. */
  get shortage(): Shortage | null {
    return this.#shortage;
  }

  /**
   * Makes `writes` durable in one transaction, in their order. Returns false where there is no
   * room: then nothing was written, and the same may be tried again.
   *
   * @throws StorageError after which nothing may be written, synced or promised any more.
   */
  commit(writes: readonly StorageWrite[]): boolean {
    const lastIndex = this.#lastIndex;
    const bounds = this.#bounds;
    try {
      this.#statements.begin.run();
      for (const write of writes) this.#apply(write);
      this.#statements.commit.run();
    } catch (error) {
      this.#rollBackFull("making a write durable", error);
      this.#lastIndex = lastIndex;
      this.#bounds = bounds;
      return false;
    }
    this.#sync("making a write durable");
    this.#compaction.logStartsAfter(this.#bounds.beforeFirst.index);
    return true;
  }

  /** From now on the database file does not grow beyond `sizeMaxBytes`. It is never cut. */
  limitSize(sizeMaxBytes: number): void {
    this.#database.pragma(`max_page_count = ${Math.floor(sizeMaxBytes / this.#pageBytes)}`);
  }

  /**
   * One small step of giving back what the snapshot replaced: rows first, then pages. Durable, as
   * a commit is, because no later transaction may begin before the one before it is synced.
   * It is smaller where `isLate` says that its time is up. Returns whether there is more to do.
   *
   * @throws StorageError as {@link LogDatabase.commit} does.
   */
  compact(mayShrink: boolean, isLate: () => boolean = () => false): boolean {
    const doing = "removing what a snapshot replaced";
    let worked = false;
    try {
      worked =
        this.#compaction.removeRows(isLate) || (mayShrink && this.#compaction.shrink(isLate));
    } catch (error) {
      this.#rollBackFull(doing, error);
      return false;
    }
    if (worked) this.#sync(doing);
    return worked;
  }

  /** Bytes of the write-ahead log that the database file does not hold yet. */
  walBytes(): number {
    const [, frames, checkpointed] = this.#walFrames.get() ?? [0, 0, 0];
    return (frames - checkpointed) * this.#pageBytes;
  }

  /** Bytes of the database and of its write-ahead log on the disk. */
  sizeBytes(): number {
    return this.#databaseBytes() + this.#wal.sizeBytes();
  }

  /**
   * Copies the write-ahead log into the database file; the next commit starts the log anew.
   * Returns false where there is no room for it: the log still holds everything.
   *
   * @throws StorageError as {@link LogDatabase.commit} does.
   */
  checkpoint(): boolean {
    try {
      checkpoint(this.#database);
      return true;
    } catch (error) {
      this.#requireFull("checkpointing it", error, this.#databaseBytes());
      return false;
    }
  }

  /** Leaves one file that holds everything, and unlocks it. Not after a failure. */
  close(): void {
    try {
      this.#database.close();
      this.#wal.close();
    } catch (error) {
      throw fromSystemError(this.#path, "closing it", error);
    }
  }

  /** Whatever it fails with, for want of room too: the system may have dropped what it had to write. */
  #sync(doing: string): void {
    try {
      this.#wal.sync();
    } catch (error) {
      throw fromSystemError(this.#path, doing, error);
    }
  }

  #databaseBytes(): number {
    return (this.#pageCount.get() ?? 0) * this.#pageBytes;
  }

  /**
   * Returns where a file of `sizeBytes` found no room to grow, as `error` says or SQLite hides in it.
   *
   * @throws StorageError with the reason that the system gives, where that is another.
   */
  #requireFull(doing: string, error: unknown, sizeBytes: number): void {
    const isVague = errorCode(error) === "SQLITE_IOERR_WRITE";
    const probePath = `${this.#path}${UNFINISHED_SUFFIX}probe`;
    const cause = (isVague ? findWriteError(probePath, sizeBytes) : null) ?? error;
    const shortage = shortageOf(errorCode(cause));
    if (shortage?.isOfRoom !== true) throw fromSystemError(this.#path, doing, cause);
    this.#shortage = shortage;
  }

  /**
   * Takes back the transaction that found no room: nothing of it is left.
   *
   * @throws StorageError where `error` says otherwise, or it cannot be taken back.
   */
  #rollBackFull(doing: string, error: unknown): void {
    this.#requireFull(doing, error, this.#wal.sizeBytes());
    try {
      // SQLite may have rolled back already.
      if (this.#database.inTransaction) this.#statements.rollback.run();
      this.#wal.forgetAfter(framesIn(this.#walFrames));
    } catch (failure) {
      throw fromSystemError(this.#path, "taking back a write that found no room", failure);
    }
  }

  #prepareForWrites(sizeMaxBytes: number | null, found: DirectoryIdentity): DirectoryIdentity {
    // Also of an older format, brought to this one: no write may begin before that is synced.
    this.#wal.sync();
    if (sizeMaxBytes !== null) this.limitSize(sizeMaxBytes);
    const identity = { ...found, bootNumber: found.bootNumber + 1 };
    this.#identity = identity;
    this.#statements.setMeta.run(...metaValues(identity));
    this.#wal.sync();
    // Only now: a new connection reports another level before its first write than after it.
    const synchronous = this.#database.pragma("synchronous", { simple: true });
    assert(synchronous === SYNCHRONOUS_NORMAL, `synchronous is ${String(synchronous)} in SQLite`);
    return identity;
  }

  #apply(write: StorageWrite): void {
    switch (write.kind) {
      case "persistAddress": {
        const { nodeId, address } = write;
        this.#statements.setAddress.run(nodeId, address, rowChecksum(nodeId, address));
        return;
      }
      case "raiseFormat":
        this.#identity = { ...this.#identity, formatVersion: write.formatVersion };
        this.#statements.setMeta.run(...metaValues(this.#identity));
        return;
      case "rememberPeer":
        this.#statements.setPeer.run(...peerValues(write.nodeId, write.peer));
        return;
      case "persist":
        if (write.snapshot !== null) this.#switchTo(write.snapshot);
        if (write.clearsVoteFloor) this.#setBounds({ ...this.#bounds, voteFloor: null });
        if (write.hardState !== null) {
          this.#statements.setHardState.run(...hardStateValues(write.hardState));
        }
        if (write.records !== null) this.#replaceLog(write.records);
    }
  }

  /** Rows up to the new start stay for now: what counts is where the log begins. */
  #switchTo({ point, beforeFirst, keepsLog }: SnapshotSwitch): void {
    this.#statements.setSnapshot.run(...snapshotValues(point));
    if (!keepsLog) {
      this.#statements.truncateLog.run(beforeFirst.index + 1);
      this.#lastIndex = beforeFirst.index;
    }
    this.#setBounds({ ...this.#bounds, beforeFirst });
  }

  #setBounds(bounds: LogBounds): void {
    this.#statements.setLogBounds.run(...logBoundsValues(bounds.beforeFirst, bounds.voteFloor));
    this.#bounds = bounds;
  }

  /** A row has the checksum of its record: it covers the way between the threads as well. */
  #replaceLog(records: Uint8Array): void {
    let isFirst = true;
    visitRecords(records, ({ index, term, kind, data }, checksum) => {
      if (isFirst && index <= this.#lastIndex) {
        this.#statements.truncateLog.run(index);
        this.#lastIndex = index - 1;
      }
      isFirst = false;
      this.#lastIndex += 1;
      assert(index === this.#lastIndex, `entry ${index} would leave a gap`);
      this.#statements.insertEntry.run(index, term, kind, data, checksum);
    });
    this.#compaction.added(records.length);
  }
}

const STATEMENTS = {
  begin: "BEGIN",
  commit: "COMMIT",
  rollback: "ROLLBACK",
  setMeta:
    "UPDATE meta SET (formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber, " +
    "checksum) = (?, ?, ?, ?, ?, ?, ?)",
  setHardState:
    "UPDATE hard_state SET currentTerm = ?, votedFor = ?, commitIndex = ?, checksum = ?",
  setSnapshot:
    "UPDATE snapshot SET (lastIncludedIndex, lastIncludedTerm, configuration, " +
    "configurationIndex, checksum) = (?, ?, ?, ?, ?)",
  setLogBounds:
    "UPDATE log_bounds SET (beforeFirstIndex, beforeFirstTerm, voteFloorIndex, voteFloorTerm, " +
    "checksum) = (?, ?, ?, ?, ?)",
  truncateLog: "DELETE FROM log WHERE idx >= ?",
  insertEntry: "INSERT INTO log (idx, term, kind, data, checksum) VALUES (?, ?, ?, ?, ?)",
  setPeer:
    "INSERT OR REPLACE INTO peers (nodeId, incarnation, bootNumber, bootId, checksum) " +
    "VALUES (?, ?, ?, ?, ?)",
  setAddress: "INSERT OR REPLACE INTO members (nodeId, address, checksum) VALUES (?, ?, ?)",
} as const;

type StatementName = keyof typeof STATEMENTS;

function prepareStatements(database: Database): Readonly<Record<StatementName, Statement<Values>>> {
  const prepare = (name: StatementName): Statement<Values> =>
    database.prepare<Values>(STATEMENTS[name]);
  return {
    begin: prepare("begin"),
    commit: prepare("commit"),
    rollback: prepare("rollback"),
    setMeta: prepare("setMeta"),
    setHardState: prepare("setHardState"),
    setSnapshot: prepare("setSnapshot"),
    setLogBounds: prepare("setLogBounds"),
    truncateLog: prepare("truncateLog"),
    insertEntry: prepare("insertEntry"),
    setAddress: prepare("setAddress"),
    setPeer: prepare("setPeer"),
  };
}

/** A sync is never tried again, whatever it failed with: the system may have dropped what it had to write. */
function isOfSync(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { syscall } = error as NodeJS.ErrnoException;
  return syscall === "fsync" || syscall === "fdatasync" || isOfSync(error.cause);
}

function connect(path: string): Database {
  const database = new SqliteDatabase(path, { fileMustExist: true, timeout: 0 });
  try {
    // Before the first read: that read, of the next pragma, takes the lock that keeps other processes
    // out, and recovers the log.
    database.pragma("locking_mode = EXCLUSIVE");
    database.pragma(`synchronous = ${SYNCHRONOUS_NORMAL}`);
    database.pragma("wal_autocheckpoint = 0");
    database.pragma("fullfsync = ON");
    database.pragma("checkpoint_fullfsync = ON");
    database.pragma("cell_size_check = ON");
    database.pragma("temp_store = MEMORY");
    database.pragma(`cache_size = -${CACHE_KIBIBYTES}`);
    const journalMode = database.pragma("journal_mode = WAL", { simple: true });
    assert(journalMode === "wal", `journal_mode is ${String(journalMode)} in SQLite`);
    return database;
  } catch (error) {
    closeUnjudged(database, path, error);
    throw error;
  }
}

/** A connection, with its write-ahead log once that is open, for whoever cleans up. */
class Opening {
  readonly connection: Database;
  wal: WalFile | null = null;

  constructor(connection: Database) {
    this.connection = connection;
  }

  /** Copies what SQLite knows of the log into the database file, and deletes the log. */
  close(): void {
    this.wal?.close();
    this.connection.close();
  }
}

interface Found {
  readonly connection: Database;
  readonly wal: WalFile;
  readonly contents: DirectoryContents;
  readonly lastIndex: LogIndex;
}

/**
 * Connects, and reads and checks everything in one transaction, which brings an older format to
 * this one. The opening is added to `openings`.
 */
function openChecked(
  options: StorageThreadOptions,
  openings: Opening[],
  listener: RecoveryListener,
  openWal: OpenWal,
): Found {
  const path = options.databasePath;
  const opening = new Opening(connect(path));
  openings.push(opening);
  const { connection } = opening;
  const wal = openJudgedWal(connection, path, openWal);
  opening.wal = wal;
  const recovery = new Recovery(connection, path);
  recovery.checkApplication();
  startLogAnew(connection, wal);
  connection.exec("BEGIN");
  migrate(connection, path);
  recovery.checkSchema();
  const identity = recovery.identity(options.expect);
  const { contents, lastIndex } = recovery.contents(identity, listener);
  // No row of a damaged database is written: what was found goes into a new one.
  connection.exec(contents.warning === null ? "COMMIT" : "ROLLBACK");
  return { connection, wal, contents, lastIndex };
}

/**
 * Makes what was recovered from the log durable, in the database file, and leaves a log of zeros.
 * What a crash left behind the end of the log is of the same salts as what would be written before
 * it: after a second crash it would look as if that had been there and were lost. A checkpoint by
 * itself draws new salts only where it had something to copy.
 */
function startLogAnew(connection: Database, wal: WalFile): void {
  // What was recovered may be in the system's memory only.
  wal.sync();
  connection.pragma("wal_checkpoint(TRUNCATE)");
  assert(wal.sizeBytes() === 0, "the write-ahead log was not cut");
  // Or the zeros might be found among frames of before.
  wal.sync();
  wal.prefill();
}

/**
 * Puts a new database with what was found in the place of the damaged one, in one step. That is kept
 * under another name, and no row of it is changed: people may read more of it. The old connection,
 * and with it the lock on the old file, stays open.
 */
function replaceDamaged({ connection, contents, lastIndex }: Found, path: string): void {
  const unfinished = `${path}${UNFINISHED_SUFFIX}repair`;
  fs.rmSync(unfinished, { force: true });
  writeNewDatabase(unfinished, contents, (onEntries) => {
    if (lastIndex === contents.beforeFirst.index) return;
    const again = new LogReader(connection, path, contents, onEntries).read();
    assert(again.last.index === lastIndex, `the log ends at ${again.last.index} now`);
  });
  // The new database has none: what this one's holds moves into the file.
  const journalMode = connection.pragma("journal_mode = DELETE", { simple: true });
  assert(journalMode === "delete", `journal_mode is ${String(journalMode)} in SQLite`);
  const kept = `${path}${DAMAGED_SUFFIX}`;
  fs.rmSync(kept, { force: true });
  fs.linkSync(path, kept);
  fs.renameSync(unfinished, path);
  syncDirectory(dirname(path));
}

/** The name under which a damaged write-ahead log is kept: while it is there, nothing opens. */
function keptWalPath(path: string): string {
  return `${path}-wal${DAMAGED_SUFFIX}`;
}

/**
 * Opens the log, whose recovered part `connection` has read, and finds nothing wrong with it. Comes
 * before anything else that may refuse the start: a connection that closes deletes the log by its
 * name, and with it what proves it damaged. So a damaged one loses its name first.
 */
function openJudgedWal(connection: Database, path: string, openWal: OpenWal): WalFile {
  const walPath = `${path}-wal`;
  const kept = keptWalPath(path);
  if (fs.existsSync(kept)) {
    throw damaged(path, `entries that were durable are lost; ${kept} holds what is left of them`);
  }
  let wal: WalFile | null = null;
  let damage: string | null;
  try {
    // Where there was no log, a read makes one.
    connection.pragma("schema_version");
    wal = openWal(walPath);
    damage = wal.findDamage(framesIn(walFramesOf(connection)));
    if (damage === null) return wal;
  } catch (error) {
    closeUnjudged(connection, path, error);
    wal?.close();
    throw error;
  }
  fs.renameSync(walPath, kept);
  syncDirectory(dirname(path));
  wal.close();
  throw damaged(path, damage);
}

/**
 * Closes a connection after `error`, and leaves the log, which nobody has judged yet, to the next
 * start; that of another process is not touched. The directory stays refused if this process dies
 * meanwhile, or if another start has a log of its own already: better that than to forget what the
 * log says.
 */
function closeUnjudged(connection: Database, path: string, error: unknown): void {
  const walPath = `${path}-wal`;
  const kept = keptWalPath(path);
  const isKept = !isLocked(error) && fs.existsSync(walPath) && !fs.existsSync(kept);
  if (isKept) fs.renameSync(walPath, kept);
  connection.close();
  if (!isKept) return;
  // Unlike a rename it replaces nothing.
  fs.linkSync(kept, walPath);
  fs.unlinkSync(kept);
}

function walFramesOf(
  database: Database,
): Statement<[], [busy: number, frames: number, checkpointed: number]> {
  return database
    .prepare<[], [busy: number, frames: number, checkpointed: number]>(
      "PRAGMA wal_checkpoint(NOOP)",
    )
    .raw();
}

/** How many frames of the log SQLite knows. */
function framesIn(
  statement: Statement<[], [busy: number, frames: number, checkpointed: number]>,
): number {
  const [busy, frames] = statement.get() ?? [1, -1, -1];
  assert(busy === 0 && frames >= 0, `SQLite counts ${frames} frames in its log`);
  return frames;
}

function checkpoint(database: Database): void {
  database.pragma("wal_checkpoint(PASSIVE)");
  const [busy, frames, checkpointed] = walFramesOf(database).get() ?? [1, 0, 0];
  assert(busy === 0 && frames === checkpointed, `checkpointed ${checkpointed} of ${frames} frames`);
}
