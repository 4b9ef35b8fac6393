import { crc32 } from "node:zlib";

import type { LogIndex } from "@quorate/wire";
import { configurationOf, decodeEntries, encodeEntries } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { PersistBatch, RecoveredState } from "@quorate/node/internal/raft/index";
import { assert, isAsUpToDate } from "@quorate/node/internal/raft/index";
import type { ReadResult, Storage } from "@quorate/node/internal/ports/storage";
import { recoveredStateOf } from "@quorate/node/internal/storage/log/log-scan";
import { BatchValidator } from "@quorate/node/internal/storage/log/batch-validator";
import { PAGE_BYTES } from "@quorate/node/internal/storage/contracts/schema";
import { fromErrorRecord } from "@quorate/node/internal/storage/failures/storage-error";
import { StorageLoop } from "@quorate/node/internal/storage/thread/storage-loop";
import type {
  DirectoryContents,
  StorageReport,
  StorageRequest,
} from "@quorate/node/internal/storage/contracts/thread-messages";
import { WalFile } from "@quorate/node/internal/storage/log/wal-file";
import { FAULT_POLL_US } from "@quorate/node/internal/lab/model/disk/disk-trouble";
import { requireNoSecondBootstrap, requireNoSecondProcess } from "./directory-misuse.ts";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { SimLogReads } from "./sim-log-reads.ts";
import type { CrashableStorage, SimStorageContext } from "./sim-storage.ts";
import { syncDurationUs } from "./sim-storage.ts";
import type { DirectoryImage, SqliteDirectory } from "./sqlite-directory.ts";
import { tearDatabase, tearWal } from "./sqlite-directory.ts";

/** The chance, at each start, of checking that a second process cannot open the same data directory. */
const SECOND_PROCESS_CHANCE = 0.2;

interface PendingBatch {
  /** The batch's sequence number. `StorageLoop` reports this number once the batch is durable. */
  readonly ticket: number;
  readonly batch: PersistBatch;
  readonly request: StorageRequest;
  readonly done: () => void;
  /** Whether the batch has been written, though not yet synced, to the in-memory model of the disk. */
  isWritten: boolean;
}

/**
 * How many zero bytes a new write-ahead log is prefilled with. This is much less than in
 * production, so that even a short simulation writes past the prefilled part, and does not spend
 * most of its time on I/O of zeros.
 */
const PREFILL_BYTES = 64 * 1024;

/** A write-ahead log whose syncs may fail. */
class FailingWal extends WalFile {
  readonly #shouldSyncFail: (isRollingBack: boolean) => boolean;
  #isRollingBack = false;

  constructor(path: string, shouldSyncFail: (isRollingBack: boolean) => boolean) {
    super(path, PREFILL_BYTES);
    this.#shouldSyncFail = shouldSyncFail;
  }

  override eraseAfter(frames: number): void {
    this.#isRollingBack = true;
    super.eraseAfter(frames);
    this.#isRollingBack = false;
  }

  override sync(): void {
    if (this.#shouldSyncFail(this.#isRollingBack)) {
      throw Object.assign(new Error("EIO: i/o error, fdatasync"), { code: "EIO" });
    }
    super.sync();
  }
}

/**
 * A write-ahead log that calls `onPrefilled` after its file is filled with zeros, just before the
 * first real write.
 */
class PrefillReportingWal extends WalFile {
  readonly #onPrefilled: () => void;

  constructor(path: string, onPrefilled: () => void) {
    super(path, PREFILL_BYTES);
    this.#onPrefilled = onPrefilled;
  }

  override prefill(mustFit?: boolean): void {
    super.prefill(mustFit);
    this.#onPrefilled();
  }
}

/**
 * Runs the real database code on real files in simulated time. Each write is also applied to an
 * in-memory model of the disk. After a restart, the state recovered from the files must match the
 * model.
 *
 * In production, `StorageLoop` runs on its own thread, where it takes requests and answers with
 * reports. Here it is called directly when a simulated sync completes.
 */
export class SqliteSimStorage implements CrashableStorage {
  readonly recovered: RecoveredState;
  readonly bootNumber: number;
  readonly #context: SimStorageContext;
  readonly #directory: SqliteDirectory;
  readonly #loop: StorageLoop;
  readonly #batchValidator: BatchValidator;
  readonly #reads: SimLogReads;
  #readResult: ReadResult = [];
  readonly #pendingBatches: PendingBatch[] = [];
  /** The files' contents just before the sync that is planned to fail; null if none is. */
  #imageBeforeFailure: DirectoryImage | null = null;
  /** Which of the upcoming syncs fails. */
  #syncToFail: "none" | "first" | "second" = "none";
  /**
   * Whether all pending writes are lost when the planned sync failure happens. True if the sync is
   * a background sync (no write waits for it) or part of a rollback. Otherwise the oldest pending
   * write may survive.
   */
  #failureLosesAllPending = false;
  #hasSyncFailed = false;
  #lastTicket = 0;
  #sizeBytes = 0;
  #lastSyncEndUs = 0;
  #isSizeLimited = false;
  #isFull = false;
  #hasFailed = false;
  #hasCrashed = false;
  /** An exception thrown while handling a report from the storage loop, kept to be rethrown later. */
  #reportHandlerError: { readonly error: unknown } | null = null;

  /** @throws StorageError if the storage code refuses to open the data directory. */
  constructor(context: SimStorageContext, directory: SqliteDirectory) {
    this.#context = context;
    this.#directory = directory;
    this.#reads = new SimLogReads(context, (from, to) => this.#readNow(from, to));
    const { process } = context;
    const collector = new OpenReportCollector();
    let onReport = (report: StorageReport): void => collector.onReport(report);
    this.#loop = new StorageLoop(
      {
        report: (report) => onReport(report),
        takeQueuedRequest: () => null,
        nowMs: () => 0,
        random: context.random.fork("checkpoints"),
        after: (delayMs, fn) => process.after(delayMs, () => this.#runInBackground(fn)),
      },
      { databasePath: directory.databasePath, expect: {}, sizeMaxBytes: null },
      (path) => new FailingWal(path, (isRollingBack) => this.#shouldThisSyncFail(isRollingBack)),
    );
    requireNoSecondBootstrap(directory);
    context.coverage.add("secondBootstrapsRefused");
    this.#loop.open();
    onReport = (report) => {
      try {
        this.#onReport(report);
      } catch (error) {
        this.#reportHandlerError ??= { error };
      }
    };
    const { contents, recovered } = collector.result();
    this.#requireMatchesModel(contents, recovered);
    directory.markOpened();
    if (context.random.chance(SECOND_PROCESS_CHANCE)) {
      requireNoSecondProcess(directory);
      context.coverage.add("secondProcessesRefused");
    }
    this.recovered = recovered;
    this.bootNumber = contents.identity.bootNumber;
    this.#batchValidator = new BatchValidator(recovered);
  }

  persist(batch: PersistBatch, done: () => void): void {
    // After a failure, nothing is written or reported.
    if (this.#hasFailed) return;
    this.#batchValidator.check(batch);
    this.#lastTicket += 1;
    const { hardState, snapshot = null, clearsVoteFloor = false } = batch;
    const records = batch.entries.length > 0 ? encodeEntries(batch.entries) : null;
    const ticket = this.#lastTicket;
    const request = {
      kind: "persist",
      ticket,
      hardState,
      records,
      snapshot,
      clearsVoteFloor,
    } as const;
    // Nothing is written after a batch that is waiting for disk space.
    const isWritten = this.#pendingBatches.every((before) => before.isWritten);
    this.#pendingBatches.push({ ticket, batch, request, done, isWritten });
    const { disk, scheduler, onSyncStarted } = this.#context;
    if (isWritten) disk.write(batch);
    const durationUs = syncDurationUs(this.#context);
    const endUs = Math.max(this.#lastSyncEndUs, scheduler.nowUs + durationUs);
    this.#lastSyncEndUs = endUs;
    scheduler.schedule(endUs - scheduler.nowUs, () => this.#submitWithFaults(request));
    onSyncStarted(endUs - scheduler.nowUs);
  }

  state(): "ok" | "full" {
    return this.#isFull ? "full" : "ok";
  }

  /**
   * Simulates a power cut. The oldest `survivingBatchCount` unsynced batches survive, and the next
   * batch may be torn.
   */
  cut(survivingBatchCount: number): void {
    if (this.#hasCrashed) return;
    this.#hasCrashed = true;
    const { random } = this.#context;
    const directory = this.#directory;
    const image =
      this.#imageBeforeFailure === null
        ? this.#imageAfterPowerCut(survivingBatchCount)
        : this.#imageAfterFailedSync(this.#imageBeforeFailure, survivingBatchCount);
    directory.crash(image);
    this.#loop.onRequest({ kind: "close" });
    if (random.chance(0.2)) crashDuringStart(random, directory);
    directory.removeOldFiles();
  }

  readEntries(...read: Parameters<Storage["readEntries"]>): void {
    this.#reads.start(...read);
  }

  sizeBytes(): number {
    return this.#sizeBytes;
  }

  close(): Promise<void> {
    assert(this.#hasCrashed, "a simulated process ends by crashes only");
    return Promise.resolve();
  }

  #readNow(fromIndex: LogIndex, toIndex: LogIndex): ReadResult {
    this.#readResult = new Error("the storage has stopped");
    if (!this.#hasCrashed && !this.#hasFailed) {
      this.#sendToLoop({ kind: "read", fromIndex, toIndex });
    }
    return this.#readResult;
  }

  #imageAfterPowerCut(survivingBatchCount: number): DirectoryImage {
    const unsynced = this.#pendingBatches.filter(({ isWritten }) => isWritten);
    if (unsynced.length === 0) return this.#directory.read();
    this.#liftSizeLimit();
    for (const { request } of unsynced.slice(0, survivingBatchCount)) this.#loop.onRequest(request);
    const image = this.#directory.read();
    const next = unsynced[survivingBatchCount];
    if (next === undefined) return image;
    this.#loop.onRequest(next.request);
    return this.#tornImage(image);
  }

  /**
   * Returns the files' contents after a failed sync. The write reached the disk completely if
   * `survivingBatchCount` is positive, and is torn otherwise.
   */
  #imageAfterFailedSync(before: DirectoryImage, survivingBatchCount: number): DirectoryImage {
    return survivingBatchCount > 0 ? this.#directory.read() : this.#tornImage(before);
  }

  #tornImage(before: DirectoryImage): DirectoryImage {
    const { wal } = this.#directory.read();
    return { ...before, wal: tearWal(before.wal, wal, this.#context.random) };
  }

  #submitWithFaults(request: StorageRequest): void {
    if (this.#hasCrashed || this.#hasFailed) return;
    const { disk, scheduler, onFailure, process } = this.#context;
    const { trouble } = disk;
    const stallUs = trouble.stalledUntilUs - scheduler.nowUs;
    if (stallUs > 0) {
      scheduler.schedule(Math.min(stallUs, FAULT_POLL_US), () => this.#submitWithFaults(request));
    } else if (trouble.isReadOnly) {
      process.deliver(() => onFailure("the file system is read-only"));
    } else {
      if (trouble.isFull && !this.#isSizeLimited) this.#simulateFullDisk();
      this.#planSyncFailure();
      this.#sendToLoop(request);
      this.#requireStopAfterFailure();
      if (this.#hasFailed) return;
      this.#clearPlannedFailure();
      const isPending = this.#pendingBatches.some((waiting) => waiting.request === request);
      if (isPending) this.#undoModelWrites(this.#pendingBatches);
    }
  }

  #sendToLoop(request: StorageRequest): void {
    this.#loop.onRequest(request);
    this.#rethrowReportHandlerError();
  }

  /**
   * Rethrows an exception that was caught while a report was being handled. The throw is deferred
   * until here, because the storage loop would mistake an invariant violation for a disk failure.
   */
  #rethrowReportHandlerError(): void {
    if (this.#reportHandlerError !== null) throw this.#reportHandlerError.error;
  }

  /**
   * If a sync failure was injected, chooses which sync fails: the write's own sync, or the
   * background sync that follows it. The flag `failsNextTidying` makes the next background sync
   * fail.
   */
  #planSyncFailure(): void {
    const { random, disk } = this.#context;
    const { trouble } = disk;
    if (trouble.failsNextSync && random.chance(0.5)) trouble.failsNextTidying = true;
    else if (trouble.failsNextSync) this.#syncToFail = "first";
    trouble.failsNextSync = false;
    if (this.#syncToFail === "first") this.#imageBeforeFailure = this.#directory.read();
    else if (trouble.failsNextTidying) this.#syncToFail = "second";
  }

  /** Runs the loop's background work. */
  #runInBackground(work: () => void): void {
    if (this.#hasCrashed || this.#hasFailed) return;
    if (this.#context.disk.trouble.failsNextTidying) {
      this.#syncToFail = "first";
      this.#failureLosesAllPending = true;
      this.#imageBeforeFailure = this.#directory.read();
    }
    work();
    this.#rethrowReportHandlerError();
    this.#requireStopAfterFailure();
    if (!this.#hasFailed) this.#clearPlannedFailure();
  }

  #clearPlannedFailure(): void {
    this.#syncToFail = "none";
    this.#failureLosesAllPending = false;
    this.#imageBeforeFailure = null;
  }

  #shouldThisSyncFail(isRollingBack: boolean): boolean {
    if (this.#syncToFail === "second") {
      // This first sync belongs to the write, and succeeds. The background sync after it will fail.
      this.#imageBeforeFailure = this.#directory.read();
      this.#failureLosesAllPending = true;
      this.#syncToFail = "first";
      return false;
    }
    if (this.#syncToFail === "none") return false;
    // The operating system reports a sync error only once. The next sync succeeds, but does not
    // bring back the lost data.
    this.#syncToFail = "none";
    this.#context.disk.trouble.failsNextTidying = false;
    this.#hasSyncFailed = true;
    // A rollback erases a write that ran out of space. If the rollback's sync fails, none of the
    // pending writes can survive.
    this.#failureLosesAllPending ||= isRollingBack;
    return true;
  }

  /** After a failed sync the disk's contents are unknown, so the storage must stop. */
  #requireStopAfterFailure(): void {
    requireInvariant(
      !this.#hasSyncFailed || this.#hasFailed,
      "Storage As Modelled",
      () => `${this.#directory.label}: a sync failed, but the storage kept running`,
    );
  }

  #simulateFullDisk(): void {
    this.#isSizeLimited = true;
    this.#sendToLoop({ kind: "limitSize", sizeMaxBytes: PAGE_BYTES });
    this.#pollForSpace();
  }

  #pollForSpace(): void {
    this.#context.scheduler.schedule(FAULT_POLL_US, () => {
      if (this.#hasCrashed) return;
      if (this.#context.disk.trouble.isFull) this.#pollForSpace();
      else this.#liftSizeLimit();
    });
  }

  #liftSizeLimit(): void {
    if (!this.#isSizeLimited) return;
    this.#isSizeLimited = false;
    this.#sendToLoop({ kind: "limitSize", sizeMaxBytes: 2 ** 32 });
  }

  #onReport(report: StorageReport): void {
    if (this.#hasCrashed) return;
    const { coverage, process, onFailure } = this.#context;
    switch (report.kind) {
      case "durable":
        this.#onDurable(report.ticket);
        return;
      case "read":
        this.#readResult = decodeEntries(report.records);
        return;
      case "readFailed":
        this.#readResult = fromErrorRecord(report.error);
        return;
      case "size":
        this.#sizeBytes = report.sizeBytes;
        return;
      case "full":
        coverage.add("writesThatFoundNoRoom");
        this.#isFull = true;
        return;
      case "spaceAvailable":
        this.#isFull = false;
        return;
      case "failed":
        requireInvariant(
          this.#hasSyncFailed,
          "Storage As Modelled",
          () => `${this.#directory.label}: ${report.error.verb}, but no disk fault was injected`,
        );
        coverage.add("syncsFailed");
        if (this.#failureLosesAllPending) coverage.add("tidyingsFailed");
        this.#hasFailed = true;
        this.#undoModelWrites(
          this.#failureLosesAllPending ? this.#pendingBatches : this.#pendingBatches.slice(1),
        );
        process.deliver(() => onFailure(report.error.cause ?? report.error.verb));
        return;
      case "closed":
        return;
      case "snapshotFound":
      case "verified":
      case "opened":
      case "refused":
      case "lost":
        assert(false, `the storage loop unexpectedly reported ${report.kind}`);
    }
  }

  /**
   * Removes batches from the disk model that the real storage did not write, because the disk was
   * full or had failed.
   */
  #undoModelWrites(batches: readonly PendingBatch[]): void {
    for (const waiting of batches) {
      if (waiting.isWritten) this.#context.disk.takeBack();
      waiting.isWritten = false;
    }
  }

  #onDurable(durableTicket: number): void {
    const { disk, process } = this.#context;
    for (
      let first = this.#pendingBatches[0];
      first !== undefined;
      first = this.#pendingBatches[0]
    ) {
      if (first.ticket > durableTicket) return;
      this.#pendingBatches.shift();
      if (!first.isWritten) disk.write(first.batch);
      disk.sync(1);
      process.deliver(first.done);
    }
  }

  /**
   * Checks that the directory matches the model, and that any damage to it was detected. If a
   * repair truncated the log, `voteFloor` must record where the log used to end, so that the node
   * does not vote for a candidate that lacks the lost entries.
   */
  #requireMatchesModel({ warning }: DirectoryContents, recovered: RecoveredState): void {
    const { disk, coverage } = this.#context;
    if (warning !== null) {
      requireInvariant(
        this.#directory.isCorrupted,
        "Storage As Modelled",
        () => `${this.#directory.label}: ${warning}, but no damage was injected`,
      );
      coverage.add("sqliteRepairs");
      const expectedVoteFloor = disk.voteFloorWithout(
        recovered.beforeFirst.index + recovered.entries.length,
      );
      const { voteFloor } = recovered;
      requireInvariant(
        expectedVoteFloor === null ||
          (voteFloor !== null && isAsUpToDate(voteFloor, expectedVoteFloor)),
        "Storage As Modelled",
        () =>
          `${this.#directory.label} was truncated with the vote floor ` +
          `${JSON.stringify(voteFloor)}, but its log reached ${JSON.stringify(expectedVoteFloor)}`,
      );
      disk.repaired(recovered);
    }
    const model = canonicalStateText(disk.recover());
    const actual = canonicalStateText(recovered);
    requireInvariant(
      actual === model,
      "Storage As Modelled",
      () => `${this.#directory.label} holds ${actual}, not ${model}`,
    );
  }
}

/** Collects the reports that the storage loop sends while it opens the database. */
class OpenReportCollector {
  #opened: Extract<StorageReport, { kind: "opened" }> | null = null;

  onReport(report: StorageReport): void {
    if (report.kind === "snapshotFound" || report.kind === "verified") return;
    if (report.kind === "refused") throw fromErrorRecord(report.error);
    assert(report.kind === "opened", `a start reported ${report.kind}`);
    this.#opened = report;
  }

  result(): { readonly contents: DirectoryContents; readonly recovered: RecoveredState } {
    assert(this.#opened !== null, "the storage loop did not open");
    const { contents, log } = this.#opened;
    return { contents, recovered: recoveredStateOf(contents, log) };
  }
}

/**
 * Cuts the power again during the next start: while the WAL is checkpointed into the database, or
 * during the first write after the WAL is reset.
 */
function crashDuringStart(random: SeededRandom, directory: SqliteDirectory): void {
  const before = directory.read();
  const host = {
    report: () => undefined,
    takeQueuedRequest: () => null,
    after: () => NO_TIMER,
    nowMs: () => 0,
    random: random.fork("checkpoints"),
  };
  let afterPrefill = before;
  const loop = new StorageLoop(
    host,
    { databasePath: directory.databasePath, expect: {}, sizeMaxBytes: null },
    (path) =>
      new PrefillReportingWal(path, () => {
        afterPrefill = directory.read();
      }),
  );
  loop.open();
  const after = directory.read();
  if (random.chance(0.5)) {
    directory.crash({ ...before, database: tearDatabase(before.database, after.database, random) });
  } else {
    directory.crash({ ...afterPrefill, wal: tearWal(afterPrefill.wal, after.wal, random) });
  }
  loop.onRequest({ kind: "close" });
}

const NO_TIMER = { cancel: (): void => undefined };

/** A canonical text for comparing states. */
function canonicalStateText({
  hardState,
  entries,
  snapshot,
  beforeFirst,
  voteFloor,
}: RecoveredState): string {
  const configuration = configurationOf(snapshot.configuration);
  const log = entries.map(
    (entry) => `${entry.index}@${entry.term} ${entry.kind} ${crc32(entry.data).toString(16)}`,
  );
  return JSON.stringify({
    hardState,
    snapshot: { ...snapshot, configuration },
    beforeFirst,
    voteFloor,
    log,
  });
}
