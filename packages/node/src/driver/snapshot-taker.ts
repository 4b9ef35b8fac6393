import type { EntryId, LogEntry, LogIndex } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotName, SnapshotStore, SnapshotWriter } from "../ports/snapshot-store.ts";
import type { StateMachine, StateSnapshot } from "../ports/state-machine.ts";
import { ApplyRhythm } from "./apply-rhythm.ts";
import type { SnapshotWork } from "./driver-outcomes.ts";
import { SnapshotCheck } from "./snapshot-check.ts";
import type { SnapshotRoom } from "./snapshot-room.ts";

/** Default for the bytes of applied entries that trigger a snapshot. */
export const SNAPSHOT_LOG_DEFAULT_BYTES: number = 32 * 1024 * 1024;

/** During a snapshot, the log may exceed its allowance by this much, for clients that write little. */
export const LOG_RESERVE_BYTES: number = 8 * 1024 * 1024;

/** The part of that allowance that is released when the snapshot begins. */
const RELEASED_AT_START = 1 / 4;

/** How far the log has grown during the snapshot in progress, and how far it may have by now. */
export interface LogGrowth {
  readonly snapshotIndex: LogIndex;
  readonly appliedBytes: number;
  readonly releasedBytes: number;
}

/** Bytes read from the state machine per event loop iteration. */
const CHUNK_BYTES = 128 * 1024;

/**
 * Under load, chunks grow so that a snapshot is written this many times as fast as the log grows.
 * Neither the log nor old values can be freed until it is finished.
 */
const PACE = 16;
const PACED_MAX_BYTES = 512 * 1024;

/** Past this size, a snapshot pauses while the cluster is stalled. Smaller ones finish quickly. */
const PAUSE_FROM_BYTES = 8 * 1024 * 1024;

/** Approximate size of an entry without its data. */
const ENTRY_OVERHEAD_BYTES = 32;

/**
 * A log that is this many times over its limit, and larger than the snapshot that is being sent, is
 * compacted even if a follower still needs it.
 */
const OVERDUE = 4;

/**
 * For a large state, the log must reach this fraction of its size to trigger a snapshot. That
 * bounds write amplification at four to five (Diss. §5.1.3). It is no higher because the log is
 * held in memory, and at startup a log entry takes longer to load than a key of a snapshot.
 */
const STATE_SHARE = 1 / 4;

/**
 * Large values that the state still shares with the log do not count towards a snapshot, which
 * would write them again and free neither memory nor disk. But a log loads more slowly at startup,
 * so this applies only up to this multiple of the limit. For a large state that is four times its
 * snapshot, the factor of Diss. §5.1.3.
 */
const BORROWED_MAX = 16;

/**
 * Growth of the state through large values does not count either, because a snapshot would free no
 * disk space. The log holds a copy of them in memory, though, so the multiple is lower: for a large
 * state, the log stays smaller than its snapshot. This applies only with the default limit, because
 * a custom limit is taken as a memory budget.
 */
const GROWN_MAX = 4;

/**
 * Bytes of applied entries that trigger a snapshot: `logBytes`, or a fraction of the latest
 * snapshot's `snapshotBytes` if that is more.
 */
export function dueBytes(logBytes: number, snapshotBytes: number): number {
  return Math.max(logBytes, snapshotBytes * STATE_SHARE);
}

/**
 * All members apply the same bytes, so they would write their snapshots at the same time and slow
 * down every majority (Diss. §5.1.3). After a snapshot of this size, random jitter lowers the next
 * threshold by up to a fifth.
 */
const SPREAD_FROM_BYTES = 64 * 1024 * 1024;
const SPREAD_PERCENT = 20;

export interface SnapshotTakerOptions {
  readonly store: SnapshotStore;
  /** Absent: every snapshot is assumed to fit. */
  readonly room?: SnapshotRoom | undefined;
  readonly stateMachine: Omit<StateMachine<unknown>, "apply" | "restore">;
  readonly clock: Clock;
  readonly random: Random;
  /** Bytes of applied entries that trigger a snapshot, unless the state is large. */
  readonly logBytes: number;
  /** Size of the latest snapshot; 0 if there is none. */
  readonly snapshotBytes: () => number;
  /**
   * Size of the largest snapshot that is being sent, or whose follower is still catching up on the
   * log after it; null if there is none. Such a follower never catches up if the log is compacted
   * faster than the snapshot is sent, so the log may grow to that size. It does so only if writes
   * outpace the transfer, or if the follower has to wait for other transfers.
   */
  readonly awaitedBytes: () => number | null;
  /** The file is durable and has passed its check. Returns whether the snapshot is still needed. */
  readonly onTaken: (name: SnapshotName, work: SnapshotWork) => boolean;
  /** The file failed its check and is deleted. The next attempt follows after as much log again. */
  readonly onRejected?: (name: SnapshotName, reason: string) => void;
}

interface Taking {
  /** Null once it has been read completely. */
  snapshot: StateSnapshot | null;
  readonly writer: SnapshotWriter;
  readonly startedMs: number;
  readonly expectedBytes: number;
  bytes: number;
  readonly rhythm: ApplyRhythm;
  /** The timer that ends the current pause, or null. */
  pause: Timer | null;
  /** A writer operation is in flight. */
  isCalling: boolean;
  isOver: boolean;
}

/**
 * Writes a snapshot of the state machine once enough of the log has been applied since the last one
 * (Raft §7). It writes one chunk per event loop iteration, each after the disk has accepted the
 * previous one, so neither latency nor memory use depends on the size of the state.
 */
export class SnapshotTaker {
  readonly #options: SnapshotTakerOptions;
  #appliedBytes = 0;
  /**
   * Applied bytes when a due snapshot began to wait for the state to free memory; null if none
   * waits.
   */
  #waitedFromBytes: number | null = null;
  #spread = 1;
  #lastApplied: EntryId | null = null;
  #taking: Taking | null = null;

  constructor(options: SnapshotTakerOptions) {
    this.#options = options;
  }

  /** Index of the snapshot in progress, or null. */
  get takingIndex(): LogIndex | null {
    return this.#taking?.writer.name.lastIncludedIndex ?? null;
  }

  /** Null unless a snapshot is in progress. */
  get logGrowth(): LogGrowth | null {
    if (this.#taking === null) return null;
    const { writer, bytes, expectedBytes } = this.#taking;
    // The default, because a small `logBytes` must not slow writes.
    const allowedBytes = dueBytes(SNAPSHOT_LOG_DEFAULT_BYTES, this.#options.snapshotBytes());
    const progress = bytes < expectedBytes ? bytes / expectedBytes : 1;
    return {
      snapshotIndex: writer.name.lastIncludedIndex,
      appliedBytes: this.#appliedBytes,
      releasedBytes: allowedBytes * (RELEASED_AT_START + (1 - RELEASED_AT_START) * progress),
    };
  }

  applied(entry: LogEntry): void {
    this.#appliedBytes += entry.data.length + ENTRY_OVERHEAD_BYTES;
    this.#lastApplied = entry;
  }

  /** Call after each event loop iteration that applied entries. */
  appliedAll(): void {
    const taking = this.#taking;
    if (taking === null) return;
    taking.rhythm.applied(this.#options.clock.nowMs());
    if (taking.pause !== null) this.#schedule(taking);
  }

  /** False if {@link startIfDue} does nothing until more entries are applied. */
  get mayBeDue(): boolean {
    return this.#taking !== null || this.#appliedBytes >= this.#limitBytes;
  }

  get #limitBytes(): number {
    return this.#spread * dueBytes(this.#options.logBytes, this.#options.snapshotBytes());
  }

  /** Starts a snapshot of the current state, if one is due. */
  startIfDue(): void {
    const limitBytes = this.#limitBytes;
    if (this.#appliedBytes < limitBytes || this.#taking !== null || this.#lastApplied === null) {
      return;
    }
    const awaitedBytes = this.#options.awaitedBytes();
    const allowedBytes =
      awaitedBytes === null ? limitBytes : Math.max(OVERDUE * limitBytes, awaitedBytes);
    if (this.#appliedBytes - this.#uncountedBytes(limitBytes) < allowedBytes) return;
    if (!this.#waitsForFreeing()) this.#start(this.#lastApplied);
  }

  /** Starts a snapshot that is not due, if it fits. Returns false if there is nothing new to save. */
  startEarly(): boolean {
    if (this.#taking !== null) return true;
    if (this.#appliedBytes === 0 || this.#lastApplied === null) return false;
    this.#start(this.#lastApplied);
    return true;
  }

  /** Starts a snapshot if it fits, even if nothing was applied since the one that ends at `stored`. */
  startAgain(stored: EntryId): void {
    if (this.#taking === null) this.#start(this.#lastApplied ?? stored);
  }

  /** The state is about to be replaced, so the snapshot in progress is obsolete. */
  restart(): void {
    this.stop();
    this.#appliedBytes = 0;
    this.#waitedFromBytes = null;
    this.#lastApplied = null;
  }

  /** Abandons the snapshot in progress. */
  stop(): void {
    const taking = this.#taking;
    if (taking === null) return;
    this.#taking = null;
    taking.isOver = true;
    taking.pause?.cancel();
    release(taking);
    if (!taking.isCalling) taking.writer.abort();
  }

  /**
   * Under heavy load, the next snapshot is due as soon as one ends, and the state could never free
   * what that one retained. So the snapshot waits, until the log has doubled at most.
   */
  #waitsForFreeing(): boolean {
    if (this.#options.stateMachine.isFreeing !== true) return false;
    this.#waitedFromBytes ??= this.#appliedBytes;
    return this.#appliedBytes < 2 * this.#waitedFromBytes;
  }

  /** Applied bytes that do not count towards a snapshot, because it would only write them again. */
  #uncountedBytes(limitBytes: number): number {
    const { stateMachine, logBytes } = this.#options;
    const { borrowedBytes = 0, grownBytes = 0 } = stateMachine;
    const borrowed = Math.min(borrowedBytes, (BORROWED_MAX - 1) * limitBytes);
    if (logBytes !== SNAPSHOT_LOG_DEFAULT_BYTES) return borrowed;
    // The maximum, not the sum, because a value may count as both.
    return Math.max(borrowed, Math.min(grownBytes, (GROWN_MAX - 1) * limitBytes));
  }

  #start({ index, term }: EntryId): void {
    const { store, stateMachine, clock, room } = this.#options;
    if (room?.tryTake() === false) return;
    const coveredBytes = this.#appliedBytes;
    const onDiscarded = (isOutOfSpace: boolean): void => {
      if (taking.isOver) return;
      this.stop();
      this.#appliedBytes += coveredBytes;
      if (isOutOfSpace) room?.ranOut();
    };
    this.#appliedBytes = 0;
    this.#waitedFromBytes = null;
    const taking: Taking = {
      snapshot: stateMachine.snapshot(),
      writer: store.create(index, term, onDiscarded),
      startedMs: clock.nowMs(),
      expectedBytes: room?.expectedBytes ?? this.#options.snapshotBytes(),
      bytes: 0,
      rhythm: new ApplyRhythm(clock.nowMs()),
      pause: null,
      isCalling: false,
      isOver: false,
    };
    this.#taking = taking;
    this.#schedule(taking);
  }

  #schedule(taking: Taking): void {
    const { clock } = this.#options;
    taking.pause?.cancel();
    taking.pause = null;
    clock.soon(() => {
      if (taking.isOver) return;
      // Near the log's allowance, the writes may be waiting for this very snapshot.
      const isAwaited = 2 * this.#appliedBytes > (this.logGrowth?.releasedBytes ?? 0);
      const mayPause = taking.bytes >= PAUSE_FROM_BYTES && !isAwaited;
      const pauseMs = mayPause ? taking.rhythm.heldUpMs(clock.nowMs()) : 0;
      if (pauseMs === 0) this.#writeChunk(taking);
      else taking.pause = clock.after(pauseMs, () => this.#schedule(taking));
    });
  }

  #writeChunk(taking: Taking): void {
    const { snapshot, writer } = taking;
    const filling = snapshot?.fill?.(this.#options.clock) ?? null;
    if (filling !== null) {
      void filling.then(() => this.#schedule(taking));
      return;
    }
    const behindBytes = Math.min(PACE * this.#appliedBytes - taking.bytes, PACED_MAX_BYTES);
    const chunk = snapshot?.read(Math.max(CHUNK_BYTES, behindBytes)) ?? null;
    if (chunk === null) {
      release(taking);
      const check = new SnapshotCheck(this.#options.stateMachine);
      this.#call(
        taking,
        (done) => writer.finish(done, check),
        () => this.#finished(taking, check.failure),
      );
    } else {
      taking.bytes += chunk.length;
      this.#call(
        taking,
        (done) => writer.write(chunk, done),
        () => this.#schedule(taking),
      );
    }
  }

  #call(taking: Taking, call: (done: () => void) => void, next: () => void): void {
    taking.isCalling = true;
    call(() => {
      taking.isCalling = false;
      if (taking.isOver) taking.writer.abort();
      else next();
    });
  }

  #finished(taking: Taking, failure: string | null): void {
    const { clock, random, onTaken, onRejected } = this.#options;
    const { writer, bytes, startedMs } = taking;
    this.#taking = null;
    taking.isOver = true;
    if (failure !== null) {
      writer.abort();
      onRejected?.(writer.name, failure);
      return;
    }
    const percent = bytes < SPREAD_FROM_BYTES ? 0 : random.below(SPREAD_PERCENT + 1);
    this.#spread = 1 - percent / 100;
    const isNeeded = onTaken(writer.name, { bytes, durationMs: clock.nowMs() - startedMs });
    if (!isNeeded) writer.abort();
  }
}

function release(taking: Taking): void {
  taking.snapshot?.release();
  taking.snapshot = null;
}
