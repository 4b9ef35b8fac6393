import type { InstallSnapshot, LogIndex, NodeId, Term } from "@quorate/wire";
import type { SnapshotReader } from "../ports/snapshot-store.ts";
import type { SnapshotPoint } from "../raft/index.ts";
import type { ByteProgress } from "./driver-outcomes.ts";

/** Sent in one message, unless the options say otherwise. */
export const PIECE_MAX_BYTES: number = 256 * 1024;

/** On their way to one follower. */
const WINDOW_PIECES = 2;

export interface SnapshotTransferOptions {
  readonly to: NodeId;
  readonly leaderId: NodeId;
  readonly term: Term;
  readonly point: SnapshotPoint;
  /** Belongs to the transfer. */
  readonly reader: SnapshotReader;
  /** Sent in one message at most. */
  readonly pieceMaxBytes: number;
  /** Ticks without a word of the follower after which it is sent again what it has not stored. */
  readonly resendTicks: number;
}

/**
 * One snapshot on its way to one follower. What the follower has stored it says itself, so that a
 * restart on either side costs what was on its way.
 */
export class SnapshotTransfer {
  readonly to: NodeId;
  readonly #options: SnapshotTransferOptions;
  #storedBytes = 0;
  #sentBytes = 0;
  /** The piece that ends the snapshot was sent. It may be empty. */
  #isAllSent = false;
  #silentTicks = 0;
  /** The most that the follower ever had stored of it. */
  #furthestBytes = 0;
  #setbacks = 0;
  #isHeard = true;
  #hasBegun = false;
  #isReading = false;
  #isClosed = false;

  constructor(options: SnapshotTransferOptions) {
    this.to = options.to;
    this.#options = options;
  }

  get term(): Term {
    return this.#options.term;
  }

  get lastIncludedIndex(): LogIndex {
    return this.#options.point.lastIncludedIndex;
  }

  get progress(): ByteProgress {
    return { bytes: this.#storedBytes, totalBytes: this.#options.reader.totalBytes };
  }

  /** Ticks that the follower left unanswered what it was sent. */
  get silentTicks(): number {
    return this.#silentTicks;
  }

  /** Times that the follower was sent something again, since it last had more than ever before. */
  get setbacks(): number {
    return this.#setbacks;
  }

  /** The follower has all of it, and checks it. */
  get isStored(): boolean {
    return this.#storedBytes === this.#options.reader.totalBytes;
  }

  /** The follower had all of it and begins again: it may be damaged where it is read. */
  get isRefused(): boolean {
    return !this.isStored && this.#furthestBytes === this.#options.reader.totalBytes;
  }

  /** Something of it was sent. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  get isReading(): boolean {
    return this.#isReading;
  }

  /** Whether {@link readPiece} may be called. */
  get isReady(): boolean {
    const hasRoom =
      this.#sentBytes - this.#storedBytes < WINDOW_PIECES * this.#options.pieceMaxBytes;
    const isIdle = !this.#isClosed && !this.#isReading && !this.#isAllSent;
    return this.#isHeard && isIdle && hasRoom;
  }

  /** Reads the next piece; `send` is called once, unless the transfer was closed meanwhile. */
  readPiece(send: (message: InstallSnapshot) => void): void {
    const { reader, pieceMaxBytes } = this.#options;
    const offset = this.#sentBytes;
    this.#isReading = true;
    reader.read(offset, new Uint8Array(pieceMaxBytes), (data) => {
      this.#isReading = false;
      if (this.#isClosed) {
        reader.close();
        return;
      }
      if (offset === this.#sentBytes) {
        this.#sentBytes += data.length;
        this.#isAllSent = this.#sentBytes === reader.totalBytes;
      }
      send(this.#messageOf(offset, data));
      this.#hasBegun = true;
    });
  }

  /** The follower has stored what comes before `nextOffset`: less than before, where it restarted. */
  acknowledged(snapshotId: string, nextOffset: number): void {
    const { reader } = this.#options;
    if (snapshotId !== reader.name.snapshotId || nextOffset > reader.totalBytes) return;
    this.#silentTicks = 0;
    if (nextOffset > this.#furthestBytes) {
      this.#furthestBytes = nextOffset;
      this.#setbacks = 0;
    }
    if (nextOffset < this.#storedBytes || nextOffset > this.#sentBytes) this.#goOnFrom(nextOffset);
    else this.#storedBytes = nextOffset;
  }

  /** Whether the follower answers heartbeats. While it does not, nothing is sent. */
  set isHeard(isHeard: boolean) {
    if (isHeard && !this.#isHeard) this.restart();
    this.#isHeard = isHeard;
  }

  get isHeard(): boolean {
    return this.#isHeard;
  }

  /** Nothing that is on its way will be answered. */
  restart(): void {
    this.#goOnFrom(this.#storedBytes);
  }

  /** `isDelivering`: the transport is still carrying chunks, so the follower cannot have replied. */
  tick(isDelivering: boolean): void {
    if (isDelivering) {
      this.#silentTicks = 0;
      return;
    }
    // Nothing is on its way that could be answered: it waits for its turn.
    if (this.#sentBytes === this.#storedBytes && !this.#isAllSent) return;
    this.#silentTicks += 1;
    if (this.#silentTicks % this.#options.resendTicks === 0) this.restart();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (!this.#isReading) this.#options.reader.close();
  }

  #goOnFrom(offset: number): void {
    if (offset < this.#sentBytes) this.#setbacks += 1;
    this.#storedBytes = offset;
    this.#sentBytes = offset;
    this.#isAllSent = false;
  }

  #messageOf(offset: number, data: Uint8Array): InstallSnapshot {
    const { leaderId, term, point, reader } = this.#options;
    return {
      type: "InstallSnapshot",
      term,
      leaderId,
      ...point,
      snapshotId: reader.name.snapshotId,
      totalBytes: reader.totalBytes,
      offset,
      data,
      done: offset + data.length === reader.totalBytes,
    };
  }
}
