import type { Clock, Timer } from "../../ports/clock.ts";

interface Wait {
  readonly revision: number;
  readonly done: (isReached: boolean) => void;
  readonly timeout: Timer;
}

/** Reads that wait for the store to reach a revision. Queries use it for a log index. */
export class RevisionWaits {
  readonly #clock: Clock;
  readonly #waits = new Set<Wait>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `done` once, asynchronously: with true at `revision`, or with false after `timeoutMs`.
   */
  add(revision: number, timeoutMs: number, done: (isReached: boolean) => void): void {
    const timeout = this.#clock.after(timeoutMs, () => {
      this.#waits.delete(wait);
      done(false);
    });
    const wait: Wait = { revision, done, timeout };
    this.#waits.add(wait);
  }

  /** Call when the store has advanced to `revision`. */
  onReached(revision: number): void {
    for (const wait of this.#waits) {
      if (wait.revision > revision) continue;
      this.#waits.delete(wait);
      wait.timeout.cancel();
      wait.done(true);
    }
  }
}
