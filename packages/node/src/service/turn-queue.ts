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
  readonly #clock: Pick<Clock, "soon">;
  /** The owner that ran longest ago is first. */
  readonly #queues = new Map<object, Set<() => void>>();
  #work = 0;
  #isScheduled = false;

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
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
    if (!this.hasRoom()) this.#schedule();
  }

  /** Calls `job` in a later iteration, after the earlier jobs of `owner`. */
  add(owner: object, job: () => void): void {
    this.#queues.set(owner, (this.#queues.get(owner) ?? new Set<() => void>()).add(job));
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => this.#runTurn());
  }

  #runTurn(): void {
    this.#isScheduled = false;
    this.#work = 0;
    let left = JOBS_PER_TURN_MAX;
    // An owner that is set again moves to the end, where this loop reaches it again.
    for (const [owner, jobs] of this.#queues) {
      if (left-- === 0 || !this.hasRoom()) break;
      const [job] = jobs;
      this.#queues.delete(owner);
      if (job === undefined) continue;
      jobs.delete(job);
      if (jobs.size > 0) this.#queues.set(owner, jobs);
      job();
    }
    if (this.#queues.size > 0) this.#schedule();
  }
}
