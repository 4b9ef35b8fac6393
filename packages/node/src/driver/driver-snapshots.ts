import type { InstallSnapshot, LogEntry, LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotName, SnapshotStore } from "../ports/snapshot-store.ts";
import type { StateMachine } from "../ports/state-machine.ts";
import type { Output, RaftCore, RaftView, SnapshotPoint } from "../raft/index.ts";
import type { DriverObserver, SnapshotStatus, SnapshotWork } from "./driver-outcomes.ts";
import { RECEIVE_WINDOW_BYTES, SnapshotChunkReceiver } from "./snapshot-chunk-receiver.ts";
import { INSTALL_CHUNK_BYTES, STARTUP_CHUNK_BYTES, SnapshotRestorer } from "./snapshot-restorer.ts";
import type { SnapshotDiskSpace } from "./snapshot-disk-space.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { LOG_RESERVE_BYTES, SnapshotTaker, type LogGrowth } from "./snapshot-taker.ts";

export interface DriverSnapshotsOptions {
  readonly nodeId: NodeId;
  readonly core: RaftCore;
  readonly store: SnapshotStore;
  /** Checks the free disk space. If absent, every snapshot is assumed to fit. */
  readonly diskSpace?: SnapshotDiskSpace | undefined;
  readonly stateMachine: StateMachine<unknown>;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * A snapshot is due once this many bytes of entries have been applied. The threshold is higher if
   * the state machine is large.
   */
  readonly triggerLogBytes: number;
  readonly sendBytesPerSecond: number;
  readonly chunkMaxBytes: number;
  readonly resendTicks: number;
  readonly observer: Pick<
    DriverObserver,
    | "onSnapshotTaken"
    | "onSnapshotInstalled"
    | "onSnapshotSending"
    | "onSnapshotDamaged"
    | "onSnapshotRejected"
  >;
  /** Sends on the snapshot connection. */
  readonly send: (to: NodeId, message: InstallSnapshot) => void;
  /** Whether chunks are still in flight to `to`. */
  readonly isDelivering: (to: NodeId) => boolean;
  /**
   * Called after an input was given to the Raft core, so that the driver processes the core's
   * output.
   */
  readonly onInput: () => void;
  /** The state machine has been restored to `point`, and later entries may be applied. */
  readonly onRestored: (point: SnapshotPoint) => void;
}

/** Takes, sends, receives and installs the driver's snapshots (Raft §7). */
export class DriverSnapshots {
  readonly #options: DriverSnapshotsOptions;
  readonly #taker: SnapshotTaker;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotChunkReceiver;
  readonly #restorer: SnapshotRestorer;
  /** The last index and term of the snapshot that is on disk. */
  #storedPoint: SnapshotPoint;
  #storedBytes: number;
  /** The snapshot that this node finished last. Storage may not have recorded it yet. */
  #lastTaken = { index: 0, bytes: 0 };
  /**
   * The last index and term of a received snapshot that is not yet loaded into the state machine.
   * Loading starts once storage has durably recorded that snapshot as the current one.
   */
  #pendingInstall: SnapshotPoint | null = null;
  /**
   * Why the latest snapshot failed verification. The failure is forgotten when the commit index
   * reaches `clearAtIndex`. For a snapshot from the leader, that is the snapshot's last index,
   * because this node then no longer needs the snapshot. For this node's own snapshot, it is
   * Infinity.
   */
  #lastRejection: { readonly failure: string; readonly clearAtIndex: LogIndex } | null = null;

  /** `storedPoint` is the last index and term of the snapshot that is on disk at startup. */
  constructor(options: DriverSnapshotsOptions, storedPoint: SnapshotPoint) {
    const { nodeId, core, store, clock, observer } = options;
    this.#options = options;
    this.#storedPoint = storedPoint;
    this.#storedBytes = this.#readStoredSnapshotSize();
    this.#restorer = new SnapshotRestorer(options);
    this.#sender = new SnapshotSender(
      {
        nodeId,
        store,
        clock,
        bytesPerSecond: options.sendBytesPerSecond,
        chunkMaxBytes: options.chunkMaxBytes,
        resendTicks: options.resendTicks,
        send: options.send,
        isDelivering: options.isDelivering,
        wouldCompact: (index) => core.wouldCompact(index),
        onSending: (to, name, totalBytes) => observer.onSnapshotSending?.(to, name, totalBytes),
      },
      storedPoint,
    );
    this.#taker = new SnapshotTaker({
      diskSpace: options.diskSpace,
      store,
      stateMachine: options.stateMachine,
      clock,
      random: options.random,
      triggerLogBytes: options.triggerLogBytes,
      latestSnapshotBytes: () => this.#latestBytes,
      catchUpSnapshotBytes: () => this.#sender.catchUpSnapshotBytes,
      onTaken: (name, work) => this.#onTaken(name, work),
      onRejected: (name, reason) => this.#reportRejection(null, name, reason),
    });
    this.#receiver = new SnapshotChunkReceiver({
      diskSpace: options.diskSpace,
      store,
      stateMachine: options.stateMachine,
      onStored: (chunk, nextOffset) => {
        core.snapshotChunkStored(chunk, nextOffset);
        options.onInput();
      },
      onReceived: (chunk) => {
        const isInstalled = core.snapshotReceived(chunk);
        options.onInput();
        return isInstalled;
      },
      onDamaged: (from, name) => observer.onSnapshotDamaged?.(from, name),
      onRejected: (from, name, reason) => this.#reportRejection(from, name, reason),
    });
  }

  status(): SnapshotStatus {
    return {
      index: this.#storedPoint.lastIncludedIndex,
      bytes: this.#storedBytes,
      takingIndex: this.#taker.inProgressIndex,
      sending: this.#sender.progress(),
      receiving: this.#receiver.progress,
      installing: this.#restorer.progress,
      failure: this.#lastRejection?.failure ?? null,
    };
  }

  /** No entry may be applied until the received snapshot is loaded. */
  get isInstalling(): boolean {
    return this.#pendingInstall !== null;
  }

  get logGrowth(): LogGrowth | null {
    return this.#taker.logGrowth;
  }

  /**
   * Whether the log must stop growing until more of the current snapshot has been written. While a
   * snapshot is being written, the log may grow by `allowedSoFarBytes`, a limit that rises with the
   * snapshot's progress. A further `LOG_RESERVE_BYTES` is reserved for clients that write little.
   * The log is full when that reserve is used up too.
   */
  get isLogFull(): boolean {
    const growth = this.logGrowth;
    return growth !== null && growth.appliedBytes >= growth.allowedSoFarBytes + LOG_RESERVE_BYTES;
  }

  /** Loads the stored snapshot at startup. `done` may be called synchronously. */
  load(done: () => void): void {
    const { lastIncludedIndex } = this.#storedPoint;
    if (lastIncludedIndex === 0) {
      done();
      return;
    }
    this.#restorer.start(lastIncludedIndex, STARTUP_CHUNK_BYTES, done);
  }

  /**
   * Handles the snapshot parts of `output`. Call it before applying the entries of the same output.
   */
  handleOutput(output: Output, view: RaftView): void {
    if (output.installed !== null) {
      this.#taker.reset();
      this.#pendingInstall = output.installed;
    }
    for (const chunk of output.snapshotChunks) this.#receiver.handleChunk(chunk);
    for (const peer of output.snapshotsToSend) this.#sender.startTransfer(peer, view);
    for (const ack of output.snapshotAcks) this.#sender.onChunkAcknowledged(ack);
  }

  /** Adds this node's receive window to a reply to a chunk. The core knows nothing of windows. */
  withReceiveWindow(message: RaftMessage): RaftMessage {
    if (message.type !== "InstallSnapshotReply") return message;
    return { ...message, windowBytes: RECEIVE_WINDOW_BYTES };
  }

  /** Notes the window in a reply to a chunk, and removes it, so that it stays out of the trace. */
  takeReceiveWindow(from: NodeId, message: RaftMessage): RaftMessage {
    if (message.type !== "InstallSnapshotReply") return message;
    const { windowBytes = 0, ...reply } = message;
    this.#sender.setReceiveWindow(from, windowBytes);
    return reply;
  }

  /** Call with the core's state after each step. */
  observe(view: RaftView): void {
    this.#sender.endObsoleteTransfers(view);
    this.#receiver.abandonIfCommitted(view.commitIndex);
    if (view.commitIndex >= (this.#lastRejection?.clearAtIndex ?? Infinity)) {
      this.#lastRejection = null;
    }
  }

  /** Call when storage has durably recorded the snapshot that ends at `point` as the current one. */
  onSnapshotDurable(point: SnapshotPoint, view: RaftView): void {
    this.#storedPoint = point;
    this.#lastRejection = null;
    this.#storedBytes = this.#readStoredSnapshotSize();
    this.#sender.onSnapshotDurable(point, view);
    if (this.#pendingInstall?.lastIncludedIndex === point.lastIncludedIndex) this.#install(point);
  }

  /** Call when nothing is listening at the address of `peer`. */
  onPeerDown(peer: NodeId): void {
    this.#sender.peerDown(peer);
  }

  onEntryApplied(entry: LogEntry): void {
    this.#taker.onEntryApplied(entry);
  }

  /** Call after each batch of applied entries. */
  onBatchApplied(): void {
    this.#taker.onBatchApplied();
    this.#startIfDue();
  }

  /** Whether the driver must keep ticking: a snapshot is being sent or received, or may be due. */
  get needsTicks(): boolean {
    return this.#sender.isSending || this.#taker.mayBeDue || this.#receiver.progress !== null;
  }

  tick(): void {
    this.#sender.tick();
    // A snapshot may have become due while the previous one was being written or sent. If no more
    // entries are applied, only this check starts it.
    this.#startIfDue();
  }

  /**
   * Tries to start a snapshot before it is due. Returns false only if there is nothing new to save.
   * See {@link SnapshotTaker.startEarly}.
   */
  takeEarly(): boolean {
    const isBusy = this.#options.stateMachine.isMidEntry === true || this.#pendingInstall !== null;
    return isBusy || this.#taker.startEarly();
  }

  /**
   * Call when the stored snapshot's file has been lost. Tries to start a new snapshot, unless
   * another snapshot is already about to replace the lost file.
   */
  retake(): void {
    const { core, stateMachine } = this.#options;
    const { lastIncludedIndex: index, lastIncludedTerm: term } = this.#storedPoint;
    const isLoading = this.#pendingInstall !== null || this.#restorer.progress !== null;
    if (isLoading || stateMachine.isMidEntry === true || core.view().snapshotIndex > index) return;
    this.#taker.retake({ index, term });
  }

  /**
   * Stops taking, sending and loading snapshots. A partly received snapshot is kept for the node's
   * next start.
   */
  stop(): void {
    this.#taker.stop();
    this.#sender.stop();
    this.#restorer.stop();
  }

  /** If the state has grown, the stored snapshot's size would make the next one due too early. */
  get #latestBytes(): number {
    const { index, bytes } = this.#lastTaken;
    return index > this.#storedPoint.lastIncludedIndex ? bytes : this.#storedBytes;
  }

  #startIfDue(): void {
    if (this.#options.stateMachine.isMidEntry === true) return;
    if (this.#pendingInstall === null) this.#taker.startIfDue();
  }

  #onTaken(name: SnapshotName, work: SnapshotWork): boolean {
    const { core, observer, onInput, diskSpace } = this.#options;
    if (core.snapshotTaken(name.lastIncludedIndex, diskSpace?.keepsTrailing) === null) return false;
    this.#lastTaken = { index: name.lastIncludedIndex, bytes: work.bytes };
    observer.onSnapshotTaken?.(name, work);
    onInput();
    return true;
  }

  /** `from` is null for this node's own snapshot. */
  #reportRejection(from: NodeId | null, name: SnapshotName, reason: string): void {
    const index = name.lastIncludedIndex;
    const snapshotLabel = from === null ? "its snapshot" : `the snapshot from ${from}`;
    const failure = `${snapshotLabel} at index ${index} failed its check (${reason})`;
    // Report each failure only once, because a leader keeps resending the same file.
    if (failure === this.#lastRejection?.failure) return;
    this.#lastRejection = { failure, clearAtIndex: from === null ? Infinity : index };
    this.#options.observer.onSnapshotRejected?.(name, failure);
  }

  #install(point: SnapshotPoint): void {
    const { observer, onRestored, stateMachine } = this.#options;
    // A failed load ends the node, and a restart loads the same file, so the old state is of no use.
    stateMachine.discard?.();
    this.#restorer.start(point.lastIncludedIndex, INSTALL_CHUNK_BYTES, (name, work) => {
      this.#pendingInstall = null;
      this.#receiver.onInstalled();
      onRestored(point);
      observer.onSnapshotInstalled?.(name, work);
    });
  }

  #readStoredSnapshotSize(): number {
    const reader = this.#options.store.open();
    reader?.close();
    return reader?.totalBytes ?? 0;
  }
}
