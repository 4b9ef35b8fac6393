import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../ports/clock.ts";
import { WORK_BUDGET_PER_TURN } from "../ports/work.ts";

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
   * Whether more work may be done in this turn. With `hasWaited`, the limit is doubled to prevent
   * starvation. A job that leaves this queue may still have to wait for its connection to become
   * writable. By then other jobs may have spent the normal budget, and it would be queued again and
   * again.
   */
  hasBudget(hasWaited = false): boolean {
    return this.#work < (hasWaited ? 2 * WORK_BUDGET_PER_TURN : WORK_BUDGET_PER_TURN);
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
