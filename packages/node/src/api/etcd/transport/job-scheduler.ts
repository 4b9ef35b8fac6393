import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../../../ports/clock.ts";

/**
 * The maximum number of job steps in each phase of an event loop iteration. The time limit alone is
 * not enough: the promise callbacks that a step schedules run later, so their time is not measured.
 */
const STEPS_MAX = 512;

/**
 * Work on a request, done in small steps. If a step has to wait, the scheduler calls `resume` when
 * it is the job's turn.
 */
export interface Job {
  resume(): void;
}

/** One connection's jobs, in order. */
export type JobQueue = Set<Job>;

/**
 * Bounds the time that each event loop iteration spends on requests. An iteration has two phases,
 * and each may take `phaseMs`. In the first, jobs run directly as sockets are read. In the second,
 * the jobs that had to wait are resumed, round-robin by connection. A step is never interrupted, so
 * the last one may overrun the limit.
 */
export class JobScheduler {
  /** Counts the iterations in which there was work. */
  iteration = 0;
  /** The number of HTTP frames that Node.js has parsed in this iteration. See {@link noteFrames}. */
  frames = 0;
  readonly #clock: Clock;
  readonly #phaseMs: number;
  readonly #backlogs: FairQueue<JobQueue>;
  #currentQueue: JobQueue | null = null;
  #endMs: number | null = null;
  #steps = 0;
  /**
   * True at the start of a queue's turn. Its first step then runs even if time is up, so that it
   * always makes progress.
   */
  #isStepGuaranteed = false;

  constructor(clock: Clock, phaseMs: number) {
    this.#clock = clock;
    this.#phaseMs = phaseMs;
    this.#backlogs = new FairQueue(clock, () => this.#runRound());
  }

  /** Whether `job` may take one step now. If not, it is resumed in its turn. */
  mayRunNow(job: Job, queue: JobQueue): boolean {
    const isNext = this.#currentQueue === null ? queue.size === 0 : this.#currentQueue === queue;
    this.#backlogs.schedule();
    if (isNext && (this.#isStepGuaranteed || this.#hasTime())) {
      this.#isStepGuaranteed = false;
      this.#steps += 1;
      return true;
    }
    queue.add(job);
    if (queue !== this.#currentQueue) this.#backlogs.add(queue);
    return false;
  }

  noteFrames(count: number): void {
    this.frames += count;
    this.#backlogs.schedule();
  }

  #hasTime(): boolean {
    const nowMs = this.#clock.nowMs();
    this.#endMs ??= nowMs + this.#phaseMs;
    return nowMs < this.#endMs && this.#steps < STEPS_MAX;
  }

  #runRound(): void {
    const roundEndMs = this.#clock.nowMs() + this.#phaseMs;
    this.iteration += 1;
    this.frames = 0;
    this.#steps = 0;
    for (const queue of this.#backlogs.take()) {
      this.#serve(queue, Math.min(roundEndMs, this.#clock.nowMs() + this.#phaseMs / 2));
      if (queue.size > 0) this.#backlogs.add(queue);
      if (this.#steps >= STEPS_MAX || this.#clock.nowMs() >= roundEndMs) break;
    }
    this.#endMs = null;
    this.#steps = 0;
    if (this.#backlogs.size > 0) this.#backlogs.schedule();
  }

  #serve(queue: JobQueue, endMs: number): void {
    this.#currentQueue = queue;
    this.#endMs = endMs;
    this.#isStepGuaranteed = true;
    for (const job of queue) {
      queue.delete(job);
      job.resume();
      if (!this.#hasTime()) break;
    }
    this.#currentQueue = null;
    this.#isStepGuaranteed = false;
  }
}
