import { visitRecords } from "@quorate/wire";
import type { EntryId, LogIndex } from "@quorate/wire";
import type { Database, Statement } from "better-sqlite3";

import { assert } from "../../raft/index.ts";
import type { SnapshotSwitch } from "../../raft/index.ts";
import { shortageOf } from "../shortage.ts";
import type { Shortage } from "../shortage.ts";
import { errorCode, fromSystemError } from "../storage-error.ts";
import type {
  DirectoryContents,
  DirectoryIdentity,
  StorageWrite,
} from "../thread/thread-messages.ts";
import { rowChecksum } from "./checksum.ts";
import { Compaction } from "./compaction.ts";
import {
  hardStateValues,
  logBoundsValues,
  metaValues,
  peerValues,
  snapshotValues,
} from "./rows.ts";
import { UNFINISHED_SUFFIX } from "./schema.ts";
import type { WalFile } from "./wal-file.ts";
import { framesIn, walFramesOf } from "./wal-frames.ts";
import type { WalFramesQuery } from "./wal-frames.ts";
import { findWriteError } from "./write-probe.ts";

export const SYNCHRONOUS_NORMAL = 1;

interface LogBounds {
  readonly beforeFirst: EntryId;
  readonly voteFloor: EntryId | null;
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
  readonly #walFrames: WalFramesQuery;
  readonly #pageCount: Statement<[], number>;
  readonly #pageBytes: number;
  readonly #compaction: Compaction;
  #identity: DirectoryIdentity;
  #bounds: LogBounds;
  #lastIndex: LogIndex;
  #shortage: Shortage | null = null;

  /** Use `openLogDatabase`, which locks, verifies and recovers the database first. */
  constructor(path: string, database: Database, wal: WalFile, contents: DirectoryContents) {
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

  /** Counts this start in the boot number, durably, and returns the new identity. Call it once. */
  prepareForWrites(sizeMaxBytes: number | null): DirectoryIdentity {
    // Also of an older format, brought to this one: no write may begin before that is synced.
    this.#wal.sync();
    if (sizeMaxBytes !== null) this.limitSize(sizeMaxBytes);
    const identity = { ...this.#identity, bootNumber: this.#identity.bootNumber + 1 };
    this.#identity = identity;
    this.#statements.setMeta.run(...metaValues(identity));
    this.#wal.sync();
    // Only now: a new connection reports another level before its first write than after it.
    const synchronous = this.#database.pragma("synchronous", { simple: true });
    assert(synchronous === SYNCHRONOUS_NORMAL, `synchronous is ${String(synchronous)} in SQLite`);
    return identity;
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

function checkpoint(database: Database): void {
  database.pragma("wal_checkpoint(PASSIVE)");
  const [busy, frames, checkpointed] = walFramesOf(database).get() ?? [1, 0, 0];
  assert(busy === 0 && frames === checkpointed, `checkpointed ${checkpointed} of ${frames} frames`);
}
