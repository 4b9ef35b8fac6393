import type { InstallSnapshot, LogIndex, NodeId } from "@quorate/wire";
import type { SnapshotName, SnapshotReceiver, SnapshotStore } from "../ports/snapshot-store.ts";
import type { StateMachine } from "../ports/state-machine.ts";
import type { SnapshotChunk } from "../raft/index.ts";
import type { ByteProgress } from "./driver-outcomes.ts";
import { SnapshotCheck } from "./snapshot-check.ts";
import type { SnapshotDiskSpace } from "./snapshot-disk-space.ts";

/**
 * Limit on chunks queued for the disk, which each reply announces to the leader. It is what the
 * default send rate delivers in a round trip of 60 ms.
 */
export const RECEIVE_WINDOW_BYTES: number = 4 * 1024 * 1024;

export interface SnapshotChunkReceiverOptions {
  readonly store: SnapshotStore;
  /** Checks the free disk space. If absent, every snapshot is assumed to fit. */
  readonly diskSpace?: SnapshotDiskSpace | undefined;
  readonly stateMachine: Pick<StateMachine<unknown>, "check">;
  /** All bytes before `nextOffset` are stored. */
  readonly onStored: (chunk: SnapshotChunk, nextOffset: number) => void;
  /** The whole snapshot is durable and verified. Returns whether it will be installed. */
  readonly onReceived: (chunk: SnapshotChunk) => boolean;
  /** Called if the received file is corrupt. The snapshot must be received again. */
  readonly onDamaged: (from: NodeId, name: SnapshotName) => void;
  /** The snapshot arrived intact, but the state machine could not load it. It is deleted. */
  readonly onRejected: (from: NodeId, name: SnapshotName, reason: string) => void;
}

interface IncomingSnapshot {
  readonly file: SnapshotReceiver;
  readonly totalBytes: number;
  /** The latest chunk, which identifies the node to reply to. */
  latestChunk: SnapshotChunk;
  readonly queue: Uint8Array[];
  /** Offset of the next chunk that may be queued. */
  nextOffsetToQueue: number;
  storedBytes: number;
  /** A file operation is in flight. */
  isIoInFlight: boolean;
  /** Whether this transfer has finished or was abandoned. */
  hasEnded: boolean;
}

/**
 * Stores the chunks of the snapshot that the leader sends, in order and for one snapshot at a time.
 * If a chunk has an unexpected offset, the reply gives the expected offset, so that the leader
 * knows where to resume.
 */
export class SnapshotChunkReceiver {
  readonly #options: SnapshotChunkReceiverOptions;
  #incoming: IncomingSnapshot | null = null;
  /**
   * The number of file operations still in flight for abandoned snapshots. No new snapshot is
   * accepted until they have completed.
   */
  #abandonedIoCount = 0;
  /** A received snapshot is being installed. No other is accepted until that is done. */
  #isInstalling = false;

  constructor(options: SnapshotChunkReceiverOptions) {
    this.#options = options;
  }

  get progress(): (ByteProgress & { readonly from: NodeId; readonly index: LogIndex }) | null {
    if (this.#incoming === null) return null;
    const { latestChunk, storedBytes: bytes, totalBytes } = this.#incoming;
    return {
      from: latestChunk.from,
      index: latestChunk.message.lastIncludedIndex,
      bytes,
      totalBytes,
    };
  }

  /** Handles a chunk from the current leader. The leader retransmits chunks that are ignored. */
  handleChunk(chunk: SnapshotChunk): void {
    const { message } = chunk;
    if (this.#isInstalling || !isWellFormed(message)) return;
    if (this.#incoming !== null && !isChunkOf(message, this.#incoming)) {
      if (!isNewer(message, this.#incoming.latestChunk.message)) return;
      this.#abandon(this.#incoming);
    }
    if (this.#abandonedIoCount > 0) return;
    const incoming = this.#incoming ?? this.#beginReceiving(chunk);
    if (incoming === null) return;
    incoming.latestChunk = chunk;
    const isNext = message.offset === incoming.nextOffsetToQueue && message.data.length > 0;
    const waitingBytes = incoming.nextOffsetToQueue - incoming.storedBytes;
    if (isNext && waitingBytes <= RECEIVE_WINDOW_BYTES) {
      incoming.queue.push(message.data);
      incoming.nextOffsetToQueue += message.data.length;
    } else if (!incoming.isIoInFlight || incoming.storedBytes === incoming.totalBytes) {
      // Tell the leader how much is stored. Do so even while the complete file is being verified:
      // that takes long, and the leader would give up without replies.
      this.#options.onStored(chunk, incoming.storedBytes);
    }
    this.#writeNextOrFinish(incoming);
  }

  /**
   * Abandons the incoming snapshot if this node has already committed every entry that the snapshot
   * covers.
   */
  abandonIfCommitted(commitIndex: LogIndex): void {
    const incoming = this.#incoming;
    if (incoming === null) return;
    if (incoming.latestChunk.message.lastIncludedIndex <= commitIndex) this.#abandon(incoming);
  }

  /** The received snapshot is installed, so the next one may be accepted. */
  onInstalled(): void {
    this.#isInstalling = false;
  }

  #abandon(incoming: IncomingSnapshot): void {
    this.#incoming = null;
    incoming.hasEnded = true;
    if (incoming.isIoInFlight) this.#abandonedIoCount += 1;
    else incoming.file.abort();
  }

  /** Opens the file for an incoming snapshot. Returns null if there is not enough disk space for it. */
  #beginReceiving(latestChunk: SnapshotChunk): IncomingSnapshot | null {
    const { lastIncludedIndex, lastIncludedTerm, snapshotId, totalBytes } = latestChunk.message;
    const name = { lastIncludedIndex, lastIncludedTerm, snapshotId };
    const { store, diskSpace } = this.#options;
    const file = store.receive(name, totalBytes, (isOutOfSpace) => {
      if (!this.#endIoAndCheckAbandoned(incoming)) this.#abandon(incoming);
      if (isOutOfSpace) diskSpace?.ranOut();
    });
    if (file.nextOffset === 0 && diskSpace?.tryReceive(totalBytes) === false) {
      file.abort();
      return null;
    }
    const incoming: IncomingSnapshot = {
      file,
      totalBytes,
      latestChunk,
      queue: [],
      nextOffsetToQueue: file.nextOffset,
      storedBytes: file.nextOffset,
      isIoInFlight: false,
      hasEnded: false,
    };
    this.#incoming = incoming;
    return incoming;
  }

  #writeNextOrFinish(incoming: IncomingSnapshot): void {
    if (incoming.isIoInFlight) return;
    const data = incoming.queue.shift();
    if (data !== undefined) this.#write(incoming, data);
    else if (incoming.storedBytes === incoming.totalBytes) this.#finish(incoming);
  }

  #write(incoming: IncomingSnapshot, data: Uint8Array): void {
    incoming.isIoInFlight = true;
    incoming.file.write(data, () => {
      if (this.#endIoAndCheckAbandoned(incoming)) return;
      incoming.storedBytes += data.length;
      this.#options.onStored(incoming.latestChunk, incoming.storedBytes);
      this.#writeNextOrFinish(incoming);
    });
  }

  #finish(incoming: IncomingSnapshot): void {
    incoming.isIoInFlight = true;
    const check = new SnapshotCheck(this.#options.stateMachine);
    incoming.file.finish((isValid) => {
      if (this.#endIoAndCheckAbandoned(incoming)) return;
      const { latestChunk, file } = incoming;
      this.#incoming = null;
      incoming.hasEnded = true;
      if (!isValid) {
        // Send no reply, because the leader would react by resending the whole snapshot at once.
        // Instead, the leader learns of the failure later, when it retransmits a chunk.
        if (check.failure === null) this.#options.onDamaged(latestChunk.from, file.name);
        else this.#options.onRejected(latestChunk.from, file.name, check.failure);
      } else if (this.#options.onReceived(latestChunk)) {
        this.#isInstalling = true;
      } else {
        file.abort();
      }
    }, check);
  }

  /**
   * Call when a file operation has completed. If the snapshot was abandoned during the operation,
   * this aborts the snapshot's file and returns true.
   */
  #endIoAndCheckAbandoned(incoming: IncomingSnapshot): boolean {
    incoming.isIoInFlight = false;
    if (!incoming.hasEnded) return false;
    this.#abandonedIoCount -= 1;
    incoming.file.abort();
    return true;
  }
}

/** Whether the chunk lies within its snapshot, and its `done` flag is correct. */
function isWellFormed({ offset, data, totalBytes, done }: InstallSnapshot): boolean {
  const endOffset = offset + data.length;
  return endOffset <= totalBytes && done === (endOffset === totalBytes);
}

function isChunkOf(message: InstallSnapshot, { file, totalBytes }: IncomingSnapshot): boolean {
  const { name } = file;
  return (
    message.snapshotId === name.snapshotId &&
    message.lastIncludedIndex === name.lastIncludedIndex &&
    message.lastIncludedTerm === name.lastIncludedTerm &&
    message.totalBytes === totalBytes
  );
}

/** A snapshot is superseded by one from a later leader, or by one with a higher index. */
function isNewer(message: InstallSnapshot, current: InstallSnapshot): boolean {
  return message.term > current.term || message.lastIncludedIndex > current.lastIncludedIndex;
}
