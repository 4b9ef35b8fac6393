/**
 * A queue of jobs that are deferred to a later iteration of the event loop. A job can have an
 * owner, such as a connection. Owners take turns, one job each, so a flood of jobs from one owner
 * cannot starve the others. Each owner's jobs stay in order.
 *
 * Jobs run in batches called rounds. The queue itself does not limit the size of a round, because
 * each caller has a different resource to ration. The constructor's `round` callback decides how
 * many jobs to run.
 */
export class FairQueue<Job extends object> {
  /**
   * Maps each owner to its waiting jobs. An owner with no waiting jobs is removed. Owners are in
   * round-robin order. A job without an owner is stored as the entry `job -> null`.
   */
  readonly #jobsByOwner = new Map<unknown, Set<Job> | null>();
  readonly #clock: { soon(fn: () => void): unknown };
  readonly #runRound: () => void;
  #size = 0;
  #isScheduled = false;

  /**
   * @param round Runs one round: it calls `take` to get jobs, and `schedule` if another round is
   * needed.
   */
  constructor(clock: { soon(fn: () => void): unknown }, round: () => void) {
    this.#clock = clock;
    this.#runRound = () => {
      this.#isScheduled = false;
      round();
    };
  }

  /** The number of waiting jobs. */
  get size(): number {
    return this.#size;
  }

  /** Schedules a round, unless one is about to begin. */
  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(this.#runRound);
  }

  /** Queues `job`. If it is already queued, it keeps its place. */
  add(job: Job, owner?: object | string): void {
    const jobs = this.#jobsByOwner.get(owner ?? job);
    if (jobs === null || jobs?.has(job) === true) return;
    this.#size += 1;
    if (owner === undefined) this.#jobsByOwner.set(job, null);
    else this.#jobsByOwner.set(owner, (jobs ?? new Set<Job>()).add(job));
  }

  /** Removes a job that was added without an owner, if it is waiting. */
  remove(job: Job): void {
    if (this.#jobsByOwner.delete(job)) this.#size -= 1;
  }

  /**
   * Dequeues and yields jobs in round-robin order, including jobs that are added during the
   * iteration. If an owner's next job fails `isReady`, that owner is skipped and keeps its place.
   */
  *take(isReady?: (job: Job) => boolean): Generator<Job, void> {
    for (const [owner, jobs] of this.#jobsByOwner) {
      const job = (jobs === null ? owner : jobs.values().next().value) as Job;
      if (isReady?.(job) === false) continue;
      this.#size -= 1;
      this.#jobsByOwner.delete(owner);
      jobs?.delete(job);
      // Reinsert the owner at the end of the map, where this loop reaches it again.
      if (jobs !== null && jobs.size > 0) this.#jobsByOwner.set(owner, jobs);
      yield job;
    }
  }

  /**
   * Makes room in the queue: removes and returns the newest job of the owner that has the most
   * jobs. If `tieBreakOwner` is tied for the most jobs, that owner loses a job.
   */
  shed(tieBreakOwner: object | string): Job | undefined {
    let owner: unknown = tieBreakOwner;
    let busiestOwnerJobs = this.#jobsByOwner.get(tieBreakOwner) ?? new Set<Job>();
    for (const [other, jobs] of this.#jobsByOwner) {
      if (jobs !== null && jobs.size > busiestOwnerJobs.size) {
        [owner, busiestOwnerJobs] = [other, jobs];
      }
    }
    const job = [...busiestOwnerJobs].pop();
    if (job === undefined) return undefined;
    this.#size -= 1;
    busiestOwnerJobs.delete(job);
    if (busiestOwnerJobs.size === 0) this.#jobsByOwner.delete(owner);
    return job;
  }
}
