import * as fs from "node:fs";
import { dirname, join } from "node:path";

import type { LogIndex } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database } from "better-sqlite3";

import { assert } from "../../raft/index.ts";
import { removeUnfinishedSnapshots } from "../snapshot/find-snapshots.ts";
import { damaged, errorCode, fromSystemError, isLocked } from "../storage-error.ts";
import type { DirectoryContents, StorageThreadOptions } from "../thread/thread-messages.ts";
import { LogDatabase, SYNCHRONOUS_NORMAL } from "./log-database.ts";
import { LogReader } from "./log-reader.ts";
import { migrate } from "./migration.ts";
import { writeNewDatabase } from "./new-database.ts";
import { Recovery } from "./recovery.ts";
import type { RecoveryListener } from "./recovery.ts";
import { SNAPSHOTS_FOLDER, UNFINISHED_SUFFIX } from "./schema.ts";
import { syncDirectory, WalFile } from "./wal-file.ts";
import { framesIn, walFramesOf } from "./wal-frames.ts";

/** What follows the name of a file that is kept although it is damaged. */
const DAMAGED_SUFFIX = ".damaged";

/** Read-ahead and spill buffer of SQLite: the log is written at its end and read once. */
const CACHE_KIBIBYTES = 4096;

/** Opens the write-ahead log of a database by its path. */
export type OpenWal = (path: string) => WalFile;

interface Repair {
  warning: string | null;
}

interface OpenedDatabase {
  readonly database: LogDatabase;
  readonly contents: DirectoryContents;
}

/**
 * Locks the database, reads it with `onEntries` (as {@link Recovery.contents} does) and prepares
 * it for writes. What was read is durable on return: after a crash it may have been in the
 * system's memory only, and the node is about to act on it. A damaged log is cut, for good,
 * before its damage; then `onAgain` says that what was handed out before is void. On a full disk,
 * unfinished snapshots give up their room.
 *
 * @throws StorageError `locked`, `newerFormat`, `otherCluster`, `otherNode`, `damaged`, `io`.
 */
export function openLogDatabase(
  options: StorageThreadOptions,
  listener: RecoveryListener & { onAgain(): void },
  openWal: OpenWal = (walPath) => new WalFile(walPath),
): OpenedDatabase {
  // A repair is told also where the attempt that made it fails afterwards.
  const repair: Repair = { warning: null };
  try {
    return openOnce(options, listener, repair, openWal);
  } catch (error) {
    if (errorCode(error) !== "full" || isOfSync(error)) throw error;
  }
  listener.onAgain();
  // The write-ahead log is opened under the lock: no other process is writing those files.
  return openOnce(options, listener, repair, (walPath) => {
    removeUnfinishedSnapshots(join(dirname(walPath), SNAPSHOTS_FOLDER));
    return openWal(walPath);
  });
}

function openOnce(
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
    const identity = database.prepareForWrites(options.sizeMaxBytes);
    return { database, contents: { ...found.contents, identity, ...repair } };
  } catch (error) {
    for (const opening of openings) opening.close();
    throw fromSystemError(path, "opening it", error);
  }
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
