import { configurationOf, nameOfMember } from "@quorate/wire";
import type { Configuration, EntryId, LogIndex, NodeId } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database } from "better-sqlite3";

import type { HardState, SnapshotPoint } from "../../raft/index.ts";
import { isAsUpToDate } from "../../raft/index.ts";
import { rowChecksum } from "./checksum.ts";
import { LogReader } from "./log-reader.ts";
import { APPLICATION_ID, SCHEMA } from "../contracts/schema.ts";
import { damaged, StorageError } from "../failures/storage-error.ts";
import type {
  DirectoryContents,
  DirectoryIdentity,
  ExpectedIdentity,
  PeerIdentity,
} from "../contracts/thread-messages.ts";

interface Checksummed {
  readonly checksum: number;
}

interface SnapshotRow extends Checksummed {
  readonly lastIncludedIndex: number;
  readonly lastIncludedTerm: number;
  readonly configuration: string;
  readonly configurationIndex: number;
}

/**
 * The row of the table `log_bounds`. `beforeFirstIndex` and `beforeFirstTerm` identify the entry
 * just before the first stored one.
 *
 * If a damaged log was truncated, the node may have lost entries that it had acknowledged.
 * `voteFloorIndex` and `voteFloorTerm` then record where the log used to end, and are otherwise
 * null. That position is the vote floor: the node votes only for candidates whose logs reach it.
 */
interface LogBoundsRow extends Checksummed {
  readonly beforeFirstIndex: number;
  readonly beforeFirstTerm: number;
  readonly voteFloorIndex: number | null;
  readonly voteFloorTerm: number | null;
}

interface PeerRow extends PeerIdentity, Checksummed {
  readonly nodeId: NodeId;
}

/** Receives a database's contents as they are read, before all of it has been verified. */
export interface LoadListener {
  /** The snapshot that the log follows, and the stored commit index. Called before the entries. */
  onSnapshot(point: SnapshotPoint, commitIndex: LogIndex): void;
  /** The next chunk of the log, in the format of `encodeEntries`. */
  onEntries(records: Uint8Array): void;
}

/** A database's contents, except for the entries, which the listener has already received. */
export interface LoadedContents {
  readonly contents: DirectoryContents;
  /** Index of the last entry, or of the snapshot if the log is empty. */
  readonly lastIndex: LogIndex;
}

/** Reads and validates a database. `path` is used in error messages. */
export class DatabaseLoader {
  readonly #database: Database;
  readonly #path: string;

  constructor(database: Database, path: string) {
    this.#database = database;
    this.#path = path;
  }

  /** @throws StorageError `damaged` if the database belongs to another program. */
  checkIsQuorateDatabase(): void {
    if (this.#database.pragma("application_id", { simple: true }) === APPLICATION_ID) return;
    throw damaged(this.#path, "it is not a Quorate database");
  }

  /**
   * Compares the schema with the expected one. SQLite stores the schema in table rows, which can be
   * corrupted. Unlike Quorate's own rows, they have no checksum.
   * @throws StorageError `damaged` if the schema differs.
   */
  checkSchema(): void {
    const expected = new SqliteDatabase(":memory:");
    try {
      expected.exec(SCHEMA);
      if (schemaOf(this.#database) === schemaOf(expected)) return;
    } finally {
      expected.close();
    }
    throw damaged(this.#path, "its tables do not match the expected schema");
  }

  /**
   * Reads which cluster and node the data belongs to. `incarnation` distinguishes this data
   * directory from others created for the same node. `bootNumber` counts how often the directory
   * was opened.
   *
   * @throws StorageError `otherCluster`, `otherNode` or `damaged`.
   */
  readIdentity(expect: ExpectedIdentity): DirectoryIdentity {
    const columns = "formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber";
    const row = this.#readSingleRow<DirectoryIdentity & Checksummed>(
      "meta",
      `${columns}, checksum`,
    );
    const { formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber } = row;
    const values = [formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber];
    this.#checkChecksum("meta", row.checksum, rowChecksum(...values));
    this.#checkNonNegativeIntegers("meta", [bootNumber]);
    checkExpectedIdentity(this.#path, expect, row);
    return { formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber };
  }

  /**
   * Returns the stored state, and streams the log to `listener` up to the first damaged entry. If
   * an entry is damaged, the result has a `warning` and describes only the log before that entry.
   * The caller must then persist this truncated state before using it.
   * @throws StorageError `damaged`. The listener must discard everything it has received.
   */
  readContents(identity: DirectoryIdentity, listener: LoadListener): LoadedContents {
    checkPages(this.#database, this.#path);
    const addresses = this.#readAddresses();
    const peers = this.#readPeers();
    const storedHardState = this.#readHardState();
    const snapshot = this.#readSnapshotPoint();
    listener.onSnapshot(snapshot, storedHardState.commitIndex);
    const bounds = this.#readLogBounds(snapshot);
    const context = { hardState: storedHardState, snapshot, beforeFirst: bounds.beforeFirst };
    const log = new LogReader(this.#database, this.#path, context, (records) => {
      listener.onEntries(records);
    }).read();
    if (log.lastIntactEntry.term > storedHardState.currentTerm) {
      throw damaged(
        this.#path,
        `the log ends in term ${log.lastIntactEntry.term}, but currentTerm is ${storedHardState.currentTerm}`,
      );
    }
    const hardState = {
      ...storedHardState,
      commitIndex: Math.min(storedHardState.commitIndex, log.lastIntactEntry.index),
    };
    const voteFloor = higherVoteFloor(bounds.voteFloor, log.originalEndUpperBound);
    const { beforeFirst, damage: warning } = log;
    const contents = {
      identity,
      addresses,
      peers,
      hardState,
      snapshot,
      beforeFirst,
      voteFloor,
      warning,
    };
    return { contents, lastIndex: log.lastIntactEntry.index };
  }

  #readHardState(): HardState {
    const row = this.#readSingleRow<HardState & Checksummed>(
      "hard_state",
      "currentTerm, votedFor, commitIndex, checksum",
    );
    const { currentTerm, votedFor, commitIndex } = row;
    this.#checkChecksum(
      "hard_state",
      row.checksum,
      rowChecksum(currentTerm, votedFor, commitIndex),
    );
    this.#checkNonNegativeIntegers("hard_state", [currentTerm, commitIndex]);
    return { currentTerm, votedFor, commitIndex };
  }

  #readSnapshotPoint(): SnapshotPoint {
    const row = this.#readSingleRow<SnapshotRow>(
      "snapshot",
      "lastIncludedIndex, lastIncludedTerm, configuration, configurationIndex, checksum",
    );
    const { lastIncludedIndex, lastIncludedTerm, configurationIndex } = row;
    const values = [lastIncludedIndex, lastIncludedTerm, row.configuration, configurationIndex];
    this.#checkChecksum("snapshot", row.checksum, rowChecksum(...values));
    this.#checkNonNegativeIntegers("snapshot", [
      lastIncludedIndex,
      lastIncludedTerm,
      configurationIndex,
    ]);
    // The cast is safe: the checksum shows that this program wrote these bytes.
    const configuration = configurationOf(JSON.parse(row.configuration) as Configuration);
    return { lastIncludedIndex, lastIncludedTerm, configuration, configurationIndex };
  }

  #readLogBounds(snapshot: SnapshotPoint): {
    readonly beforeFirst: EntryId;
    readonly voteFloor: EntryId | null;
  } {
    const row = this.#readSingleRow<LogBoundsRow>(
      "log_bounds",
      "beforeFirstIndex, beforeFirstTerm, voteFloorIndex, voteFloorTerm, checksum",
    );
    const { beforeFirstIndex, beforeFirstTerm, voteFloorIndex, voteFloorTerm } = row;
    const values = [beforeFirstIndex, beforeFirstTerm, voteFloorIndex, voteFloorTerm];
    this.#checkChecksum("log_bounds", row.checksum, rowChecksum(...values));
    const numbers = [beforeFirstIndex, beforeFirstTerm, voteFloorIndex ?? 0, voteFloorTerm ?? 0];
    this.#checkNonNegativeIntegers("log_bounds", numbers);
    if (beforeFirstIndex > snapshot.lastIncludedIndex) {
      throw damaged(this.#path, `the log begins after ${beforeFirstIndex}, beyond the snapshot`);
    }
    const hasFloor = voteFloorIndex !== null && voteFloorTerm !== null;
    return {
      beforeFirst: { index: beforeFirstIndex, term: beforeFirstTerm },
      voteFloor: hasFloor ? { index: voteFloorIndex, term: voteFloorTerm } : null,
    };
  }

  #readAddresses(): (readonly [NodeId, string])[] {
    const rows = this.#database
      .prepare<[], { nodeId: NodeId; address: string; checksum: number }>(
        "SELECT nodeId, address, checksum FROM members ORDER BY nodeId",
      )
      .all();
    return rows.map(({ nodeId, address, checksum }) => {
      this.#checkChecksum("members", checksum, rowChecksum(nodeId, address));
      return [nodeId, address] as const;
    });
  }

  #readPeers(): (readonly [NodeId, PeerIdentity])[] {
    const rows = this.#database
      .prepare<[], PeerRow>(
        "SELECT nodeId, incarnation, bootNumber, bootId, checksum FROM peers ORDER BY nodeId",
      )
      .all();
    return rows.map(({ nodeId, incarnation, bootNumber, bootId, checksum }) => {
      this.#checkChecksum("peers", checksum, rowChecksum(nodeId, incarnation, bootNumber, bootId));
      this.#checkNonNegativeIntegers("peers", [bootNumber]);
      return [nodeId, { incarnation, bootNumber, bootId }] as const;
    });
  }

  #readSingleRow<Row>(table: string, columns: string): Row {
    const rows = this.#database.prepare<[], Row>(`SELECT ${columns} FROM ${table}`).all();
    const [row] = rows;
    if (row === undefined || rows.length > 1) {
      throw damaged(this.#path, `table ${table} has ${rows.length} rows instead of one`);
    }
    return row;
  }

  #checkChecksum(table: string, stored: number, expected: number): void {
    if (stored === expected) return;
    throw damaged(this.#path, `a row of table ${table} does not match its checksum`);
  }

  #checkNonNegativeIntegers(table: string, numbers: readonly number[]): void {
    if (numbers.every((number) => Number.isSafeInteger(number) && number >= 0)) return;
    throw damaged(this.#path, `table ${table} holds a number outside 0 to 2^53 - 1`);
  }
}

function schemaOf(database: Database): string {
  const rows = database.prepare("SELECT type, name, tbl_name, sql FROM sqlite_master").all();
  return rows
    .map((row) => JSON.stringify(row))
    .toSorted()
    .join();
}

/**
 * The more up-to-date of two vote floors. The node may have acknowledged the entries that it lost
 * to damage, so it must not vote for a candidate whose log ends before the floor.
 */
function higherVoteFloor(stored: EntryId | null, found: EntryId | null): EntryId | null {
  if (stored === null || found === null) return stored ?? found;
  return isAsUpToDate(stored, found) ? stored : found;
}

function checkExpectedIdentity(
  path: string,
  expect: ExpectedIdentity,
  found: DirectoryIdentity,
): void {
  if (expect.clusterId !== undefined && expect.clusterId !== found.clusterId) {
    throw new StorageError({
      code: "otherCluster",
      subject: path,
      verb: `belongs to cluster ${found.clusterId}, not to ${expect.clusterId}`,
      remedy: "Correct the cluster id or the data directory. Data cannot move between clusters",
    });
  }
  const names = [found.nodeId, nameOfMember(found.nodeId)];
  if (expect.nodeId !== undefined && !names.includes(expect.nodeId)) {
    throw new StorageError({
      code: "otherNode",
      owner: found.nodeId,
      subject: path,
      verb: `holds the data of node ${found.nodeId}, not of ${expect.nodeId}`,
      remedy:
        "Correct the name or the data directory. A node that votes with another node's data " +
        "could vote twice in a term",
    });
  }
}

/**
 * Runs SQLite's check of the database's page structure. If that structure is corrupted, the rows
 * that are read can all look valid while other rows are missing or stale. A write could also fail,
 * or overwrite a page in use.
 * @throws StorageError `damaged`.
 */
function checkPages(database: Database, path: string): void {
  // Ignore CHECK constraints, so that one bad log entry does not fail the whole database. Such an
  // entry is caught later by its checksum, and the leader can send it again.
  database.pragma("ignore_check_constraints = ON");
  const result = database.pragma("quick_check(1)", { simple: true });
  database.pragma("ignore_check_constraints = OFF");
  if (result === "ok") return;
  // SQLite's report is a heading line followed by the problem. Keep only the problem.
  const problem = String(result)
    .split("\n")
    .findLast((line) => line !== "");
  throw damaged(path, `SQLite's integrity check failed (${problem})`);
}
