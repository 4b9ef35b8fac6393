import type { AppendEntriesReply, LogIndex, NodeId, RequestId } from "@quorate/wire";
import type {
  DeferredEnvelope,
  Envelope,
  LogRead,
  ReadState,
  SnapshotAck,
  SnapshotChunk,
  SnapshotPoint,
} from "./output.ts";

/**
 * Collects the Raft core's output until the driver, which performs the I/O, takes it. The core
 * submits its disk writes to the driver in batches, and each batch has a sequence number.
 */
export class Outbox {
  messages: Envelope[] = [];
  readStates: ReadState[] = [];
  abortedReads: RequestId[] = [];
  /** A snapshot that was received from the leader, for the state machine to load. */
  installed: SnapshotPoint | null = null;
  snapshotChunks: SnapshotChunk[] = [];
  snapshotsToSend: NodeId[] = [];
  snapshotAcks: SnapshotAck[] = [];
  logReads: LogRead[] = [];
  /** Messages that may be sent only once the write batch numbered `afterSequence` is durable. */
  deferred: DeferredEnvelope[] = [];

  /**
   * Whether there is nothing to take. `submittedSequence` is the number of the last write batch
   * that was submitted to the driver. Messages that wait for a later batch cannot be taken yet.
   */
  isEmpty(submittedSequence: number): boolean {
    return (
      this.messages.length === 0 &&
      this.readStates.length === 0 &&
      this.abortedReads.length === 0 &&
      this.installed === null &&
      this.snapshotChunks.length === 0 &&
      this.snapshotsToSend.length === 0 &&
      this.snapshotAcks.length === 0 &&
      this.logReads.length === 0 &&
      !this.deferred.some(({ afterSequence }) => afterSequence <= submittedSequence)
    );
  }

  /** Resets everything but the deferred messages, which {@link takeDeferred} handles. */
  clear(): void {
    this.messages = [];
    this.readStates = [];
    this.abortedReads = [];
    this.installed = null;
    this.snapshotChunks = [];
    this.snapshotsToSend = [];
    this.snapshotAcks = [];
    this.logReads = [];
  }

  /**
   * Takes the deferred messages whose write batch has been submitted to the driver. The others
   * stay, because the entries that they acknowledge may still be truncated.
   */
  takeDeferred(submittedSequence: number): DeferredEnvelope[] {
    const taken = this.deferred.filter(({ afterSequence }) => afterSequence <= submittedSequence);
    if (taken.length > 0) {
      this.deferred = this.deferred.filter(
        ({ afterSequence }) => afterSequence > submittedSequence,
      );
    }
    return taken;
  }

  /**
   * Call when the log was truncated from `index` onwards. Drops an acknowledgement if it covers
   * truncated entries and its write batch has not been submitted yet, because those entries will
   * never reach the disk.
   */
  dropAcksOfTruncatedEntries(index: LogIndex, submittedSequence: number): void {
    this.deferred = this.deferred.filter(
      ({ afterSequence, message }) =>
        afterSequence <= submittedSequence ||
        message.type !== "AppendEntriesReply" ||
        message.matchIndex < index,
    );
  }

  /** Adds a message that must not be sent until its write batch is durable. */
  defer(envelope: DeferredEnvelope): void {
    addWaiting(this.deferred, envelope);
  }
}

/**
 * Appends `newMessage` to a list of messages that are deferred until a disk write is durable. Removes
 * any earlier message that the new one supersedes. Otherwise the list would grow with every
 * heartbeat while the disk is stalled, which can last hours.
 */
export function addWaiting(deferred: DeferredEnvelope[], newMessage: DeferredEnvelope): void {
  for (let index = deferred.length - 1; index >= 0; index -= 1) {
    const earlier = deferred[index];
    if (earlier !== undefined && isSupersededBy(earlier, newMessage)) deferred.splice(index, 1);
  }
  deferred.push(newMessage);
}

/** Acknowledgements of appends are cumulative, and identical rejections are redundant. */
function isSupersededBy(earlier: DeferredEnvelope, later: DeferredEnvelope): boolean {
  if (earlier.to !== later.to) return false;
  // A message of an earlier term is obsolete: the receiver has left that term, or is about to.
  if (earlier.message.term < later.message.term) return true;
  return (
    earlier.afterSequence === later.afterSequence &&
    earlier.message.type === "AppendEntriesReply" &&
    later.message.type === "AppendEntriesReply" &&
    earlier.message.term === later.message.term &&
    earlier.message.round <= later.message.round &&
    isImpliedBy(earlier.message, later.message)
  );
}

function isImpliedBy(earlier: AppendEntriesReply, later: AppendEntriesReply): boolean {
  if (earlier.success) return later.success && earlier.matchIndex <= later.matchIndex;
  return (
    !later.success &&
    earlier.prevLogIndex === later.prevLogIndex &&
    earlier.conflictTerm === later.conflictTerm &&
    earlier.conflictIndex === later.conflictIndex
  );
}
