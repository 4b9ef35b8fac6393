import type { LogIndex } from "@quorate/wire";
import { assert } from "./assert.ts";
import type { HardState, PersistBatch, SnapshotSwitch } from "./output.ts";
import type { RaftLog } from "./raft-log.ts";

/**
 * Ticks by which the stored commit index may lag. After that it is written, with the next batch or
 * by itself. It is the only way for a server that restarts alone to know what was committed.
 */
const COMMIT_POINT_LAG_TICKS = 10;

interface InFlightBatch {
  readonly sequence: number;
  readonly hardState: HardState | null;
  /** Decreases if the log is truncated while the batch is in flight. */
  lastIndex: LogIndex;
}

export interface PersistenceImage {
  readonly durableIndex: LogIndex;
  readonly durable: HardState;
  readonly handedHardState: HardState;
  readonly firstUnhandedIndex: LogIndex;
  readonly inFlight: InFlightBatch | null;
  readonly inFlightTicks: number;
  readonly commitPointLagTicks: number;
  readonly nextSequence: number;
  readonly snapshot: SnapshotSwitch | null;
  readonly clearsVoteFloor: boolean;
}

/**
 * Tracks what is durable. At most one batch is in flight, and all changes in the meantime form the
 * next one (group commit). Batches are identified by sequence, not by (term, index), so that an
 * entry that was truncated and written again by another leader is never mistaken for the first.
 */
export class Persistence {
  /** The log up to here is durable as it stands in memory. */
  durableIndex: LogIndex;
  /** The newest hard state that is durable. */
  durable: HardState;
  #handedHardState: HardState;
  #firstUnhandedIndex: LogIndex;
  #inFlight: InFlightBatch | null = null;
  #inFlightTicks = 0;
  #commitPointLagTicks = 0;
  #nextSequence = 1;
  #snapshot: SnapshotSwitch | null = null;
  #clearsVoteFloor = false;

  constructor(hardState: HardState, lastIndex: LogIndex) {
    this.durable = hardState;
    this.durableIndex = lastIndex;
    this.#handedHardState = hardState;
    this.#firstUnhandedIndex = lastIndex + 1;
  }

  /** The sequence of the newest batch that was handed to the driver; 0 before the first. */
  get handedSequence(): number {
    return this.#nextSequence - 1;
  }

  /** Ages the batch in flight, and a commit index that is not stored yet. */
  tick(commitIndex: LogIndex): void {
    if (this.#inFlight !== null) this.#inFlightTicks += 1;
    if (commitIndex > this.#handedHardState.commitIndex) this.#commitPointLagTicks += 1;
  }

  /** Whether no batch is in flight, and no commit index is waiting to be stored. */
  isSettled(commitIndex: LogIndex): boolean {
    return this.#inFlight === null && commitIndex <= this.#handedHardState.commitIndex;
  }

  /** Ticks for which the current batch has been in flight. */
  get inFlightTicks(): number {
    return this.#inFlightTicks;
  }

  /**
   * Makes the next batch switch to `snapshot`. This replaces any earlier switch that was not handed
   * to the driver yet.
   */
  switchTo(snapshot: SnapshotSwitch): void {
    const dropsLog = !snapshot.keepsLog || this.#snapshot?.keepsLog === false;
    this.#snapshot = { ...snapshot, keepsLog: !dropsLog };
  }

  /** The whole log was discarded, so everything after `lastIncludedIndex` is new. */
  logStartedAfter(lastIncludedIndex: LogIndex): void {
    this.logChangedFrom(1);
    this.#firstUnhandedIndex = lastIncludedIndex + 1;
  }

  /**
   * Makes the next batch remove the vote floor (the recorded end of a log that corruption
   * truncated).
   */
  clearVoteFloor(): void {
    this.#clearsVoteFloor = true;
  }

  /** The log was changed from `index` onwards, so it is no longer durable from there. */
  logChangedFrom(index: LogIndex): void {
    this.durableIndex = Math.min(this.durableIndex, index - 1);
    this.#firstUnhandedIndex = Math.min(this.#firstUnhandedIndex, index);
    if (this.#inFlight !== null) {
      this.#inFlight.lastIndex = Math.min(this.#inFlight.lastIndex, index - 1);
    }
  }

  /**
   * The batch that must be durable before sending a message that promises `hardState` and the log
   * up to `index`; 0 if both are already durable.
   */
  sequenceFor(hardState: HardState, index: LogIndex): number {
    return Math.max(this.#sequenceForHardState(hardState), this.#sequenceForIndex(index));
  }

  /** Whether {@link take} would give a batch. */
  isReady(hardState: HardState, log: RaftLog): boolean {
    if (this.#inFlight !== null) return false;
    return (
      this.#firstUnhandedIndex <= log.lastIndex ||
      this.#snapshot !== null ||
      this.#clearsVoteFloor ||
      this.#mustWrite(hardState)
    );
  }

  /** Hands out the next batch, or null while one is in flight or nothing changed. */
  take(hardState: HardState, log: RaftLog): PersistBatch | null {
    if (!this.isReady(hardState, log)) return null;
    const writesHardState = this.#mustWrite(hardState);
    const batch: PersistBatch = {
      sequence: this.#nextSequence,
      hardState: writesHardState ? hardState : null,
      entries: log.range(this.#firstUnhandedIndex, log.lastIndex),
      ...(this.#snapshot === null ? {} : { snapshot: this.#snapshot }),
      ...(this.#clearsVoteFloor ? { clearsVoteFloor: true } : {}),
    };
    this.#snapshot = null;
    this.#clearsVoteFloor = false;
    this.#inFlightTicks = 0;
    this.#nextSequence += 1;
    if (writesHardState) {
      this.#handedHardState = hardState;
      this.#commitPointLagTicks = 0;
    }
    this.#firstUnhandedIndex = log.lastIndex + 1;
    this.#inFlight = {
      sequence: batch.sequence,
      hardState: batch.hardState,
      lastIndex: log.lastIndex,
    };
    return batch;
  }

  /**
   * Like {@link take}, at shutdown: writes the commit index without waiting for its lag to expire.
   */
  takeLast(hardState: HardState, log: RaftLog): PersistBatch | null {
    const isBehind = hardState.commitIndex > this.#handedHardState.commitIndex;
    if (isBehind) this.#commitPointLagTicks = COMMIT_POINT_LAG_TICKS;
    return this.take(hardState, log);
  }

  /** The batch in flight is durable. */
  persisted(sequence: number): void {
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
      handedHardState: this.#handedHardState,
      firstUnhandedIndex: this.#firstUnhandedIndex,
      inFlight: this.#inFlight,
      inFlightTicks: this.#inFlightTicks,
      commitPointLagTicks: this.#commitPointLagTicks,
      nextSequence: this.#nextSequence,
      snapshot: this.#snapshot,
      clearsVoteFloor: this.#clearsVoteFloor,
    };
  }

  load(image: PersistenceImage): void {
    this.durableIndex = image.durableIndex;
    this.durable = image.durable;
    this.#handedHardState = image.handedHardState;
    this.#firstUnhandedIndex = image.firstUnhandedIndex;
    this.#inFlight = image.inFlight;
    this.#inFlightTicks = image.inFlightTicks;
    this.#commitPointLagTicks = image.commitPointLagTicks;
    this.#nextSequence = image.nextSequence;
    this.#snapshot = image.snapshot;
    this.#clearsVoteFloor = image.clearsVoteFloor;
  }

  #mustWrite(hardState: HardState): boolean {
    const isLate = this.#commitPointLagTicks >= COMMIT_POINT_LAG_TICKS;
    return isLate || termOrVoteDiffers(hardState, this.#handedHardState);
  }

  #sequenceForHardState(hardState: HardState): number {
    if (!termOrVoteDiffers(hardState, this.durable)) return 0;
    if (this.#inFlight !== null && !termOrVoteDiffers(hardState, this.#handedHardState)) {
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
