import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../ports/clock.ts";
import { TURN_WORK } from "../ports/work.ts";

/**
 * The maximum number of jobs per event loop iteration. The work budget alone is not enough, because
 * a job may start work that is charged only later.
 */
const JOBS_PER_TURN_MAX = 512;

/**
 * Spreads work over event loop iterations (turns). Callers report their work with `charge`. Once a
 * turn's budget is spent, they queue their jobs, which run round-robin by owner. Until then nothing
 * is scheduled, so under light load the only overhead is updating a counter.
 */
export class TurnQueue {
  readonly #jobs: FairQueue<() => void>;
  #work = 0;

  constructor(clock: Pick<Clock, "soon">) {
    this.#jobs = new FairQueue(clock, () => this.#runTurn());
  }

  /**
   * Whether more work may be done in this turn. A job that has already waited gets twice the
   * budget: after leaving this queue it may wait in its connection's queue too, and would otherwise
   * always find that other jobs have spent the budget.
   */
  hasBudget(hasWaited = false): boolean {
    return this.#work < (hasWaited ? 2 * TURN_WORK : TURN_WORK);
  }

  charge(work: number): void {
    this.#work += work;
    if (!this.hasBudget()) this.#jobs.schedule();
  }

  /** Calls `job` in a later iteration, after the earlier jobs of `owner`. */
  add(owner: object, job: () => void): void {
    this.#jobs.add(job, owner);
    this.#jobs.schedule();
  }

  #runTurn(): void {
    this.#work = 0;
    let jobsLeft = JOBS_PER_TURN_MAX;
    for (const job of this.#jobs.take()) {
      job();
      if (--jobsLeft === 0 || !this.hasBudget()) break;
    }
    if (this.#jobs.size > 0) this.#jobs.schedule();
  }
}
