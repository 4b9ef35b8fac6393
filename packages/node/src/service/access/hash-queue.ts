import type { Clock } from "../../ports/clock.ts";

/** Maximum number of waiting jobs: about four seconds of hashing. */
export const HASHES_WAITING_MAX = 64;

export interface HashJob {
  /** Starts the hash, and calls `finished` once when it has ended. */
  run(finished: () => void): void;
  /** Called instead of `run` if the queue has no room for the job. */
  reject(): void;
}

/**
 * Runs one password hash at a time, so that logins use at most one core and leave the other threads
 * of the pool to snapshots and name lookups. Sources take turns, and a full queue drops the newest job of the
 * source that has the most: a flood delays another source by one hash at a time.
 */
export class HashQueue {
  readonly #clock: Pick<Clock, "soon">;
  /** In round-robin order. No list is empty. */
  readonly #waiting = new Map<string, HashJob[]>();
  #waitingCount = 0;
  #isRunning = false;

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
  }

  add(source: string, job: HashJob): void {
    const jobs = this.#waiting.get(source) ?? [];
    jobs.push(job);
    this.#waiting.set(source, jobs);
    this.#waitingCount += 1;
    if (this.#waitingCount > HASHES_WAITING_MAX) this.#dropOne(source, jobs);
    if (!this.#isRunning) this.#runNext();
  }

  /** Of equally long lists, the one that has just grown loses its job. */
  #dropOne(grownSource: string, grown: HashJob[]): void {
    let [source, longest] = [grownSource, grown];
    for (const [other, jobs] of this.#waiting) {
      if (jobs.length > longest.length) [source, longest] = [other, jobs];
    }
    const dropped = longest.pop();
    if (longest.length === 0) this.#waiting.delete(source);
    this.#waitingCount -= 1;
    dropped?.reject();
  }

  #runNext(): void {
    const [first] = this.#waiting;
    this.#isRunning = first !== undefined;
    if (first === undefined) return;
    const [source, jobs] = first;
    const job = jobs.shift();
    this.#waitingCount -= 1;
    this.#waiting.delete(source);
    if (jobs.length > 0) this.#waiting.set(source, jobs);
    job?.run(() => this.#clock.soon(() => this.#runNext()));
  }
}
