import type { LogIndex } from "@quorate/wire";
import { assert } from "./assert.ts";
import type { HardState, PersistBatch, SnapshotSwitch } from "./output.ts";
import type { RaftLog } from "./raft-log.ts";

/**
 * A new commit index may stay unwritten for this many ticks. After that it is written, even if
 * there is nothing else to write. It must reach the disk, because a server that restarts without
 * its peers has no other way to know what was committed.
 */
const COMMIT_INDEX_LAG_TICKS = 10;

interface InFlightBatch {
  readonly sequence: number;
  readonly hardState: HardState | null;
  /** Decreases if the log is truncated while the batch is in flight. */
  lastIndex: LogIndex;
}

/** The state of a {@link Persistence} as plain data, so that it can be saved and loaded again. */
export interface PersistenceImage {
  readonly durableIndex: LogIndex;
  readonly durable: HardState;
  /** The newest hard state that was handed to the driver for writing. */
  readonly handedHardState: HardState;
  /** The index of the first entry that has not yet been handed to the driver for writing. */
  readonly firstUnhandedIndex: LogIndex;
  readonly inFlight: InFlightBatch | null;
  readonly inFlightTicks: number;
  /** Ticks for which a newer commit index has been waiting to be written. */
  readonly commitPointLagTicks: number;
  readonly nextSequence: number;
  /** The new snapshot, if any. Writing the next batch makes it the current snapshot on disk. */
  readonly snapshot: SnapshotSwitch | null;
  /**
   * Whether the next batch lifts the voting restriction that was set after log corruption. See
   * {@link Persistence.clearVoteFloor}.
   */
  readonly clearsVoteFloor: boolean;
}

/**
 * Tracks what is durable. At most one batch is being written ("in flight"), and all changes made
 * meanwhile form the next batch (group commit).
 * Batches are identified by sequence number, not by (term, index). The reason is that an entry can
 * be written, truncated, and then appended again. The completion of the earlier write must not mark
 * the new copy as durable.
 */
export class Persistence {
  /** Up to this index, the log on disk matches the log in memory. */
  durableIndex: LogIndex;
  /** The newest hard state that is durable. */
  durable: HardState;
  #submittedHardState: HardState;
  #firstUnsubmittedIndex: LogIndex;
  #inFlight: InFlightBatch | null = null;
  #inFlightTicks = 0;
  #commitIndexLagTicks = 0;
  #nextSequence = 1;
  #pendingSnapshotSwitch: SnapshotSwitch | null = null;
  #clearsVoteFloor = false;

  constructor(hardState: HardState, lastIndex: LogIndex) {
    this.durable = hardState;
    this.durableIndex = lastIndex;
    this.#submittedHardState = hardState;
    this.#firstUnsubmittedIndex = lastIndex + 1;
  }

  /**
   * The sequence number of the newest batch that was submitted to the driver, or 0 if there is
   * none.
   */
  get lastSubmittedSequence(): number {
    return this.#nextSequence - 1;
  }

  /**
   * Counts how long the current batch has been in flight, and how long a new commit index has gone
   * unwritten.
   */
  tick(commitIndex: LogIndex): void {
    if (this.#inFlight !== null) this.#inFlightTicks += 1;
    if (commitIndex > this.#submittedHardState.commitIndex) this.#commitIndexLagTicks += 1;
  }

  /** How many ticks may pass before the commit index must be written. 0 during a write. */
  quietTicks(commitIndex: LogIndex): number {
    if (this.#inFlight !== null) return 0;
    if (commitIndex <= this.#submittedHardState.commitIndex) return Infinity;
    return COMMIT_INDEX_LAG_TICKS - this.#commitIndexLagTicks - 1;
  }

  /** Ticks for which the current batch has been in flight. */
  get inFlightTicks(): number {
    return this.#inFlightTicks;
  }

  /**
   * Makes the next batch record `snapshot` as the current snapshot on disk. If an earlier snapshot
   * is still queued, `snapshot` replaces it.
   */
  queueSnapshotSwitch(snapshot: SnapshotSwitch): void {
    const dropsLog = !snapshot.keepsLog || this.#pendingSnapshotSwitch?.keepsLog === false;
    this.#pendingSnapshotSwitch = { ...snapshot, keepsLog: !dropsLog };
  }

  /**
   * Records that the whole log was discarded. Every entry after `lastIncludedIndex` has yet to be
   * written.
   */
  logResetAfter(lastIncludedIndex: LogIndex): void {
    this.logChangedFrom(1);
    this.#firstUnsubmittedIndex = lastIncludedIndex + 1;
  }

  /**
   * If corruption truncates the log, this server records where the log used to end. That position
   * is the vote floor: the server votes only for candidates whose logs reach it. This method makes
   * the next batch remove the vote floor from the disk.
   */
  clearVoteFloor(): void {
    this.#clearsVoteFloor = true;
  }

  /** The log was changed from `index` onwards, so it is no longer durable from there. */
  logChangedFrom(index: LogIndex): void {
    this.durableIndex = Math.min(this.durableIndex, index - 1);
    this.#firstUnsubmittedIndex = Math.min(this.#firstUnsubmittedIndex, index);
    if (this.#inFlight !== null) {
      this.#inFlight.lastIndex = Math.min(this.#inFlight.lastIndex, index - 1);
    }
  }

  /**
   * The sequence number of the batch that a message must wait for, if it needs `hardState` and the
   * log up to `index` to be durable. 0 if both already are.
   */
  requiredBatchSequence(hardState: HardState, index: LogIndex): number {
    return Math.max(this.#sequenceForHardState(hardState), this.#sequenceForIndex(index));
  }

  /** Whether {@link takeBatch} would give a batch. */
  hasBatchReady(hardState: HardState, log: RaftLog): boolean {
    if (this.#inFlight !== null) return false;
    return (
      this.#firstUnsubmittedIndex <= log.lastIndex ||
      this.#pendingSnapshotSwitch !== null ||
      this.#clearsVoteFloor ||
      this.#mustWriteHardState(hardState)
    );
  }

  /** Returns the next batch to write, or null if one is in flight or nothing has changed. */
  takeBatch(hardState: HardState, log: RaftLog): PersistBatch | null {
    if (!this.hasBatchReady(hardState, log)) return null;
    const writesHardState = this.#mustWriteHardState(hardState);
    const batch: PersistBatch = {
      sequence: this.#nextSequence,
      hardState: writesHardState ? hardState : null,
      entries: log.range(this.#firstUnsubmittedIndex, log.lastIndex),
      ...(this.#pendingSnapshotSwitch === null ? {} : { snapshot: this.#pendingSnapshotSwitch }),
      ...(this.#clearsVoteFloor ? { clearsVoteFloor: true } : {}),
    };
    this.#pendingSnapshotSwitch = null;
    this.#clearsVoteFloor = false;
    this.#inFlightTicks = 0;
    this.#nextSequence += 1;
    if (writesHardState) {
      this.#submittedHardState = hardState;
      this.#commitIndexLagTicks = 0;
    }
    this.#firstUnsubmittedIndex = log.lastIndex + 1;
    this.#inFlight = {
      sequence: batch.sequence,
      hardState: batch.hardState,
      lastIndex: log.lastIndex,
    };
    return batch;
  }

  /**
   * Like {@link takeBatch}, but for shutdown: a new commit index is written at once, without
   * waiting for {@link COMMIT_INDEX_LAG_TICKS}.
   */
  takeBatchForShutdown(hardState: HardState, log: RaftLog): PersistBatch | null {
    const hasUnwrittenCommitIndex = hardState.commitIndex > this.#submittedHardState.commitIndex;
    if (hasUnwrittenCommitIndex) this.#commitIndexLagTicks = COMMIT_INDEX_LAG_TICKS;
    return this.takeBatch(hardState, log);
  }

  /** Records that the batch in flight has become durable. */
  markPersisted(sequence: number): void {
    const batch = this.#inFlight;
    assert(batch !== null, `batch ${sequence} is durable, none is in flight`);
    assert(batch.sequence === sequence, `batch ${sequence} is durable, not ${batch.sequence}`);
    this.#inFlight = null;
    this.#inFlightTicks = 0;
    this.durableIndex = Math.max(this.durableIndex, batch.lastIndex);
    if (batch.hardState !== null) this.durable = batch.hardState;
  }

  image(): PersistenceImage {
    return {
      durableIndex: this.durableIndex,
      durable: this.durable,
      handedHardState: this.#submittedHardState,
      firstUnhandedIndex: this.#firstUnsubmittedIndex,
      inFlight: this.#inFlight,
      inFlightTicks: this.#inFlightTicks,
      commitPointLagTicks: this.#commitIndexLagTicks,
      nextSequence: this.#nextSequence,
      snapshot: this.#pendingSnapshotSwitch,
      clearsVoteFloor: this.#clearsVoteFloor,
    };
  }

  load(image: PersistenceImage): void {
    this.durableIndex = image.durableIndex;
    this.durable = image.durable;
    this.#submittedHardState = image.handedHardState;
    this.#firstUnsubmittedIndex = image.firstUnhandedIndex;
    this.#inFlight = image.inFlight;
    this.#inFlightTicks = image.inFlightTicks;
    this.#commitIndexLagTicks = image.commitPointLagTicks;
    this.#nextSequence = image.nextSequence;
    this.#pendingSnapshotSwitch = image.snapshot;
    this.#clearsVoteFloor = image.clearsVoteFloor;
  }

  #mustWriteHardState(hardState: HardState): boolean {
    const isCommitIndexDue = this.#commitIndexLagTicks >= COMMIT_INDEX_LAG_TICKS;
    return isCommitIndexDue || termOrVoteDiffers(hardState, this.#submittedHardState);
  }

  #sequenceForHardState(hardState: HardState): number {
    if (!termOrVoteDiffers(hardState, this.durable)) return 0;
    if (this.#inFlight !== null && !termOrVoteDiffers(hardState, this.#submittedHardState)) {
      return this.#inFlight.sequence;
    }
    return this.#nextSequence;
  }

  #sequenceForIndex(index: LogIndex): number {
    if (index <= this.durableIndex) return 0;
    if (this.#inFlight !== null && index <= this.#inFlight.lastIndex) {
      return this.#inFlight.sequence;
    }
    return this.#nextSequence;
  }
}

/** Ignores the commit index, because no message has to wait for that to be durable. */
function termOrVoteDiffers(a: HardState, b: HardState): boolean {
  return a.currentTerm !== b.currentTerm || a.votedFor !== b.votedFor;
}
