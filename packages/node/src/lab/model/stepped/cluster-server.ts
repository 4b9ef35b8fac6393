import assert from "node:assert/strict";
import type {
  Configuration,
  InstallSnapshot,
  LogEntry,
  LogIndex,
  NodeId,
  RaftMessage,
  RequestId,
} from "@quorate/wire";
import type { KvResult } from "../../../kv/commands/kv-result.ts";
import { KvStateMachine } from "../../../kv/kv-state-machine.ts";
import type {
  DeferredEnvelope,
  HardState,
  Output,
  PersistBatch,
  RaftConfig,
  Random,
  SnapshotChunk,
  SnapshotPoint,
} from "../../../raft/index.ts";
import type { RaftCore } from "../../../raft/index.ts";
import { requireInvariant } from "../checkers/invariant-violation.ts";
import { SimDisk } from "../disk/sim-disk.ts";
import { readAll, restoreInto } from "../store/whole-snapshot.ts";
import { CODEC, installSnapshot } from "./inputs.ts";

/** Follows every step of every server, and throws if one breaks an invariant. */
export interface StepChecker {
  readonly ledger: { readonly lastIndex: LogIndex; chainHashAt(index: LogIndex): number | null };
  nodeAdded(id: NodeId, disk: SimDisk): void;
  nodeStarted(id: NodeId, core: RaftCore): void;
  nodeCrashed(id: NodeId): void;
  memberChangeRequested(id: NodeId): void;
  eventLoopTurnEnded(id: NodeId): void;
  messageSent(id: NodeId, to: NodeId, message: RaftMessage): void;
  becameDurable(id: NodeId, before: HardState, disk: SimDisk): void;
  entryApplied(id: NodeId, entry: LogEntry, result: KvResult | null, stateHash: string): void;
  snapshotRestored(id: NodeId, index: LogIndex, stateHash: string): void;
}

/** Receives notifications of what a server does. */
export interface ServerObserver {
  readonly checker: StepChecker | null;
  messageSent(from: NodeId, to: NodeId, message: RaftMessage): void;
  entryApplied(id: NodeId, entry: LogEntry, result: KvResult | null): void;
  readAnswered(id: NodeId, requestId: RequestId, readIndex: LogIndex): void;
  readAborted(id: NodeId, requestId: RequestId): void;
  /** Called after the server has handled an input and all the resulting output of its Raft core. */
  stepped(id: NodeId): void;
  report(line: string): void;
}

/** A server's initial disk contents and settings. */
export interface ServerSetup {
  readonly config: RaftConfig;
  readonly random: Random;
  readonly coreClass: typeof RaftCore;
  /** The bootstrap configuration. With no voters, the server waits to be added. */
  readonly configuration: Configuration;
  readonly hardState: HardState;
  readonly entries: readonly LogEntry[];
  readonly diskWriteTiming: DiskWriteTiming;
}

/**
 * When disk writes complete.
 * - `atOnce`: immediately.
 * - `whenSettled`: when the test runs the cluster until it is idle.
 * - `whenTold`: only when the test calls `finishWrite`.
 */
export type DiskWriteTiming = "atOnce" | "whenSettled" | "whenTold";

/** A write of a snapshot file, or of a log batch. */
export type WriteKind = "file" | "batch";

interface ServerProcess {
  readonly core: RaftCore;
  readonly machine: KvStateMachine;
  lastApplied: LogIndex;
  isRestoring: boolean;
  inFlightBatch: PersistBatch | null;
  /** Messages that must not be sent until their log batch is durable. */
  deferredMessages: DeferredEnvelope[];
  /** Callbacks that each complete one pending snapshot operation: writing, receiving or restoring. */
  pendingSnapshotOps: (() => void)[];
}

/**
 * One server in a test cluster: the real Raft core and state machine on a simulated disk. The core
 * does no I/O, so this class sends, persists and applies the core's output, following the rules in
 * src/raft/README.md.
 */
export class ClusterServer {
  readonly id: NodeId;
  readonly disk: SimDisk;
  diskWriteTiming: DiskWriteTiming;
  isUp = false;
  installedSnapshots = 0;
  readonly #setup: ServerSetup;
  readonly #observer: ServerObserver;
  readonly #checker: StepChecker | null;
  /** Snapshots, each stored as the single message that carries it to a follower. */
  readonly #snapshotFiles = new Map<LogIndex, InstallSnapshot>();
  #lastCheckedSnapshotIndex: LogIndex = 0;
  #process: ServerProcess;

  constructor(setup: ServerSetup, observer: ServerObserver) {
    this.id = setup.config.nodeId;
    this.diskWriteTiming = setup.diskWriteTiming;
    this.#setup = setup;
    this.#observer = observer;
    const { checker } = observer;
    this.#checker = checker;
    this.disk = new SimDisk(
      setup.configuration,
      (before, disk) => {
        this.#checker?.becameDurable(this.id, before, disk);
        this.#assertSnapshotDurable();
      },
      (index) => checker?.ledger.chainHashAt(index) ?? null,
    );
    checker?.nodeAdded(this.id, this.disk);
    const { hardState, entries } = setup;
    this.disk.write({ sequence: 0, hardState, entries });
    this.disk.sync(1);
    this.#process = this.#startProcess();
  }

  /** The server's Raft core. If the server is down, this is the core of its last process. */
  get core(): RaftCore {
    return this.#process.core;
  }

  get machine(): KvStateMachine {
    return this.#process.machine;
  }

  /**
   * The last index that the state machine has applied. While a snapshot is being restored, the Raft
   * core already reports a higher index.
   */
  get lastApplied(): LogIndex {
    return this.#process.lastApplied;
  }

  isWriting(kind: WriteKind): boolean {
    return (
      this.isUp &&
      (kind === "file"
        ? this.#process.pendingSnapshotOps.length > 0
        : this.#process.inFlightBatch !== null)
    );
  }

  get hasPendingWrite(): boolean {
    return this.isWriting("file") || this.isWriting("batch");
  }

  restart(): void {
    if (this.isUp) throw new Error(`${this.id} is already running`);
    this.#process = this.#startProcess();
    this.#drainOutput();
  }

  /**
   * Simulates a crash, which loses the process's memory and all unsynced writes. With
   * `writeSurvives`, the write in flight reaches the disk anyway.
   */
  crash(writeSurvives = false): void {
    this.isUp = false;
    this.disk.crash(writeSurvives ? this.disk.unsyncedBatches : 0);
    this.#checker?.nodeCrashed(this.id);
  }

  /** Gives the core one input, and processes all resulting output. */
  step<Result>(input: (core: RaftCore) => Result): Result {
    const result = input(this.#runningProcess.core);
    this.#drainOutput();
    return result;
  }

  /**
   * Completes the oldest pending write of `kind`. Without `kind`, it picks a snapshot file if one
   * is pending, and otherwise the log batch.
   */
  finishWrite(kind: WriteKind = this.isWriting("file") ? "file" : "batch"): void {
    this.#completeWrite(this.#runningProcess, kind);
    this.#drainOutput();
  }

  /** Writes a snapshot of the applied state, and notifies the core once the file is durable. */
  takeSnapshot(): void {
    const proc = this.#runningProcess;
    if (proc.isRestoring) return;
    const snapshot = proc.machine.snapshot();
    const data = readAll(snapshot);
    snapshot.release();
    const { lastApplied: index } = proc;
    proc.pendingSnapshotOps.push(() => {
      const point = proc.core.snapshotTaken(index);
      if (point === null) this.#observer.report(`${this.id} needs no snapshot at ${index}`);
      else this.#snapshotFiles.set(index, this.#snapshotMessage(point, data));
    });
    this.#drainOutput();
  }

  /** Sends the newest snapshot. */
  sendSnapshot(to: NodeId): void {
    const { core } = this.#runningProcess;
    const { snapshotIndex, currentTerm: term } = core.view();
    const file = this.#snapshotFiles.get(snapshotIndex);
    if (file === undefined) throw new Error(`${this.id} has no snapshot`);
    this.#send(to, { ...file, term, leaderId: this.id });
  }

  get #runningProcess(): ServerProcess {
    if (!this.isUp) throw new Error(`${this.id} is down`);
    return this.#process;
  }

  #startProcess(): ServerProcess {
    const { config, random, coreClass } = this.#setup;
    const core = new coreClass(config, this.disk.recover(), random, CODEC);
    const machine = new KvStateMachine();
    const initialFields = { lastApplied: 0, isRestoring: false, inFlightBatch: null };
    const proc: ServerProcess = {
      core,
      machine,
      ...initialFields,
      deferredMessages: [],
      pendingSnapshotOps: [],
    };
    this.isUp = true;
    this.#checker?.nodeStarted(this.id, core);
    this.#restore(proc, this.disk.snapshot);
    return proc;
  }

  #drainOutput(): void {
    const proc = this.#runningProcess;
    this.#checker?.eventLoopTurnEnded(this.id);
    for (;;) {
      while (proc.core.hasOutput()) {
        this.#handleOutput(proc, proc.core.takeOutput());
        this.#checker?.eventLoopTurnEnded(this.id);
      }
      if (this.diskWriteTiming !== "atOnce" || !this.hasPendingWrite) break;
      this.#completeWrite(proc, this.isWriting("file") ? "file" : "batch");
      this.#checker?.eventLoopTurnEnded(this.id);
    }
    this.#observer.stepped(this.id);
  }

  #handleOutput(proc: ServerProcess, output: Output): void {
    for (const { to, message } of output.messages) this.#send(to, message);
    proc.deferredMessages.push(...output.messagesAfterPersist);
    if (output.persist !== null) {
      assert(proc.inFlightBatch === null, `${this.id}: two batches in flight`);
      proc.inFlightBatch = output.persist;
      this.disk.write(output.persist);
    }
    for (const chunk of output.snapshotChunks) this.#receiveSnapshot(proc, chunk);
    for (const to of output.snapshotsToSend) this.sendSnapshot(to);
    if (output.installed !== null) this.#installSnapshot(proc, output.installed);
    for (const entry of output.committedEntries) this.#apply(proc, entry);
    for (const { requestId, readIndex } of output.readStates) {
      this.#observer.readAnswered(this.id, requestId, readIndex);
    }
    for (const requestId of output.abortedReads) this.#observer.readAborted(this.id, requestId);
  }

  #completeWrite(proc: ServerProcess, kind: WriteKind): void {
    if (!this.isWriting(kind)) throw new Error(`${this.id} has no write in flight`);
    if (kind === "file") proc.pendingSnapshotOps.shift()?.();
    else if (proc.inFlightBatch !== null) this.#finishBatch(proc, proc.inFlightBatch);
  }

  #finishBatch(proc: ServerProcess, { sequence }: PersistBatch): void {
    this.disk.sync(1);
    proc.inFlightBatch = null;
    const sendable = proc.deferredMessages.filter(({ afterSequence }) => afterSequence <= sequence);
    proc.deferredMessages = proc.deferredMessages.filter(
      ({ afterSequence }) => afterSequence > sequence,
    );
    for (const { to, message } of sendable) this.#send(to, message);
    proc.core.persisted(sequence);
  }

  #send(to: NodeId, message: RaftMessage): void {
    this.#checker?.messageSent(this.id, to, message);
    this.#observer.messageSent(this.id, to, message);
  }

  #apply(proc: ServerProcess, entry: LogEntry): void {
    assert(!proc.isRestoring, `${this.id} applies while it restores a snapshot`);
    const result = entry.kind === "command" ? proc.machine.apply(entry) : null;
    proc.lastApplied = entry.index;
    this.#checker?.entryApplied(this.id, entry, result, proc.machine.stateHash());
    this.#observer.entryApplied(this.id, entry, result);
  }

  #receiveSnapshot(proc: ServerProcess, chunk: SnapshotChunk): void {
    const { lastIncludedIndex } = chunk.message;
    proc.pendingSnapshotOps.push(() => {
      this.#snapshotFiles.set(lastIncludedIndex, chunk.message);
      const verb = proc.core.snapshotReceived(chunk) ? "installs" : "does not need";
      this.#observer.report(`${this.id} ${verb} the snapshot at ${lastIncludedIndex}`);
    });
  }

  #snapshotMessage(point: SnapshotPoint, data: Uint8Array): InstallSnapshot {
    const snapshotId = `${point.lastIncludedIndex}-${point.lastIncludedTerm}`;
    const { currentTerm: term } = this.core.view();
    return installSnapshot({ ...point, term, snapshotId, totalBytes: data.length, data });
  }

  /** Nothing is applied until the state machine has restored the snapshot. */
  #installSnapshot(proc: ServerProcess, point: SnapshotPoint): void {
    this.installedSnapshots += 1;
    proc.core.pauseApplying(true);
    proc.isRestoring = true;
    proc.pendingSnapshotOps.unshift(() => {
      this.#restore(proc, point);
      proc.isRestoring = false;
      proc.core.pauseApplying(false);
    });
  }

  #restore(proc: ServerProcess, { lastIncludedIndex }: SnapshotPoint): void {
    if (lastIncludedIndex === 0) return;
    assert(lastIncludedIndex >= proc.lastApplied, `${this.id} restores an older state`);
    const { machine } = proc;
    restoreInto(
      machine,
      this.#snapshotFiles.get(lastIncludedIndex)?.data ?? new Uint8Array(0),
      4096,
    );
    proc.lastApplied = lastIncludedIndex;
    this.#checker?.snapshotRestored(this.id, lastIncludedIndex, machine.stateHash());
  }

  /** Checks that the snapshot file that the log on disk refers to has been completely written. */
  #assertSnapshotDurable(): void {
    const { lastIncludedIndex } = this.disk.snapshot;
    assert(lastIncludedIndex >= this.#lastCheckedSnapshotIndex, "an older snapshot");
    assert(lastIncludedIndex <= this.disk.lastIndex, "the log ends before its snapshot");
    this.#lastCheckedSnapshotIndex = lastIncludedIndex;
    requireInvariant(
      lastIncludedIndex === 0 || this.#snapshotFiles.has(lastIncludedIndex),
      "Snapshot Durable",
      () => `the log of ${this.id} follows a snapshot at ${lastIncludedIndex} that has no file`,
    );
  }
}
