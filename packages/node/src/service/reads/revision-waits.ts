import type { Clock, Timer } from "../../ports/clock.ts";

interface Wait {
  readonly revision: number;
  readonly done: (isReached: boolean) => void;
  readonly timeout: Timer;
}

/**
 * Tracks reads that are waiting for the store to reach a revision. Queries to a custom state
 * machine use this class too, and pass a log index as the revision.
 */
export class RevisionWaits {
  readonly #clock: Clock;
  readonly #waits = new Set<Wait>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Waits for the store to reach `revision`. Calls `done` once, asynchronously: with true when it
   * is reached, or with false if `timeoutMs` passes first.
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
