import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../../ports/clock.ts";

/**
 * The time budget for decoding and dispatching requests. It applies separately to two phases of an
 * event loop iteration: reading the sockets, and resuming connections that ran out of time. The
 * last request of a phase may overrun the budget.
 */
export const READ_BUDGET_MS = 6;

/** A connection that has paused reading its requests, because the time budget ran out. */
export interface StoppedReader {
  resume(): void;
}

/**
 * Bounds the time that a node spends on arriving requests per event loop iteration, however many
 * connections send them. When the time is used up, a connection stops reading. The stopped
 * connections are later resumed in turn. One such pass over them is called a round.
 */
export class ReadScheduler {
  readonly #clock: Clock;
  readonly #stoppedReaders: FairQueue<StoppedReader>;
  #spentMs = 0;
  #limitMs: number = READ_BUDGET_MS;
  /**
   * When the connection that is now being read began to decode its batch of request frames. Null
   * between batches.
   */
  #batchStartMs: number | null = null;
  #isInRound = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#stoppedReaders = new FairQueue(clock, () => this.#runRound());
  }

  /**
   * Whether there is time for another frame. The first call starts timing a batch of frames, which
   * lasts until `endBatch`.
   */
  hasTime(): boolean {
    const nowMs = this.#clock.nowMs();
    this.#batchStartMs ??= nowMs;
    return this.#spentMs + nowMs - this.#batchStartMs < this.#limitMs;
  }

  endBatch(): void {
    if (this.#batchStartMs === null) return;
    this.#spentMs += this.#clock.nowMs() - this.#batchStartMs;
    this.#batchStartMs = null;
    // Only a round resets the time budget. Schedule a round once half of the budget is spent, so
    // that a light load never reaches the limit.
    if (this.#spentMs >= READ_BUDGET_MS / 2) this.#scheduleRound();
  }

  /** Resumes `reader` in a later round. */
  add(reader: StoppedReader): void {
    this.#stoppedReaders.add(reader);
    this.#scheduleRound();
  }

  remove(reader: StoppedReader): void {
    this.#stoppedReaders.remove(reader);
  }

  /**
   * Schedules a round. Does nothing during a round, because `#runRound` schedules the next round as
   * its last step. That order lets the requests just read be processed before more are read.
   */
  #scheduleRound(): void {
    if (!this.#isInRound) this.#stoppedReaders.schedule();
  }

  #runRound(): void {
    // Divide the time among the readers. Otherwise each client that floods the node could use a
    // whole round, while a client with few requests waits.
    const shareMs = READ_BUDGET_MS / this.#stoppedReaders.size;
    this.#spentMs = 0;
    this.#isInRound = true;
    let remainingReaders = this.#stoppedReaders.size;
    for (const reader of this.#stoppedReaders.take()) {
      this.#limitMs = this.#spentMs + shareMs;
      reader.resume();
      if (--remainingReaders === 0 || this.#spentMs >= READ_BUDGET_MS) break;
    }
    this.#spentMs = 0;
    this.#limitMs = READ_BUDGET_MS;
    this.#isInRound = false;
    if (this.#stoppedReaders.size > 0) this.#scheduleRound();
  }
}
