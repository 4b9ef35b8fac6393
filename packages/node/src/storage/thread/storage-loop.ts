import type { LogIndex } from "@quorate/wire";
import { errorText } from "@quorate/wire/text";

import type { Timer } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { SnapshotPoint } from "../../raft/index.ts";
import { FILE_CHECK_MS } from "../failures/lost-files.ts";
import type { LogDatabase } from "../log/log-database.ts";
import { LogScan } from "../log/log-scan.ts";
import { openLogDatabase } from "../log/open-database.ts";
import type { OpenWal } from "../log/open-database.ts";
import { fromSystemError, StorageError, toErrorRecord } from "../failures/storage-error.ts";
import type {
  FileLoss,
  StorageRead,
  StorageReport,
  StorageRequest,
  StorageThreadOptions,
  StorageWrite,
} from "../contracts/thread-messages.ts";

/**
 * Once SQLite's write-ahead log reaches this size, it is checkpointed as soon as the storage thread
 * is idle.
 */
const CHECKPOINT_IDLE_BYTES = 1024 * 1024;
/**
 * Under load, SQLite's write-ahead log is checkpointed at a random size in this range, so that it
 * does not outgrow the space preallocated for its file. The size is random because all members
 * write the same bytes: otherwise they would all pause for a checkpoint together, and commits would
 * stall.
 */
const CHECKPOINT_MIN_BYTES = 3 * 1024 * 1024;
const CHECKPOINT_MAX_BYTES = 5 * 1024 * 1024;
/**
 * Reading the files' sizes costs as much as a small write, so it is done only after this many bytes
 * have been written.
 */
const SIZE_CHECK_INTERVAL_BYTES = 256 * 1024;
/**
 * The estimated bytes that each write adds to the write-ahead log, on top of the Raft entries
 * themselves. This allows for four SQLite pages.
 */
const WRITE_OVERHEAD_BYTES = 32 * 1024;
/**
 * The thread counts as idle after this long without a write. A shorter gap may only mean that the
 * leader has paused briefly. Starting background work then would delay the writes that follow.
 */
const IDLE_MS = 100;
/** Pause between compaction steps while idle. A new write waits for at most one step. */
const COMPACTION_PAUSE_MS = 2;
/** Time limit of a compaction step, provided that compaction is keeping up with the writes. */
const COMPACTION_STEP_MS = 4;
/** Time limit of a read, which then returns the entries that it has. Writes wait meanwhile. */
const READ_STEP_MS = 10;
/** Retry interval for a write that ran out of disk space. */
const DISK_FULL_RETRY_MS = 500;

/** The loop's environment: a worker thread or the simulator. */
export interface StorageLoopHost {
  report(report: StorageReport): void;
  /** Returns the next queued request, or null if there is none. */
  takeQueuedRequest(): StorageRequest | null;
  after(delayMs: number, fn: () => void): Timer;
  /** Monotonic time in fractional milliseconds. */
  nowMs(): number;
  readonly random: Random;
}

/**
 * Owns one node's database. It makes writes durable, compacts and checkpoints in between, and
 * retries writes that ran out of disk space. Its methods block on disk I/O.
 */
export class StorageLoop {
  readonly #host: StorageLoopHost;
  readonly #options: StorageThreadOptions;
  readonly #openWal: OpenWal | undefined;
  /** Null before the database is opened, and after a failure or close. */
  #database: LogDatabase | null = null;
  #idleTimer: Timer | null = null;
  /** Writes that are not durable yet, oldest first. They stay here while the disk is full. */
  #pendingWrites: StorageWrite[] = [];
  /** Estimated bytes written since the files were last measured. */
  #bytesSinceSizeCheck = 0;
  #lastReportedSizeBytes = 0;
  /** Size of the write-ahead log that forces the next checkpoint, even under load. */
  #checkpointThresholdBytes: number;
  /** Whether a request has arrived since the idle timer was set. */
  #hadRequest = false;
  #isDiskFull = false;
  #retryTimer: Timer | null = null;
  /**
   * True while a `shrink` request is in progress. The database file is normally shrunk only when
   * the thread is idle, but the request allows shrinking under load too.
   */
  #isShrinking = false;
  #fileCheckTimer: Timer | null = null;
  /** Set once one of the database's files is found deleted, replaced or overwritten. */
  #fileLoss: FileLoss | null = null;

  /** `openWal` replaces the default way of opening the write-ahead log. */
  constructor(host: StorageLoopHost, options: StorageThreadOptions, openWal?: OpenWal) {
    this.#host = host;
    this.#options = options;
    this.#openWal = openWal;
    this.#checkpointThresholdBytes = randomCheckpointBytes(host.random);
  }

  /**
   * Opens the database and sends its contents to the host.
   *
   * If the database cannot be opened, the host gets a `refused` report, and must send no requests.
   */
  open(): void {
    const host = this.#host;
    try {
      let scan = new LogScan(0);
      const listener = {
        onSnapshot: (point: SnapshotPoint, commitIndex: LogIndex) => {
          scan = new LogScan(commitIndex);
          host.report({ kind: "snapshotFound", point });
        },
        onEntries: (records: Uint8Array) => {
          host.report({ kind: "verified", bytes: records.length });
          scan.add(records);
        },
        // Each pass begins with `onSnapshot`, which starts a new scan.
        onAgain: () => undefined,
      };
      const { database, contents } = openLogDatabase(this.#options, listener, this.#openWal);
      this.#database = database;
      if (this.#options.watchesFiles === true) {
        database.watchFiles();
        this.#checkFilesLater(database);
      }
      host.report({
        kind: "opened",
        contents,
        log: scan.result(),
        sizeBytes: database.sizeBytes(),
      });
    } catch (error) {
      host.report({ kind: "refused", error: toErrorRecord(this.#toStorageError(error)) });
      return;
    }
    this.#scheduleIdleMaintenance(IDLE_MS);
  }

  /** Handles `firstRequest` together with any requests queued behind it. */
  onRequest(firstRequest: StorageRequest): void {
    const database = this.#database;
    if (database === null) return;
    this.#hadRequest = true;
    const reads: StorageRead[] = [];
    try {
      const { writes, isClosing } = this.#drainRequestQueue(firstRequest, database, reads);
      const hasOnlyReads = reads.length > 0 && writes.length === 0 && !this.#isShrinking;
      this.#pendingWrites.push(...writes);
      // A reader must not make a full disk retry its writes, or wait for a step of compaction.
      const isCommitted = !hasOnlyReads && this.#commitPending(database);
      for (const read of reads.splice(0)) this.#read(database, read);
      if (isClosing) this.#close(database);
      else if (isCommitted && !this.#isDiskFull) this.#maintain(database, false);
    } catch (error) {
      this.#fail(error);
      // A node that has lost its files stays up, and matches answers to reads by their order.
      if (this.#fileLoss !== null) for (const read of reads) this.#read(database, read);
    }
  }

  /**
   * Takes all queued requests, so that their writes can be committed with a single disk sync (group
   * commit). Their reads are added to `reads`.
   */
  #drainRequestQueue(
    firstRequest: StorageRequest,
    database: LogDatabase,
    reads: StorageRead[],
  ): { writes: StorageWrite[]; isClosing: boolean } {
    const writes: StorageWrite[] = [];
    let request: StorageRequest | null = firstRequest;
    while (request !== null) {
      if (request.kind === "close") return { writes, isClosing: true };
      if (request.kind === "limitSize") database.limitSize(request.sizeMaxBytes);
      else if (request.kind === "shrink") this.#isShrinking = true;
      else if (request.kind === "read") reads.push(request);
      else writes.push(request);
      request = this.#host.takeQueuedRequest();
    }
    return { writes, isClosing: false };
  }

  /**
   * Commits the pending writes. Returns false if the disk is full, in which case they stay pending.
   */
  #commitPending(database: LogDatabase): boolean {
    if (this.#fileLoss !== null) return false;
    const last = this.#pendingWrites.at(-1);
    if (last === undefined) return true;
    if (!database.commit(this.#pendingWrites)) {
      this.#waitForSpace(database);
      return false;
    }
    for (const write of this.#pendingWrites) this.#bytesSinceSizeCheck += estimateWalBytes(write);
    this.#pendingWrites = [];
    if (this.#bytesSinceSizeCheck >= SIZE_CHECK_INTERVAL_BYTES) this.#reportSize(database);
    this.#host.report({ kind: "durable", ticket: last.ticket });
    return true;
  }

  #read(database: LogDatabase, { fromIndex, toIndex }: StorageRead): void {
    const host = this.#host;
    const endMs = host.nowMs() + READ_STEP_MS;
    try {
      const records = database.entries.read(fromIndex, toIndex, () => host.nowMs() >= endMs);
      host.report({ kind: "read", records });
    } catch (cause) {
      const error = new StorageError({
        code: "damaged",
        subject: this.#options.databasePath,
        verb: `did not return entry ${fromIndex}: ${errorText(cause)}`,
        remedy: "Check the disk. The node repairs its log with a snapshot, or at its next start",
      });
      host.report({ kind: "readFailed", error: toErrorRecord(error) });
    }
  }

  #reportSize(database: LogDatabase): void {
    const sizeBytes = database.sizeBytes();
    if (sizeBytes !== this.#lastReportedSizeBytes) this.#host.report({ kind: "size", sizeBytes });
    this.#lastReportedSizeBytes = sizeBytes;
  }

  #waitForSpace({ shortage }: LogDatabase): void {
    if (!this.#isDiskFull) this.#host.report({ kind: "full", shortage });
    this.#isDiskFull = true;
    this.#retryTimer ??= this.#host.after(DISK_FULL_RETRY_MS, () => this.#retry());
  }

  #clearDiskFull(): void {
    if (this.#isDiskFull) this.#host.report({ kind: "spaceAvailable" });
    this.#isDiskFull = false;
  }

  #retry(): void {
    this.#retryTimer = null;
    const database = this.#database;
    if (database === null) return;
    try {
      if (this.#commitPending(database)) this.#maintain(database, true);
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Runs one step of background compaction, and a checkpoint if one is due. Called once after each
   * batch of writes, and repeatedly while the thread is idle.
   */
  #maintain(database: LogDatabase, isIdle: boolean): void {
    const endMs = this.#host.nowMs() + COMPACTION_STEP_MS;
    const mayShrink = isIdle || this.#isShrinking;
    const didCompact = database.compact(mayShrink, () => this.#host.nowMs() >= endMs);
    const isDue = this.#isCheckpointDue(database, isIdle, didCompact);
    // Check the files first: a checkpoint would erase the evidence that one was overwritten.
    if (isDue && this.#hasLostFiles(database)) return;
    if (isDue && !database.checkpoint()) {
      this.#waitForSpace(database);
      return;
    }
    if (isDue) this.#checkpointThresholdBytes = randomCheckpointBytes(this.#host.random);
    this.#clearDiskFull();
    if (didCompact || isIdle) this.#reportSize(database);
    if (!isIdle || didCompact) {
      this.#scheduleIdleMaintenance(isIdle ? COMPACTION_PAUSE_MS : IDLE_MS);
    }
  }

  #isCheckpointDue(database: LogDatabase, isIdle: boolean, didCompact: boolean): boolean {
    // Once compaction is done, shrinking still needs a checkpoint: nothing else truncates the
    // database file.
    const needsTruncation = this.#isShrinking && !didCompact && database.isFileOversized();
    if (!didCompact) this.#isShrinking = false;
    const shouldMeasure =
      isIdle || didCompact || this.#bytesSinceSizeCheck >= SIZE_CHECK_INTERVAL_BYTES;
    if (shouldMeasure) this.#bytesSinceSizeCheck = 0;
    const walBytes = shouldMeasure ? database.walBytes() : 0;
    return (
      needsTruncation ||
      walBytes >= (isIdle ? CHECKPOINT_IDLE_BYTES : this.#checkpointThresholdBytes)
    );
  }

  /**
   * Schedules maintenance for when the thread is idle. The timer is not reset for each request:
   * when it fires, it restarts if any request arrived meanwhile.
   */
  #scheduleIdleMaintenance(delayMs: number): void {
    if (this.#idleTimer !== null) return;
    this.#hadRequest = false;
    this.#idleTimer = this.#host.after(delayMs, () => {
      this.#idleTimer = null;
      // While the disk is full, the retry timer does this work.
      if (this.#isDiskFull || this.#fileLoss !== null) return;
      if (this.#hadRequest) this.#scheduleIdleMaintenance(IDLE_MS);
      else this.#maintainWhileIdle();
    });
  }

  #maintainWhileIdle(): void {
    try {
      if (this.#database !== null) this.#maintain(this.#database, true);
    } catch (error) {
      this.#fail(error);
    }
  }

  #checkFilesLater(database: LogDatabase): void {
    this.#fileCheckTimer = this.#host.after(FILE_CHECK_MS, () => {
      try {
        if (!this.#hasLostFiles(database)) this.#checkFilesLater(database);
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  #hasLostFiles(database: LogDatabase): boolean {
    if (this.#fileLoss !== null) return true;
    this.#fileLoss = database.detectFileLoss();
    if (this.#fileLoss !== null) {
      this.#host.report({ kind: "lost", what: this.#fileLoss.description });
    }
    return this.#fileLoss !== null;
  }

  /**
   * Whether a deleted or overwritten file explains a failure. SQLite may hit such a file before the
   * periodic check does.
   */
  #isFailureDueToLostFile(): boolean {
    try {
      return this.#database !== null && this.#hasLostFiles(this.#database);
    } catch {
      return false; // the first error is the one to report
    }
  }

  /**
   * Closes the database. Writes that are still waiting for disk space are dropped, which is safe
   * because they were never acknowledged.
   */
  #close(database: LogDatabase): void {
    this.#database = null;
    this.#idleTimer?.cancel();
    this.#retryTimer?.cancel();
    this.#retryTimer = null;
    this.#fileCheckTimer?.cancel();
    if (this.#fileLoss?.mayCloseDatabase === false) throw new Error(this.#fileLoss.description);
    database.close();
    this.#host.report({ kind: "closed" });
  }

  /**
   * Reports a fatal error. The database is left open, because closing it would write to a disk that
   * has just failed.
   */
  #fail(error: unknown): void {
    if (this.#isFailureDueToLostFile()) return;
    this.#fileCheckTimer?.cancel();
    this.#database = null;
    this.#host.report({ kind: "failed", error: toErrorRecord(this.#toStorageError(error)) });
  }

  #toStorageError(error: unknown): StorageError {
    return fromSystemError(this.#options.databasePath, "writing to it", error);
  }
}

function randomCheckpointBytes(random: Random): number {
  return CHECKPOINT_MIN_BYTES + random.below(CHECKPOINT_MAX_BYTES - CHECKPOINT_MIN_BYTES);
}

function estimateWalBytes(write: StorageWrite): number {
  return WRITE_OVERHEAD_BYTES + (write.kind === "persist" ? (write.records?.length ?? 0) : 0);
}
