import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../../ports/clock.ts";

/**
 * The time for decoding and dispatching requests in each of the two phases of an event loop
 * iteration: while sockets are read, and afterwards. It may be exceeded by one request.
 */
export const READ_SLICE_MS = 6;

/** A connection that has stopped in the middle of its input. */
export interface StoppedReader {
  resume(): void;
}

/**
 * Bounds the time that a node spends on arriving requests per event loop iteration, however many
 * connections send them. Connections that still have unread input continue later, round-robin.
 */
export class ReadScheduler {
  readonly #clock: Clock;
  readonly #stopped: FairQueue<StoppedReader>;
  #spentMs = 0;
  #limitMs: number = READ_SLICE_MS;
  /** When the current batch of frames began. Null between batches. */
  #startMs: number | null = null;
  #isInRound = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#stopped = new FairQueue(clock, () => this.#runRound());
  }

  /** Whether there is time for another frame. The first call begins a batch. */
  hasTime(): boolean {
    const nowMs = this.#clock.nowMs();
    this.#startMs ??= nowMs;
    return this.#spentMs + nowMs - this.#startMs < this.#limitMs;
  }

  endBatch(): void {
    if (this.#startMs === null) return;
    this.#spentMs += this.#clock.nowMs() - this.#startMs;
    this.#startMs = null;
    // Schedule a round, which resets the time budget, once half of it is spent. A light load then
    // never reaches the limit.
    if (this.#spentMs >= READ_SLICE_MS / 2) this.#schedule();
  }

  /** Resumes `reader` in a later round. */
  add(reader: StoppedReader): void {
    this.#stopped.add(reader);
    this.#schedule();
  }

  remove(reader: StoppedReader): void {
    this.#stopped.remove(reader);
  }

  /**
   * During a round, the next round is not scheduled until the current one ends. It then runs after
   * the work that this round's requests have started.
   */
  #schedule(): void {
    if (!this.#isInRound) this.#stopped.schedule();
  }

  #runRound(): void {
    // Divide the time among the readers, so that a light client does not wait a whole time slice
    // behind each flooding client.
    const shareMs = READ_SLICE_MS / this.#stopped.size;
    this.#spentMs = 0;
    this.#isInRound = true;
    let remainingReaders = this.#stopped.size;
    for (const reader of this.#stopped.take()) {
      this.#limitMs = this.#spentMs + shareMs;
      reader.resume();
      if (--remainingReaders === 0 || this.#spentMs >= READ_SLICE_MS) break;
    }
    this.#spentMs = 0;
    this.#limitMs = READ_SLICE_MS;
    this.#isInRound = false;
    if (this.#stopped.size > 0) this.#schedule();
  }
}
