import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../ports/clock.ts";
import { TURN_WORK } from "../ports/work.ts";

/** A job may only start work that is charged later, so one iteration runs at most this many. */
const JOBS_PER_TURN_MAX = 512;

/**
 * Spreads work over event loop iterations. Callers charge what they do. Once a turn's work is spent,
 * they queue their jobs, and the owners of queued jobs take turns. It schedules nothing before then,
 * so light work pays only for an addition.
 */
export class TurnQueue {
  readonly #jobs: FairQueue<() => void>;
  #work = 0;

  constructor(clock: Pick<Clock, "soon">) {
    this.#jobs = new FairQueue(clock, () => this.#runTurn());
  }

  /**
   * Whether more work may be done now. A job that has waited gets a second turn's worth, because it
   * may pass through a connection's queue, and would otherwise always find the work spent.
   */
  hasRoom(hasWaited = false): boolean {
    return this.#work < (hasWaited ? 2 * TURN_WORK : TURN_WORK);
  }

  charge(work: number): void {
    this.#work += work;
    if (!this.hasRoom()) this.#jobs.schedule();
  }

  /** Calls `job` in a later iteration, after the earlier jobs of `owner`. */
  add(owner: object, job: () => void): void {
    this.#jobs.add(job, owner);
    this.#jobs.schedule();
  }

  #runTurn(): void {
    this.#work = 0;
    let left = JOBS_PER_TURN_MAX;
    for (const job of this.#jobs.take()) {
      job();
      if (--left === 0 || !this.hasRoom()) break;
    }
    if (this.#jobs.size > 0) this.#jobs.schedule();
  }
}
