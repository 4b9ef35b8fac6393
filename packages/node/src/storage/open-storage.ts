import { randomInt } from "node:crypto";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";

import type { NodeId } from "@quorate/wire";
import { asError } from "@quorate/wire/text";

import type { SnapshotPoint } from "../raft/index.ts";
import { InvariantError } from "../raft/index.ts";
import { removeUnfinishedBootstraps } from "./directory/bootstrap-directory.ts";
import { checkDirectory } from "./directory/check-directory.ts";
import type { DirectoryListener } from "./contracts/directory-listener.ts";
import { DirectoryGuard } from "./failures/directory-guard.ts";
import {
  DirectoryLock,
  explainLockedDirectory,
  readLock,
  requireNoHolder,
} from "./directory/directory-lock.ts";
import { recoveredStateOf } from "./log/log-scan.ts";
import { findAndPruneSnapshots } from "./snapshot/find-snapshots.ts";
import { SnapshotPrefetcher } from "./snapshot/snapshot-prefetcher.ts";
import { DATABASE_FILE, SNAPSHOTS_FOLDER } from "./contracts/schema.ts";
import { SqliteStorage } from "./sqlite-storage.ts";
import type { OpenedDirectory } from "./sqlite-storage.ts";
import { fromErrorRecord, StorageError } from "./failures/storage-error.ts";
import { allocateChannelMemory } from "./thread/thread-channel.ts";
import type {
  ExpectedIdentity,
  StorageReport,
  StorageThreadOptions,
} from "./contracts/thread-messages.ts";

const LOCK_ATTEMPTS = 3;
const LOCK_RETRY_MAX_MS = 50;

export interface OpenStorageOptions {
  readonly directory: string;
  /** The cluster and node that the directory must belong to. Omitted fields are not checked. */
  readonly expect?: ExpectedIdentity;
  /**
   * Called once if a write or sync fails; nothing becomes durable after that. Terminate the process
   * immediately with `process.abort()` or SIGKILL. Do not call `process.exit()`: while it shuts
   * down, SQLite would copy unsynced data from its write-ahead log into the database.
   */
  readonly onFailure: (error: Error) => void;
  /**
   * Maximum size of the database file in bytes; see {@link SqliteStorage.state}. Default: no limit.
   */
  readonly sizeMaxBytes?: number;
  readonly listener?: DirectoryListener;
}

/**
 * Opens, locks and reads a bootstrapped data directory. Its contents are durable when the promise
 * resolves, even if the previous process crashed.
 *
 * @throws StorageError `notBootstrapped`, `locked`, `newerFormat`, `otherCluster`, `otherNode`,
 *   `damaged`, `full` or `io`. The directory's data is unchanged.
 */
export async function openStorage(options: OpenStorageOptions): Promise<SqliteStorage> {
  const directory = resolve(options.directory);
  checkDirectory(directory);
  await requireNoHolder(directory);
  removeUnfinishedBootstraps(directory);
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await openOnce(directory, options);
    } catch (error) {
      if (!(error instanceof StorageError && error.code === "locked")) throw error;
      // The database is locked. If another process really has the directory open, it also listens
      // on a socket that `readLock` probes. If nobody listens, two processes may have tried to open
      // the database at the same moment, and both failed on each other's SQLite read locks. Retry
      // in that case.
      const shouldGiveUp = attempt === LOCK_ATTEMPTS || (await readLock(directory)).kind !== "free";
      if (shouldGiveUp) throw await explainLockedDirectory(directory);
      await sleep(randomInt(LOCK_RETRY_MAX_MS));
    }
  }
}

/**
 * The id of the node whose data is in `directory`. Unlike a normal open, this neither reads the log
 * nor increments the directory's count of node starts.
 * @throws StorageError with the same codes as {@link openStorage}.
 */
export async function readOwner(directory: string): Promise<NodeId> {
  try {
    // Expect an empty node id, which never matches. Opening then fails at once, with an error that
    // names the real owner.
    await openStorage({ directory, expect: { nodeId: "" }, onFailure: () => undefined });
  } catch (error) {
    if (error instanceof StorageError && error.owner !== undefined) return error.owner;
    throw error;
  }
  throw new InvariantError(`${directory} belongs to a node with an empty id`);
}

async function openOnce(directory: string, options: OpenStorageOptions): Promise<SqliteStorage> {
  const guard = new DirectoryGuard(directory);
  const memory = allocateChannelMemory();
  const worker = startThread(memory, {
    databasePath: join(directory, DATABASE_FILE),
    expect: options.expect ?? {},
    sizeMaxBytes: options.sizeMaxBytes ?? null,
    watchesFiles: true,
  });
  try {
    const opened = await readDirectory(worker, guard, options.listener ?? NO_LISTENER);
    const lock = await DirectoryLock.listen(directory, opened.identity);
    return new SqliteStorage({ worker, memory }, opened, lock, options.onFailure);
  } catch (error) {
    await worker.terminate();
    throw error;
  }
}

function startThread(memory: SharedArrayBuffer, options: StorageThreadOptions): Worker {
  const entryPoint = new URL(import.meta.resolve("#storage-thread"));
  const workerData = { options, memory };
  // The thread inherits nothing. It would run the process's preloaded files again, refuse a file
  // after --input-type, and under --watch post a message for each module that it loads.
  return new Worker(entryPoint, { name: "storage", workerData, execArgv: [], env: {} });
}

const NO_LISTENER: DirectoryListener = {
  onLogRead: () => undefined,
  onSnapshotRead: () => undefined,
  onSnapshotAgain: () => undefined,
};

async function readDirectory(
  worker: Worker,
  guard: DirectoryGuard,
  listener: DirectoryListener,
): Promise<OpenedDirectory> {
  const folder = join(guard.directory, SNAPSHOTS_FOLDER);
  // A large snapshot is slow to read, so start on it before the database confirms that it is the
  // current one.
  const prefetcher = new SnapshotPrefetcher(folder, listener);
  const reading = readDatabase(
    worker,
    (point) => void prefetcher.open(point),
    (bytes) => listener.onLogRead(bytes),
  );
  const databaseContents = await reading.catch(async (error: unknown) => {
    await prefetcher.close();
    throw error;
  });
  const point = databaseContents.recovered.snapshot;
  const currentSnapshot = await prefetcher.open(point);
  try {
    // Verify that the path still leads to the same directory: reading can take minutes, and the
    // next step deletes the snapshots that the log does not refer to.
    guard.check();
  } catch (error) {
    await prefetcher.close();
    throw error;
  }
  const snapshots = await findAndPruneSnapshots(folder, point, currentSnapshot);
  return { ...databaseContents, guard, snapshotsFolder: folder, snapshots };
}

type DatabaseContents = Omit<OpenedDirectory, "guard" | "snapshots" | "snapshotsFolder">;

/**
 * Collects the database's contents from the storage thread's reports. `onBytes` receives the number
 * of log bytes read so far, and Infinity at the end.
 */
function readDatabase(
  worker: Worker,
  onSnapshot: (point: SnapshotPoint) => void,
  onBytes: (bytes: number) => void,
): Promise<DatabaseContents> {
  const { promise, resolve: fulfil, reject } = Promise.withResolvers<DatabaseContents>();
  let bytes = 0;
  const onExit = (): void =>
    reject(new Error("the storage thread exited before it had opened the database"));
  const onReport = (report: StorageReport): void => {
    if (report.kind === "snapshotFound") {
      onSnapshot(report.point);
    } else if (report.kind === "verified") {
      bytes += report.bytes;
      onBytes(bytes);
    } else if (report.kind === "opened") {
      onBytes(Infinity);
      const { identity, addresses, peers, warning } = report.contents;
      const recovered = recoveredStateOf(report.contents, report.log);
      fulfil({ identity, addresses, peers, warning, recovered, sizeBytes: report.sizeBytes });
    } else if (report.kind === "refused") {
      reject(fromErrorRecord(report.error));
    }
  };
  const onError = (error: unknown): void => reject(asError(error));
  worker.on("error", onError).on("exit", onExit).on("message", onReport);
  return promise.finally(() => {
    worker.off("error", onError).off("exit", onExit).off("message", onReport);
  });
}
