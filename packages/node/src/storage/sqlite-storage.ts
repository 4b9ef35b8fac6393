import type { Worker } from "node:worker_threads";

import { decodeKeptEntries, markLasting } from "@quorate/wire";
import type { LogIndex, NodeId } from "@quorate/wire";
import { asError } from "@quorate/wire/text";

import type { ReadResult, Storage } from "../ports/storage.ts";
import { assert } from "../raft/index.ts";
import type { PersistBatch, RecoveredState } from "../raft/index.ts";
import { BatchValidator } from "./log/batch-validator.ts";
import { coveredError, type DirectoryGuard } from "./failures/directory-guard.ts";
import type { DirectoryLock } from "./directory/directory-lock.ts";
import { SnapshotDisk } from "./snapshot/snapshot-disk.ts";
import { SnapshotMonitor } from "./snapshot/snapshot-monitor.ts";
import { FileSnapshotStore } from "./snapshot/snapshot-store.ts";
import type { FoundSnapshots } from "./snapshot/snapshot-store.ts";
import type { Shortage } from "./failures/shortage.ts";
import { FORMAT_FIRST_RELEASE } from "./contracts/schema.ts";
import { fromErrorRecord } from "./failures/storage-error.ts";
import { RequestSender } from "./thread/thread-channel.ts";
import type {
  DirectoryIdentity,
  PeerIdentity,
  StorageReport,
} from "./contracts/thread-messages.ts";
import { DataVolume, type Volume } from "./volume.ts";

interface PendingWrite {
  /** The write's sequence number, by which the storage thread reports it as durable. */
  readonly ticket: number;
  readonly done: () => void;
}

/** The contents of a directory at the time the storage thread opened it. */
export interface OpenedDirectory {
  readonly identity: DirectoryIdentity;
  readonly addresses: readonly (readonly [NodeId, string])[];
  readonly peers: readonly (readonly [NodeId, PeerIdentity])[];
  readonly warning: string | null;
  readonly guard: DirectoryGuard;
  readonly snapshotsFolder: string;
  readonly snapshots: FoundSnapshots;
  readonly recovered: RecoveredState;
  readonly sizeBytes: number;
}

/**
 * Raft's persistent state (Figure 2 of the paper) in one SQLite file, written by a dedicated
 * thread.
 */
export class SqliteStorage implements Storage {
  readonly identity: DirectoryIdentity;
  #recovered: RecoveredState;
  /** Describes the damage that was found and truncated at startup, or null if there was none. */
  readonly warning: string | null;
  /** The snapshot files that a batch's `snapshot` refers to. Closed together with the storage. */
  readonly snapshots: FileSnapshotStore;
  /**
   * Detects that the data directory was moved, replaced, or hidden by a mount. Check it before
   * writing any other file in the directory.
   */
  readonly guard: DirectoryGuard;
  /** Measures and reserves free space on the file systems that hold the data directory. */
  readonly volume: Volume;
  readonly #snapshotDisk: SnapshotDisk;
  readonly #snapshotMonitor: SnapshotMonitor;
  readonly #peers: Map<NodeId, PeerIdentity>;
  readonly #addresses: Map<NodeId, string>;
  readonly #worker: Worker;
  readonly #requests: RequestSender;
  readonly #lock: DirectoryLock;
  readonly #onFailure: (error: Error) => void;
  readonly #batchValidator: BatchValidator;
  readonly #pendingWrites: PendingWrite[] = [];
  readonly #pendingReads: ((result: ReadResult) => void)[] = [];
  #failure: Error | null = null;
  #lastTicket = 0;
  #requiredStoreLevel: number;
  #sizeBytes: number;
  #isFull = false;
  /** The resource that the last blocked log write ran out of, such as disk space or quota. */
  #shortage: Shortage | null = null;
  /**
   * Describes a file that was deleted, replaced or hidden by a mount, and cannot be repaired. Null
   * if there is none.
   */
  #fileLoss: string | null = null;
  #onFileLoss: ((loss: string) => void) | null = null;
  /** Describes how the snapshot file was lost, until a new snapshot replaces it. Otherwise null. */
  #snapshotLoss: string | null = null;
  #onSnapshotLoss: ((loss: string | null) => void) | null = null;
  #state: "open" | "closing" | "failed" = "open";
  #finishClosing: (() => void) | null = null;

  /** Use {@link openStorage} instead. */
  constructor(
    { worker, memory }: { readonly worker: Worker; readonly memory: SharedArrayBuffer },
    opened: OpenedDirectory,
    lock: DirectoryLock,
    onFailure: (error: Error) => void,
  ) {
    this.identity = opened.identity;
    this.#requiredStoreLevel = opened.identity.formatVersion - FORMAT_FIRST_RELEASE + 1;
    this.#recovered = opened.recovered;
    this.warning = opened.warning;
    this.guard = opened.guard;
    this.#addresses = new Map(opened.addresses);
    this.#peers = new Map(opened.peers);
    this.#sizeBytes = opened.sizeBytes;
    this.#batchValidator = new BatchValidator(opened.recovered);
    this.#worker = worker;
    this.#requests = new RequestSender(worker, memory);
    this.#lock = lock;
    this.#onFailure = onFailure;
    this.#snapshotDisk = new SnapshotDisk(
      opened.snapshotsFolder,
      (error) => void this.#onSnapshotFailure(error),
      opened.guard,
    );
    this.snapshots = new FileSnapshotStore(this.#snapshotDisk, opened.snapshots);
    const volume = new DataVolume(this.guard.directory, this.#snapshotDisk, this.snapshots, () =>
      this.#requests.send({ kind: "shrink" }),
    );
    this.volume = volume;
    this.#snapshotMonitor = new SnapshotMonitor(this.snapshots, this.guard, {
      onLossChange: (loss) => {
        volume.markReserveUnknown();
        this.#snapshotLoss = loss;
        this.#onSnapshotLoss?.(loss);
      },
      onUnrepairable: (loss) => this.#markLost(loss),
    });
    worker.on("message", (report: StorageReport | number) =>
      this.#onReport(typeof report === "number" ? { kind: "durable", ticket: report } : report),
    );
    worker.on("error", (error) => this.#fail(asError(error)));
    worker.on("exit", () => this.#onExit());
  }

  get recovered(): RecoveredState {
    return this.#recovered;
  }

  /**
   * Drops the entries from `recovered` once the core has them, so that compaction can free their
   * memory.
   */
  forgetRecoveredEntries(): void {
    const { outline: _, ...recovered } = this.#recovered;
    this.#recovered = { ...recovered, entries: [] };
  }

  /** The last stored address of each member. */
  get addresses(): ReadonlyMap<NodeId, string> {
    return this.#addresses;
  }

  persist(batch: PersistBatch, done: () => void): void {
    const snapshotPoint = batch.snapshot?.point;
    assert(
      snapshotPoint === undefined || this.snapshots.holds(snapshotPoint),
      "the snapshot's file is not there",
    );
    this.#batchValidator.check(batch);
    if (this.#fileLoss !== null) return;
    const isIdle = this.#state === "open" && this.#pendingWrites.length === 0;
    const ticket = this.#registerPendingWrite(() => {
      if (snapshotPoint !== undefined) this.snapshots.switched(snapshotPoint);
      done();
    });
    this.#requests.sendBatch(batch, ticket, isIdle);
  }

  readEntries(fromIndex: LogIndex, toIndex: LogIndex, done: (result: ReadResult) => void): void {
    if (this.#failure !== null) return void setImmediate(done, this.#failure);
    this.#pendingReads.push(done);
    this.#requests.send({ kind: "read", fromIndex, toIndex });
  }

  /**
   * Stores the address of `nodeId`. The promise resolves once it is durable, and never settles if
   * the storage fails.
   */
  persistAddress(nodeId: NodeId, address: string): Promise<void> {
    return new Promise((resolveDurable) => {
      const ticket = this.#registerPendingWrite(resolveDurable);
      this.#addresses.set(nodeId, address);
      this.#requests.send({ kind: "persistAddress", ticket, nodeId, address });
    });
  }

  /** The last stored identity of `nodeId`, or null if there is none. */
  peerIdentity(nodeId: NodeId): PeerIdentity | null {
    return this.#peers.get(nodeId) ?? null;
  }

  /** Stores the identity of `nodeId`, and calls `done` once it is durable. */
  rememberPeer(nodeId: NodeId, peer: PeerIdentity, done: () => void): void {
    const ticket = this.#registerPendingWrite(done);
    this.#peers.set(nodeId, peer);
    this.#requests.send({ kind: "rememberPeer", ticket, nodeId, peer });
  }

  /**
   * The store level that a release must support to open this directory. The store level is a
   * version number that determines which commands the log may contain. If the level was just
   * raised, this returns the new level even before it is durable.
   */
  get requiredLevel(): number {
    return this.#requiredStoreLevel;
  }

  /**
   * Raises the directory's format version, so that releases that do not support store level `level`
   * refuse to open it. Those releases would skip unknown commands in the log, and their state would
   * diverge.
   */
  requireStoreLevel(level: number): void {
    if (level <= this.#requiredStoreLevel) return;
    this.#requiredStoreLevel = level;
    const formatVersion = FORMAT_FIRST_RELEASE + level - 1;
    const ticket = this.#registerPendingWrite(() => undefined);
    this.#requests.send({ kind: "raiseFormat", formatVersion, ticket });
  }

  /**
   * `full` means that a write ran out of disk space or quota (`isOfRoom`), and is retried every 500
   * ms. Stored data remains readable.
   */
  state(): "ok" | "full" {
    return this.#isFull || this.#snapshotDisk.shortage?.isOfRoom === true ? "full" : "ok";
  }

  /** The exhausted resource that a log write or snapshot is waiting for, or null. */
  shortage(): Shortage | null {
    return this.#isFull ? this.#shortage : this.#snapshotDisk.shortage;
  }

  /**
   * Calls `onLost` once if an open file is deleted, replaced or hidden by a mount, and cannot be
   * repaired. No write completes after that. Unlike an error passed to `onFailure`, such a loss
   * does not require the process to exit.
   */
  whenLost(onLost: (loss: string) => void): void {
    this.#onFileLoss = onLost;
    if (this.#fileLoss !== null) onLost(this.#fileLoss);
  }

  /**
   * Calls `onChange` if the snapshot file is lost while the other files are intact. The argument
   * describes the loss. A new, durable snapshot at the same or a later index repairs the loss, and
   * `onChange` is then called with null.
   * Until the repair, writes still complete, because the repair needs them. But they would not
   * survive a restart, so the caller must not acknowledge them.
   */
  whenSnapshotLost(onChange: (loss: string | null) => void): void {
    this.#onSnapshotLoss = onChange;
    if (this.#snapshotLoss !== null) onChange(this.#snapshotLoss);
  }

  /** Changes `sizeMaxBytes`, and immediately retries any writes that ran out of space. */
  limitSize(sizeMaxBytes: number): void {
    this.#requests.send({ kind: "limitSize", sizeMaxBytes });
  }

  sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Like {@link Storage.close}, except that writes still waiting for disk space are dropped, and
   * their `done` is never called.
   */
  async close(): Promise<void> {
    assert(this.#state !== "closing", "the storage was closed twice");
    this.#snapshotMonitor.stop();
    // Closing deletes the lock socket and the write-ahead log by path. If a volume was mounted over
    // the directory, that would delete the new volume's files, so fail instead. SQLite's own check
    // for a moved file is not enough: it compares only inode numbers, which can coincide across
    // file systems.
    if (this.guard.isCovered()) this.#fail(coveredError(this.guard.directory));
    else await this.#lock.release();
    if (this.#state === "failed") {
      await this.snapshots.close();
      return;
    }
    this.#state = "closing";
    await new Promise<void>((resolveClosed) => {
      this.#finishClosing = resolveClosed;
      this.#requests.send({ kind: "close" });
    });
    await this.snapshots.close();
  }

  #registerPendingWrite(done: () => void): number {
    assert(this.#state !== "closing", "a write after the storage was closed");
    this.#lastTicket += 1;
    this.#pendingWrites.push({ ticket: this.#lastTicket, done });
    return this.#lastTicket;
  }

  #onReport(report: StorageReport): void {
    switch (report.kind) {
      case "durable":
        this.#completeWritesThrough(report.ticket);
        return;
      case "read":
        this.#pendingReads.shift()?.(decodeKeptEntries(markLasting(report.records), true));
        return;
      case "readFailed":
        this.#pendingReads.shift()?.(fromErrorRecord(report.error));
        return;
      case "size":
        this.#sizeBytes = report.sizeBytes;
        return;
      case "full":
        this.#isFull = true;
        this.#shortage = report.shortage;
        return;
      case "spaceAvailable":
        this.#isFull = false;
        return;
      case "lost":
        this.#markLost(report.what);
        return;
      case "failed":
        this.#fail(fromErrorRecord(report.error));
        return;
      case "closed":
        if (this.#isFull || this.#fileLoss !== null) this.#pendingWrites.length = 0;
        return; // the thread exits next
      case "verified":
      case "snapshotFound":
      case "opened":
      case "refused":
        assert(false, `the storage thread reported ${report.kind} twice`);
    }
  }

  #completeWritesThrough(durableTicket: number): void {
    if (this.#state === "failed" || this.#fileLoss !== null) return;
    for (
      let oldestWrite = this.#pendingWrites[0];
      oldestWrite !== undefined;
      oldestWrite = this.#pendingWrites[0]
    ) {
      if (oldestWrite.ticket > durableTicket) return;
      this.#pendingWrites.shift();
      oldestWrite.done();
    }
  }

  /**
   * A snapshot operation may fail because a file was lost, before the periodic check has noticed
   * the loss. So look for a lost file first, and treat the error as fatal only if there is none.
   */
  async #onSnapshotFailure(error: Error): Promise<void> {
    const loss = this.guard.findLoss() ?? (await this.snapshots.findLoss());
    if (loss === null) this.#fail(error);
    else this.#markLost(loss);
  }

  #markLost(loss: string): void {
    if (this.#fileLoss !== null) return;
    this.#fileLoss = loss;
    this.#snapshotMonitor.stop();
    this.#snapshotDisk.stop();
    this.#onFileLoss?.(loss);
  }

  #fail(error: Error): void {
    if (this.#state === "failed") return;
    this.#state = "failed";
    this.#failure = error;
    this.#snapshotMonitor.stop();
    this.#snapshotDisk.stop();
    // Do not terminate the thread: SQLite would close the database and write to a failed disk.
    this.#worker.unref();
    this.#pendingWrites.length = 0;
    this.#finishClosing?.();
    this.#onFailure(error);
    // A member has ended by now, but a recovery would wait forever.
    for (const done of this.#pendingReads.splice(0)) done(error);
  }

  #onExit(): void {
    if (this.#state === "closing" && this.#pendingWrites.length === 0) this.#finishClosing?.();
    else this.#fail(new Error("the storage thread exited unexpectedly"));
  }
}
