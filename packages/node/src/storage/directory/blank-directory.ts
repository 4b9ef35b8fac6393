import * as fs from "node:fs";
import { join } from "node:path";

import type { ClusterId, NodeId } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database } from "better-sqlite3";
import { makeDurableFolder, syncFolder } from "@quorate/wire/files";

import type { DirectoryPlan, WaitingDirectory, WaitingRecord } from "./waiting-directory.ts";
import { rowChecksum } from "../log/checksum.ts";
import { findSystemCause } from "../log/write-probe.ts";
import { damaged, fromSystemError, isLocked, StorageError } from "../failures/storage-error.ts";
import { bootstrapDirectory, requireEmpty } from "./bootstrap-directory.ts";
import { isBootstrapped, requireNoOrphanedFiles } from "./check-directory.ts";
import { DirectoryGuard } from "../failures/directory-guard.ts";
import { DirectoryLock, explainLockedDirectory, requireNoHolder } from "./directory-lock.ts";
import { adoptStagedRestore, RESTORE_FOLDER, StagedRestore } from "./staged-restore.ts";

/**
 * The SQLite file in which a node keeps its state while it waits to bootstrap or join a cluster.
 * Such a node has no Raft data yet, and its data directory is called blank.
 */
export const WAITING_FILE = "waiting.db";
const WAITING_FILES = [WAITING_FILE, `${WAITING_FILE}-journal`];

/** An empty marker file: this node replaced a learner, and must not request promotion to voter. */
const LEARNER_FILE = "learner";

/**
 * Files that a node creates while it waits to become a member. A directory that contains only these
 * still counts as empty.
 */
const FILES_ALLOWED_WHILE_BLANK = [
  ...WAITING_FILES,
  LEARNER_FILE,
  RESTORE_FOLDER,
  "lock",
  "starting.json",
];

const SCHEMA = `CREATE TABLE IF NOT EXISTS waiting (
  id       INTEGER PRIMARY KEY CHECK (id = 1),
  record   TEXT NOT NULL,
  checksum INTEGER NOT NULL
) STRICT`;

export interface BlankDirectoryOptions {
  readonly directory: string;
  readonly clusterId: ClusterId;
  /** The node's configured name. */
  readonly nodeId: NodeId;
  readonly addresses: ReadonlyMap<NodeId, string>;
  /**
   * True if `quorate recover` has taken this node's old Raft data out of service ("sealed" it). The
   * existing files are then known to belong to this node, so the directory need not be empty.
   */
  readonly isSealed?: boolean;
}

export type StoredWaitingRecord = WaitingRecord &
  Pick<BlankDirectoryOptions, "clusterId" | "nodeId">;

/**
 * The directory of a node that has no data yet, and waits to become a member. The node keeps its
 * waiting state (`WaitingRecord`) in a SQLite file, `waiting.db`. That file's lock keeps other
 * processes out, as the lock of `raft.db` does for a member.
 */
export class BlankDirectory implements WaitingDirectory {
  readonly record: WaitingRecord | null;
  /** The staging area for a backup that is being restored into this directory. */
  readonly stage: StagedRestore;
  readonly #options: BlankDirectoryOptions;
  readonly #database: Database;
  readonly #guard: DirectoryGuard;
  #lock: DirectoryLock | null = null;

  private constructor(options: BlankDirectoryOptions, database: Database, guard: DirectoryGuard) {
    this.#options = options;
    this.#guard = guard;
    this.#database = database;
    this.record = readRecord(database, options);
    this.stage = new StagedRestore(guard);
  }

  /**
   * Creates the directory if necessary, and locks it. Returns null if the directory already
   * contains Raft data.
   *
   * @throws StorageError `notEmpty`, `locked`, `otherNode`, `damaged`, `full` or `io`.
   */
  static async open(options: BlankDirectoryOptions): Promise<BlankDirectory | null> {
    const { directory } = options;
    if (isBootstrapped(directory)) return null;
    let database: Database | null = null;
    try {
      makeDurableFolder(directory);
      const guard = new DirectoryGuard(directory);
      requireNoOrphanedFiles(directory);
      requireEmpty(directory, allowedExistingFiles(options));
      // Check write permission first. A newly created volume is owned by root, and SQLite's error
      // would not say that permissions are the problem.
      fs.accessSync(directory, fs.constants.W_OK);
      await requireNoHolder(directory);
      database = new SqliteDatabase(join(directory, WAITING_FILE), { timeout: 0 });
      database.pragma("locking_mode = EXCLUSIVE");
      // By default, SQLite deletes its journal by path on closing. If a volume has been mounted
      // over the directory by then, that would delete a file on the new volume.
      database.pragma("journal_mode = PERSIST");
      database.pragma("synchronous = FULL");
      database.pragma("fullfsync = ON");
      database.exec(`BEGIN EXCLUSIVE; ${SCHEMA}; COMMIT`);
      syncFolder(directory);
      // Check again, now that we hold the lock. Another process may have written a member's data
      // here since the first check.
      requireEmpty(directory, allowedExistingFiles(options));
      const blank = new BlankDirectory(options, database, guard);
      blank.#lock = await DirectoryLock.listen(directory, options);
      return blank;
    } catch (error) {
      const cause = findSystemCause(directory, error);
      database?.close();
      if (isLocked(error)) throw await explainLockedDirectory(directory);
      if (error instanceof StorageError && error.code === "alreadyBootstrapped") return null;
      throw fromSystemError(directory, "opening it", cause);
    }
  }

  /**
   * Whether a volume has been mounted over the directory. If so, the node restarts with that
   * volume's data. Copying a member's files into the directory deliberately causes no such restart,
   * because the copy may be incomplete.
   */
  isCovered(): boolean {
    return this.#guard.isCovered();
  }

  save(record: WaitingRecord): void {
    const { directory, clusterId, nodeId } = this.#options;
    const text = JSON.stringify({ ...record, clusterId, nodeId } satisfies StoredWaitingRecord);
    this.#guard.check();
    try {
      this.#database.prepare("REPLACE INTO waiting VALUES (1, ?, ?)").run(text, rowChecksum(text));
    } catch (error) {
      throw fromSystemError(
        directory,
        `writing ${WAITING_FILE}`,
        findSystemCause(directory, error),
      );
    }
  }

  /**
   * Turns the blank directory into a member's data directory, with the initial contents given by
   * `plan`.
   */
  create(plan: DirectoryPlan): void {
    const { directory } = this.#options;
    const learnerMarkerPath = join(directory, LEARNER_FILE);
    const { restored } = plan;
    this.#guard.check();
    try {
      if (restored === undefined) this.stage.discard();
      if (plan.staysLearner) fs.writeFileSync(learnerMarkerPath, "");
      else fs.rmSync(learnerMarkerPath, { force: true });
      syncFolder(directory);
    } catch (error) {
      throw fromSystemError(directory, "preparing it", error);
    }
    const initialMemberAddresses =
      restored?.addresses.map(({ id, address }) => [id, address] as const) ?? [];
    const addresses = new Map([...initialMemberAddresses, ...this.#options.addresses]);
    bootstrapDirectory({
      ...this.#options,
      ...plan,
      addresses,
      ...(restored === undefined ? {} : { formatVersion: this.stage.format(restored) }),
      besides: allowedExistingFiles(this.#options),
    });
    adoptStagedRestore(directory);
  }

  async close(): Promise<void> {
    await this.#lock?.release();
    this.#database.close();
  }
}

/**
 * Finishes the creation of a member's directory by deleting `waiting.db`. Call it before the member
 * takes part in Raft.
 * `waiting.db` contains the unique id by which peers recognize this directory. If the file remained
 * and `raft.db` were lost, the node could create an empty log under the same id. Its peers would
 * not notice the loss, and the node could vote twice in a term.
 * @throws StorageError `io`.
 */
export function removeWaitingRecord(directory: string): void {
  adoptStagedRestore(directory);
  try {
    const existingPaths = WAITING_FILES.map((name) => join(directory, name)).filter(fs.existsSync);
    for (const path of existingPaths) fs.rmSync(path, { force: true });
    if (existingPaths.length > 0) syncFolder(directory);
  } catch (error) {
    throw fromSystemError(directory, `removing ${WAITING_FILE}`, error);
  }
}

/**
 * Whether the node in `directory` must stay a learner, because the member that it replaced was a
 * learner.
 */
export function staysLearner(directory: string): boolean {
  return fs.existsSync(join(directory, LEARNER_FILE));
}

/** @throws StorageError `damaged`. */
export function readStoredRecord(
  database: Database,
  directory: string,
): StoredWaitingRecord | null {
  const row = database
    .prepare<[], { record: string; checksum: number }>("SELECT record, checksum FROM waiting")
    .get();
  if (row === undefined) return null;
  if (row.checksum !== rowChecksum(row.record)) {
    throw damaged(join(directory, WAITING_FILE), "its checksum does not match");
  }
  return JSON.parse(row.record) as StoredWaitingRecord;
}

function allowedExistingFiles({ directory, isSealed }: BlankDirectoryOptions): readonly string[] {
  return isSealed === true ? fs.readdirSync(directory) : FILES_ALLOWED_WHILE_BLANK;
}

function readRecord(database: Database, options: BlankDirectoryOptions): WaitingRecord | null {
  const stored = readStoredRecord(database, options.directory);
  if (stored === null) return null;
  const { clusterId, nodeId, ...record } = stored;
  if (clusterId === options.clusterId && nodeId === options.nodeId) return record;
  // The configured name or cluster id differs from the stored record. Normally that is allowed, and
  // the record is ignored. It is an error if the record holds a reservation: the node's promise to
  // `quorate init` to be an initial member of a new cluster.
  if (record.reservations.length === 0) return null;
  throw new StorageError({
    code: "otherNode",
    subject: options.directory,
    verb: `was reserved by quorate init for node ${nodeId} of cluster ${clusterId}`,
    remedy: "Correct the name, the cluster id or the data directory",
  });
}
