import type { EntryId, LogEntry, LogIndex } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotName, SnapshotStore, SnapshotWriter } from "../ports/snapshot-store.ts";
import type { StateMachine, StateSnapshot } from "../ports/state-machine.ts";
import { ApplyRhythm } from "./apply-rhythm.ts";
import type { SnapshotWork } from "./driver-outcomes.ts";

/** Bytes of applied entries after which a snapshot is due, where nobody has asked for another limit. */
export const SNAPSHOT_LOG_DEFAULT_BYTES: number = 32 * 1024 * 1024;

/** Read from the state machine in one turn of the loop. */
const PIECE_BYTES = 128 * 1024;

/**
 * Under load pieces are larger, so that a snapshot is written this many times as fast as the log grows:
 * until it ends, neither the log nor old values leave the memory.
 */
const PACE = 16;
const PACED_MAX_BYTES = 512 * 1024;

/** From this size on a snapshot pauses while the cluster is held up. A smaller one is soon over. */
const PAUSE_FROM_BYTES = 8 * 1024 * 1024;

/** What an entry takes beside its data, about. */
const ENTRY_OVERHEAD_BYTES = 32;

/**
 * A log that is this many times over its limit, and longer than the snapshot that is being sent, is
 * compacted whatever else is going on.
 */
const OVERDUE = 4;

/**
 * Of a large state only a log of this share of it makes a snapshot due: four or five times what was
 * applied is written again, however large the state is (Diss. §5.1.3). Not more: the log is held in
 * memory, and an entry of it takes longer to read at a start than a key of a snapshot.
 */
const STATE_SHARE = 1 / 4;

/**
 * Large values that the state still shares with the log make no snapshot due: it would write them again, and
 * free neither memory nor disk. But a start reads a log more slowly, so that holds only up to this many times
 * the limit. Of a large state that is four times its snapshot, the factor of Diss. §5.1.3.
 */
const BORROWED_MAX = 16;

/**
 * Nor does what long values have added to the state: a snapshot would free no disk. The log has a copy of them in
 * memory, though, so it stays shorter: of a large state, no longer than its snapshot. And only with the default
 * limit: who sets another has counted that memory.
 */
const GROWN_MAX = 4;

/**
 * Bytes of applied entries after which a snapshot is due: `logBytes`, or the share of a newest
 * snapshot of `snapshotBytes` where that is more.
 */
export function dueBytes(logBytes: number, snapshotBytes: number): number {
  return Math.max(logBytes, snapshotBytes * STATE_SHARE);
}

/**
 * Members apply the same bytes, so all would write their snapshots at the same time, and every majority
 * would be slow (Diss. §5.1.3). After a snapshot of this size the next is due up to a fifth sooner, by chance.
 */
const SPREAD_FROM_BYTES = 64 * 1024 * 1024;
const SPREAD_PERCENT = 20;

export interface SnapshotTakerOptions {
  readonly store: SnapshotStore;
  readonly stateMachine: Omit<StateMachine<unknown>, "apply" | "restore">;
  readonly clock: Clock;
  readonly random: Random;
  /** Bytes of applied entries after which a snapshot is due, of a state that is not large. */
  readonly logBytes: number;
  /** Size of the newest snapshot; 0: there is none. */
  readonly snapshotBytes: () => number;
  /**
   * Size of the largest snapshot that is being sent, or whose follower has not the log behind it
   * yet; null: there is none. Such a follower never gets level when the log is cut sooner than the
   * snapshot is sent; so the log may grow as long as what is sent, which is reached only where more
   * is written than sent, or others have to wait for their turn.
   */
  readonly awaitedBytes: () => number | null;
  /** The file is durable. Says whether it is of use. */
  readonly onTaken: (name: SnapshotName, work: SnapshotWork) => boolean;
}

interface Taking {
  /** Null: it was read to its end. */
  snapshot: StateSnapshot | null;
  readonly writer: SnapshotWriter;
  readonly startedMs: number;
  bytes: number;
  readonly rhythm: ApplyRhythm;
  /** Ends a pause; null: there is none. */
  pause: Timer | null;
  /** A call of the writer has not ended. */
  isCalling: boolean;
  isOver: boolean;
}

/**
 * Writes the state machine's state to a file when enough of the log has been applied since the last
 * one (Raft §7). A piece a turn, and the next once the disk took the one before: neither the loop
 * nor the memory feels the size of the state.
 */
export class SnapshotTaker {
  readonly #options: SnapshotTakerOptions;
  #appliedBytes = 0;
  /** What was applied when a snapshot that was due began to wait for the state; null: none waits. */
  #waitedFromBytes: number | null = null;
  #spread = 1;
  #lastApplied: EntryId | null = null;
  #taking: Taking | null = null;

  constructor(options: SnapshotTakerOptions) {
    this.#options = options;
  }

  /** Index of the snapshot under way, or null. */
  get takingIndex(): LogIndex | null {
    return this.#taking?.writer.name.lastIncludedIndex ?? null;
  }

  /** `entry` was applied. */
  applied(entry: LogEntry): void {
    this.#appliedBytes += entry.data.length + ENTRY_OVERHEAD_BYTES;
    this.#lastApplied = entry;
  }

  /** A turn of the loop has applied entries. */
  appliedAll(): void {
    const taking = this.#taking;
    if (taking === null) return;
    taking.rhythm.applied(this.#options.clock.nowMs());
    if (taking.pause !== null) this.#schedule(taking);
  }

  /** Begins a snapshot of the state as it is now, if one is due. */
  startIfDue(): void {
    const limitBytes =
      this.#spread * dueBytes(this.#options.logBytes, this.#options.snapshotBytes());
    if (this.#appliedBytes < limitBytes || this.#taking !== null || this.#lastApplied === null) {
      return;
    }
    const awaitedBytes = this.#options.awaitedBytes();
    const allowedBytes =
      awaitedBytes === null ? limitBytes : Math.max(OVERDUE * limitBytes, awaitedBytes);
    if (this.#appliedBytes - this.#uncountedBytes(limitBytes) < allowedBytes) return;
    if (!this.#waitsForFreeing()) this.#start(this.#lastApplied);
  }

  /** Another state is about to take the place of this one: what is being written is of no use. */
  restart(): void {
    this.stop();
    this.#appliedBytes = 0;
    this.#waitedFromBytes = null;
    this.#lastApplied = null;
  }

  /** Gives up what is being written. */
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
   * Under a heavy load the next snapshot is due when one ends, and the state would never give back what that
   * one has held. It has until the log is twice as long.
   */
  #waitsForFreeing(): boolean {
    if (this.#options.stateMachine.isFreeing !== true) return false;
    this.#waitedFromBytes ??= this.#appliedBytes;
    return this.#appliedBytes < 2 * this.#waitedFromBytes;
  }

  /** Applied bytes that make no snapshot due, because it would only write them again. */
  #uncountedBytes(limitBytes: number): number {
    const { stateMachine, logBytes } = this.#options;
    const { borrowedBytes = 0, grownBytes = 0 } = stateMachine;
    const borrowed = Math.min(borrowedBytes, (BORROWED_MAX - 1) * limitBytes);
    if (logBytes !== SNAPSHOT_LOG_DEFAULT_BYTES) return borrowed;
    // Not their sum: a value may be both.
    return Math.max(borrowed, Math.min(grownBytes, (GROWN_MAX - 1) * limitBytes));
  }

  #start({ index, term }: EntryId): void {
    const { store, stateMachine, clock } = this.#options;
    this.#appliedBytes = 0;
    this.#waitedFromBytes = null;
    const taking: Taking = {
      snapshot: stateMachine.snapshot(),
      writer: store.create(index, term),
      startedMs: clock.nowMs(),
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
      const pauseMs = taking.bytes < PAUSE_FROM_BYTES ? 0 : taking.rhythm.heldUpMs(clock.nowMs());
      if (pauseMs === 0) this.#writePiece(taking);
      else taking.pause = clock.after(pauseMs, () => this.#schedule(taking));
    });
  }

  #writePiece(taking: Taking): void {
    const { snapshot, writer } = taking;
    const behindBytes = Math.min(PACE * this.#appliedBytes - taking.bytes, PACED_MAX_BYTES);
    const piece = snapshot?.read(Math.max(PIECE_BYTES, behindBytes)) ?? null;
    if (piece === null) {
      release(taking);
      this.#call(
        taking,
        (done) => writer.finish(done),
        () => this.#finished(taking),
      );
    } else {
      taking.bytes += piece.length;
      this.#call(
        taking,
        (done) => writer.write(piece, done),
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

  #finished(taking: Taking): void {
    const { clock, random, onTaken } = this.#options;
    const { writer, bytes, startedMs } = taking;
    this.#taking = null;
    taking.isOver = true;
    const percent = bytes < SPREAD_FROM_BYTES ? 0 : random.below(SPREAD_PERCENT + 1);
    this.#spread = 1 - percent / 100;
    const isOfUse = onTaken(writer.name, { bytes, durationMs: clock.nowMs() - startedMs });
    if (!isOfUse) writer.abort();
  }
}

function release(taking: Taking): void {
  taking.snapshot?.release();
  taking.snapshot = null;
}
