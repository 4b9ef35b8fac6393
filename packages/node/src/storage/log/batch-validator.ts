import type { LogIndex } from "@quorate/wire";

import { assert } from "../../raft/index.ts";
import type { HardState, PersistBatch, RecoveredState } from "../../raft/index.ts";

interface LogBounds {
  /** The index just before the log's first entry. Entries up to this index have been compacted. */
  readonly beforeFirstIndex: LogIndex;
  /** The last index that the snapshot covers. */
  readonly lastIncludedIndex: LogIndex;
  readonly lastIndex: LogIndex;
}

/**
 * Validates each batch of entries, hard state and snapshot that Raft asks to persist, before any of
 * it is stored. The rules are:
 * - The log has no gaps, and its terms never decrease (§5.3).
 * - No committed entry is replaced (§5.4).
 * - currentTerm never decreases, and a vote does not change within a term (§5.2).
 * - No entry's term exceeds currentTerm.
 * - commitIndex is never beyond the end of the log.
 */
export class BatchValidator {
  #hardState: HardState;
  #beforeFirstIndex: LogIndex;
  #lastIncludedIndex: LogIndex;
  #lastIndex: LogIndex;
  #lastBatchSequence = 0;

  constructor(recovered: RecoveredState) {
    this.#hardState = recovered.hardState;
    this.#beforeFirstIndex = recovered.beforeFirst.index;
    this.#lastIncludedIndex = recovered.snapshot.lastIncludedIndex;
    this.#lastIndex = recovered.entries.at(-1)?.index ?? recovered.beforeFirst.index;
  }

  /** @throws InvariantError if `batch` cannot follow the previous batches. */
  check(batch: PersistBatch): void {
    const { sequence, hardState } = batch;
    assert(
      Number.isSafeInteger(sequence) && sequence > this.#lastBatchSequence,
      `sequence ${sequence}`,
    );
    const boundsBeforeAppend = this.#checkSnapshotSwitch(batch);
    const lastIndex = this.#checkEntries(batch, boundsBeforeAppend);
    assert(
      lastIndex >= boundsBeforeAppend.lastIncludedIndex,
      `the log ends at ${lastIndex}, before its snapshot at ${boundsBeforeAppend.lastIncludedIndex}`,
    );
    const nextHardState = hardState ?? this.#hardState;
    this.#checkHardState(nextHardState, lastIndex);
    const lastTerm = batch.entries.at(-1)?.term ?? 0;
    assert(
      lastTerm <= nextHardState.currentTerm,
      `entry of term ${lastTerm} in term ${nextHardState.currentTerm}`,
    );
    this.#lastBatchSequence = sequence;
    this.#hardState = nextHardState;
    this.#beforeFirstIndex = boundsBeforeAppend.beforeFirstIndex;
    this.#lastIncludedIndex = boundsBeforeAppend.lastIncludedIndex;
    this.#lastIndex = lastIndex;
  }

  /**
   * A batch may replace the current snapshot with a newer one, and compact the log. Validates that
   * change, if there is one. Returns the log's bounds after the change, but before the batch's
   * entries are appended.
   */
  #checkSnapshotSwitch(batch: PersistBatch): LogBounds {
    const beforeFirstIndex = this.#beforeFirstIndex;
    const lastIncludedIndex = this.#lastIncludedIndex;
    const lastIndex = this.#lastIndex;
    if (batch.snapshot === undefined) return { beforeFirstIndex, lastIncludedIndex, lastIndex };
    const { point, beforeFirst, keepsLog } = batch.snapshot;
    const { index } = beforeFirst;
    assert(
      point.lastIncludedIndex > lastIncludedIndex,
      `a snapshot at ${point.lastIncludedIndex} after one at ${lastIncludedIndex}`,
    );
    assert(index >= beforeFirstIndex, `the log's start falls to ${index}`);
    assert(index <= point.lastIncludedIndex, `the log begins after its snapshot, at ${index}`);
    assert(!keepsLog || index <= lastIndex, `the log begins after ${index}, beyond its end`);
    return {
      beforeFirstIndex: index,
      lastIncludedIndex: point.lastIncludedIndex,
      lastIndex: keepsLog ? lastIndex : index,
    };
  }

  /** Returns the last index of the log after `batch`. */
  #checkEntries(batch: PersistBatch, boundsBeforeAppend: LogBounds): LogIndex {
    const [first] = batch.entries;
    if (first === undefined) return boundsBeforeAppend.lastIndex;
    const { index } = first;
    assert(index > boundsBeforeAppend.beforeFirstIndex, `entry ${index} is before the log's first`);
    assert(
      index <= boundsBeforeAppend.lastIndex + 1,
      `entry ${index} leaves a gap after ${boundsBeforeAppend.lastIndex}`,
    );
    const committed = Math.max(this.#hardState.commitIndex, this.#lastIncludedIndex);
    assert(index > committed, `entry ${index} is committed already`);
    let previous = { index: index - 1, term: 1 };
    for (const entry of batch.entries) {
      assert(Number.isSafeInteger(entry.index), `entry index ${entry.index}`);
      assert(Number.isSafeInteger(entry.term), `entry term ${entry.term}`);
      assert(entry.index === previous.index + 1, `entry ${entry.index} after ${previous.index}`);
      assert(entry.term >= previous.term, `term ${entry.term} after ${previous.term}`);
      previous = entry;
    }
    return previous.index;
  }

  #checkHardState(nextHardState: HardState, lastIndex: LogIndex): void {
    const { currentTerm, votedFor, commitIndex } = nextHardState;
    const previousHardState = this.#hardState;
    assert(Number.isSafeInteger(currentTerm), `currentTerm ${currentTerm}`);
    assert(Number.isSafeInteger(commitIndex), `commitIndex ${commitIndex}`);
    assert(currentTerm >= previousHardState.currentTerm, `currentTerm falls to ${currentTerm}`);
    assert(commitIndex >= previousHardState.commitIndex, `commitIndex falls to ${commitIndex}`);
    assert(commitIndex <= lastIndex, `commitIndex ${commitIndex} is beyond the log's end`);
    const keepsVote =
      previousHardState.votedFor === null || previousHardState.votedFor === votedFor;
    assert(
      currentTerm > previousHardState.currentTerm || keepsVote,
      `second vote in term ${currentTerm}`,
    );
  }
}
