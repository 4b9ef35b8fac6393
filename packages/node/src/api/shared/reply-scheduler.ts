import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../../ports/clock.ts";

/** One connection's replies that are waiting to be scheduled. */
export interface ReplySource {
  /**
   * Sends the next reply, unless the connection is not writable. A source that has more replies
   * adds itself to the scheduler again.
   *
   * @returns the size of the reply in bytes.
   */
  sendNext(): number;
}

/**
 * The budget for reply bytes. It applies twice in each event loop iteration: to the replies that
 * are sent immediately while the sockets are read, and then to the queued replies. One pass of
 * sending queued replies is called a round. In both cases, the last reply may exceed the budget.
 */
export const BUDGET_BYTES: number = 512 * 1024;

/**
 * Bounds the reply bytes that a node sends per event loop iteration, whatever the load, and so
 * bounds the delay for heartbeats, votes and writes. Connections are served round-robin, one reply
 * each.
 */
export class ReplyScheduler {
  readonly #sources: FairQueue<ReplySource>;
  /** Bytes of the replies that were sent without queueing since the last round. */
  #immediateBytes = 0;

  constructor(clock: Clock) {
    this.#sources = new FairQueue(clock, () => this.#runRound());
  }

  /** Whether a reply may be sent immediately. */
  get hasBudget(): boolean {
    return this.#immediateBytes < BUDGET_BYTES;
  }

  /** Charges a reply that was sent immediately to the budget. */
  charge(bytes: number): void {
    this.#immediateBytes += bytes;
    if (!this.hasBudget) this.#sources.schedule();
  }

  /** Schedules a source that has a reply to send. */
  add(source: ReplySource): void {
    this.#sources.add(source);
    this.#sources.schedule();
  }

  remove(source: ReplySource): void {
    this.#sources.remove(source);
  }

  /** Schedules a round. It also serves the sources that are added before it begins. */
  scheduleRound(): void {
    this.#sources.schedule();
  }

  #runRound(): void {
    this.#immediateBytes = 0;
    let bytes = 0;
    // A source that adds itself again is visited again, after the others.
    for (const source of this.#sources.take()) {
      bytes += source.sendNext();
      if (bytes >= BUDGET_BYTES) break;
    }
    if (this.#sources.size > 0) this.#sources.schedule();
  }
}
