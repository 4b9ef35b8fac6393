import { FairQueue } from "@quorate/wire/net";
import type { Clock } from "../../../ports/clock.ts";

/**
 * The most job steps that may run in one phase. {@link JobScheduler} runs jobs in two time-limited
 * phases per event loop iteration. The time limit alone is not enough: the promise callbacks that a
 * step schedules run later, so their time is not measured.
 */
const STEPS_PER_PHASE_MAX = 512;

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
  /**
   * The number of HTTP frames that Node.js has parsed in this iteration, on all connections. It is
   * used to detect a flood of frames. {@link noteFrames} adds to it.
   */
  framesThisIteration = 0;
  readonly #clock: Clock;
  readonly #phaseMs: number;
  readonly #waitingQueues: FairQueue<JobQueue>;
  #currentQueue: JobQueue | null = null;
  #deadlineMs: number | null = null;
  #stepsThisPhase = 0;
  /**
   * True at the start of a queue's turn. Its first step then runs even if time is up, so that it
   * always makes progress.
   */
  #isStepGuaranteed = false;

  constructor(clock: Clock, phaseMs: number) {
    this.#clock = clock;
    this.#phaseMs = phaseMs;
    this.#waitingQueues = new FairQueue(clock, () => this.#resumeWaitingJobs());
  }

  /** Whether `job` may take one step now. If not, it is resumed in its turn. */
  mayRunNow(job: Job, queue: JobQueue): boolean {
    const isNext = this.#currentQueue === null ? queue.size === 0 : this.#currentQueue === queue;
    this.#waitingQueues.schedule();
    if (isNext && (this.#isStepGuaranteed || this.#hasTimeAndStepsLeft())) {
      this.#isStepGuaranteed = false;
      this.#stepsThisPhase += 1;
      return true;
    }
    queue.add(job);
    if (queue !== this.#currentQueue) this.#waitingQueues.add(queue);
    return false;
  }

  noteFrames(count: number): void {
    this.framesThisIteration += count;
    this.#waitingQueues.schedule();
  }

  #hasTimeAndStepsLeft(): boolean {
    const nowMs = this.#clock.nowMs();
    this.#deadlineMs ??= nowMs + this.#phaseMs;
    return nowMs < this.#deadlineMs && this.#stepsThisPhase < STEPS_PER_PHASE_MAX;
  }

  #resumeWaitingJobs(): void {
    const phaseEndMs = this.#clock.nowMs() + this.#phaseMs;
    this.iteration += 1;
    this.framesThisIteration = 0;
    this.#stepsThisPhase = 0;
    for (const queue of this.#waitingQueues.take()) {
      this.#runQueue(queue, Math.min(phaseEndMs, this.#clock.nowMs() + this.#phaseMs / 2));
      if (queue.size > 0) this.#waitingQueues.add(queue);
      if (this.#stepsThisPhase >= STEPS_PER_PHASE_MAX || this.#clock.nowMs() >= phaseEndMs) break;
    }
    this.#deadlineMs = null;
    this.#stepsThisPhase = 0;
    if (this.#waitingQueues.size > 0) this.#waitingQueues.schedule();
  }

  #runQueue(queue: JobQueue, endMs: number): void {
    this.#currentQueue = queue;
    this.#deadlineMs = endMs;
    this.#isStepGuaranteed = true;
    for (const job of queue) {
      queue.delete(job);
      job.resume();
      if (!this.#hasTimeAndStepsLeft()) break;
    }
    this.#currentQueue = null;
    this.#isStepGuaranteed = false;
  }
}
