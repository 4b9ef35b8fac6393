import { FairQueue } from "@quorate/wire/net";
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
 * Runs one password hash at a time, so that logins use at most one core and leave libuv's other
 * threads to snapshots and name lookups. Source addresses are served round-robin, and a full queue
 * drops the newest job of the source with the most jobs. So a flood from one source adds only one
 * hash to the wait for each job of another source.
 */
export class HashQueue {
  readonly #waiting: FairQueue<HashJob>;
  #isRunning = false;

  constructor(clock: Pick<Clock, "soon">) {
    this.#waiting = new FairQueue(clock, () => this.#runNext());
  }

  add(source: string, job: HashJob): void {
    this.#waiting.add(job, source);
    if (this.#waiting.size > HASHES_WAITING_MAX) this.#waiting.shed(source)?.reject();
    if (!this.#isRunning) this.#runNext();
  }

  #runNext(): void {
    const [job] = this.#waiting.take();
    this.#isRunning = job !== undefined;
    job?.run(() => this.#waiting.schedule());
  }
}
