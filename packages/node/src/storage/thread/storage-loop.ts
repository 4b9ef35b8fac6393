import type { Timer } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { SnapshotPoint } from "../../raft/index.ts";
import type { LogDatabase } from "../log/log-database.ts";
import { openLogDatabase } from "../log/open-database.ts";
import type { OpenWal } from "../log/open-database.ts";
import { fromSystemError, toErrorRecord } from "../storage-error.ts";
import type { StorageError } from "../storage-error.ts";
import type {
  StorageReport,
  StorageRequest,
  StorageThreadOptions,
  StorageWrite,
} from "./thread-messages.ts";

/** A log of this size is checkpointed as soon as no write waits. */
const CHECKPOINT_IDLE_BYTES = 1024 * 1024;
/**
 * A log of a size between these is checkpointed at once: the prefilled file must have room for more. Chance
 * decides, because members write the same bytes: all would stop for a checkpoint together, and so would commits.
 */
const CHECKPOINT_MIN_BYTES = 3 * 1024 * 1024;
const CHECKPOINT_MAX_BYTES = 5 * 1024 * 1024;
/** Measuring the files takes as long as a small write: it is done after so many bytes. */
const UNMEASURED_MAX_BYTES = 256 * 1024;
/** What a write takes of the log beside its entries: up to four pages. */
const WRITE_OVERHEAD_BYTES = 32 * 1024;
/**
 * No write for this long means that none waits. A shorter silence may be a pause of the leader, and what is begun
 * in it would make the writes behind it wait longer.
 */
const IDLE_MS = 100;
/** Pause between two steps of a compaction while idle: a write that comes waits for one step. */
const COMPACTION_PAUSE_MS = 2;
/** A step of a compaction ends after this time, if it has kept up with the writes. */
const COMPACTION_STEP_MS = 4;
/** How often a write that found no room is tried again. */
const FULL_RETRY_MS = 500;

/** What the loop lives in: a thread of its own, or simulated time. */
export interface StorageLoopHost {
  report(report: StorageReport): void;
  /** The next request that came in meanwhile; null: none did. */
  takeWaiting(): StorageRequest | null;
  after(delayMs: number, fn: () => void): Timer;
  /** Milliseconds since some fixed moment, with fractions. */
  nowMs(): number;
  readonly random: Random;
}

/**
 * Owns the database of one node: makes what is asked of it durable, tidies up while nobody waits,
 * and keeps what finds no room. Its calls block for a disk as long as it takes.
 */
export class StorageLoop {
  readonly #host: StorageLoopHost;
  readonly #options: StorageThreadOptions;
  readonly #openWal: OpenWal | undefined;
  /** Null before it was opened, and after the thread refused, failed or closed. */
  #database: LogDatabase | null = null;
  #idleTimer: Timer | null = null;
  /** Writes that found no room, oldest first. */
  #kept: StorageWrite[] = [];
  /** About what was written since the files were measured. */
  #unmeasuredBytes = 0;
  #reportedBytes = 0;
  /** Size of the write-ahead log at which the next checkpoint does not wait. */
  #checkpointBytes: number;
  /** Whether a request came since the idle timer was set. */
  #wasAsked = false;
  #isFull = false;
  #retryTimer: Timer | null = null;

  /** `openWal` opens the write-ahead log of a database by its path. */
  constructor(host: StorageLoopHost, options: StorageThreadOptions, openWal?: OpenWal) {
    this.#host = host;
    this.#options = options;
    this.#openWal = openWal;
    this.#checkpointBytes = drawCheckpointBytes(host.random);
  }

  /** Reports what the database holds, or why it is refused: then no request may come. */
  open(): void {
    const host = this.#host;
    try {
      const listener = {
        onSnapshot: (point: SnapshotPoint) => host.report({ kind: "snapshotFound", point }),
        onEntries: (records: Uint8Array) => host.report({ kind: "entries", records }),
        onAgain: () => host.report({ kind: "entriesAgain" }),
      };
      const { database, contents } = openLogDatabase(this.#options, listener, this.#openWal);
      this.#database = database;
      host.report({ kind: "opened", contents, sizeBytes: database.sizeBytes() });
    } catch (error) {
      host.report({ kind: "refused", error: toErrorRecord(this.#toStorageError(error)) });
      return;
    }
    this.#awaitIdle(IDLE_MS);
  }

  /** A request that was waited for; others may wait behind it. */
  onRequest(first: StorageRequest): void {
    const database = this.#database;
    if (database === null) return;
    this.#wasAsked = true;
    try {
      const { writes, isClosing } = this.#takeWaiting(first, database);
      this.#kept.push(...writes);
      const hasRoom = this.#commitKept(database);
      if (isClosing) this.#close(database);
      else if (hasRoom && !this.#isFull) this.#tidyUp(database, false);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** All requests that wait by now: what came in during one sync shares the next. */
  #takeWaiting(
    first: StorageRequest,
    database: LogDatabase,
  ): { writes: StorageWrite[]; isClosing: boolean } {
    const writes: StorageWrite[] = [];
    let request: StorageRequest | null = first;
    while (request !== null) {
      if (request.kind === "close") return { writes, isClosing: true };
      if (request.kind === "limitSize") database.limitSize(request.sizeMaxBytes);
      else writes.push(request);
      request = this.#host.takeWaiting();
    }
    return { writes, isClosing: false };
  }

  /** Makes what waits durable; false: there is no room for it, and it waits on. */
  #commitKept(database: LogDatabase): boolean {
    const last = this.#kept.at(-1);
    if (last === undefined) return true;
    if (!database.commit(this.#kept)) {
      this.#waitForRoom(database);
      return false;
    }
    for (const write of this.#kept) this.#unmeasuredBytes += bytesOf(write);
    this.#kept = [];
    if (this.#unmeasuredBytes >= UNMEASURED_MAX_BYTES) this.#reportSize(database);
    this.#host.report({ kind: "durable", ticket: last.ticket });
    return true;
  }

  #reportSize(database: LogDatabase): void {
    const sizeBytes = database.sizeBytes();
    if (sizeBytes !== this.#reportedBytes) this.#host.report({ kind: "size", sizeBytes });
    this.#reportedBytes = sizeBytes;
  }

  #waitForRoom({ shortage }: LogDatabase): void {
    if (!this.#isFull) this.#host.report({ kind: "full", shortage });
    this.#isFull = true;
    this.#retryTimer ??= this.#host.after(FULL_RETRY_MS, () => this.#retry());
  }

  #foundRoom(): void {
    if (this.#isFull) this.#host.report({ kind: "roomy" });
    this.#isFull = false;
  }

  #retry(): void {
    this.#retryTimer = null;
    const database = this.#database;
    if (database === null) return;
    try {
      if (this.#commitKept(database)) this.#tidyUp(database, true);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** What nobody waits for, a step at a time: one between two batches, more while idle. */
  #tidyUp(database: LogDatabase, isIdle: boolean): void {
    const endMs = this.#host.nowMs() + COMPACTION_STEP_MS;
    const compacted = database.compact(isIdle, () => this.#host.nowMs() >= endMs);
    const isMeasured = isIdle || compacted || this.#unmeasuredBytes >= UNMEASURED_MAX_BYTES;
    if (isMeasured) this.#unmeasuredBytes = 0;
    const walBytes = isMeasured ? database.walBytes() : 0;
    const isDue = walBytes >= (isIdle ? CHECKPOINT_IDLE_BYTES : this.#checkpointBytes);
    if (isDue && !database.checkpoint()) {
      this.#waitForRoom(database);
      return;
    }
    if (isDue) this.#checkpointBytes = drawCheckpointBytes(this.#host.random);
    this.#foundRoom();
    if (compacted || isIdle) this.#reportSize(database);
    if (!isIdle || compacted) this.#awaitIdle(isIdle ? COMPACTION_PAUSE_MS : IDLE_MS);
  }

  /** One timer serves many requests: it is set again where any came meanwhile. */
  #awaitIdle(delayMs: number): void {
    if (this.#idleTimer !== null) return;
    this.#wasAsked = false;
    this.#idleTimer = this.#host.after(delayMs, () => {
      this.#idleTimer = null;
      // What waits for room has a timer of its own.
      if (this.#isFull) return;
      if (this.#wasAsked) this.#awaitIdle(IDLE_MS);
      else this.#tidyUpIdle();
    });
  }

  #tidyUpIdle(): void {
    try {
      if (this.#database !== null) this.#tidyUp(this.#database, true);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** What found no room is not stored: nobody was told that it was. */
  #close(database: LogDatabase): void {
    this.#database = null;
    this.#idleTimer?.cancel();
    this.#retryTimer?.cancel();
    this.#retryTimer = null;
    database.close();
    this.#host.report({ kind: "closed" });
  }

  /** The database stays open: closing it would write to a disk that has just failed. */
  #fail(error: unknown): void {
    this.#database = null;
    this.#host.report({ kind: "failed", error: toErrorRecord(this.#toStorageError(error)) });
  }

  #toStorageError(error: unknown): StorageError {
    return fromSystemError(this.#options.databasePath, "writing to it", error);
  }
}

function drawCheckpointBytes(random: Random): number {
  return CHECKPOINT_MIN_BYTES + random.below(CHECKPOINT_MAX_BYTES - CHECKPOINT_MIN_BYTES);
}

function bytesOf(write: StorageWrite): number {
  return WRITE_OVERHEAD_BYTES + (write.kind === "persist" ? (write.records?.length ?? 0) : 0);
}
