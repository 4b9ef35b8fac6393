import type { Clock, Timer } from "../ports/clock.ts";

/** No wait is longer: it counts among its connection's unanswered requests, which are limited. */
export const LEADERSHIP_WAIT_MAX_MS = 1000;

interface Wait {
  readonly asker: object;
  readonly done: () => void;
  readonly limit: Timer;
}

/** Clients that look for the leader, and want to hear at once if this node wins the election. */
export class LeadershipWaits {
  readonly #clock: Clock;
  readonly #waits = new Set<Wait>();
  #leads = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `done` once: as soon as this node leads, which may be now, or after `waitMs`. */
  add(asker: object, waitMs: number, done: () => void): void {
    if (this.#leads) {
      done();
      return;
    }
    const limit = this.#clock.after(Math.min(waitMs, LEADERSHIP_WAIT_MAX_MS), () => {
      this.#waits.delete(wait);
      done();
    });
    const wait: Wait = { asker, done, limit };
    this.#waits.add(wait);
  }

  /** After each step of the core. */
  observe(leads: boolean): void {
    this.#leads = leads;
    if (!leads || this.#waits.size === 0) return;
    for (const wait of this.#waits) {
      this.#remove(wait);
      wait.done();
    }
  }

  /** `asker` has gone, and is not called any more. */
  forget(asker: object): void {
    for (const wait of this.#waits) if (wait.asker === asker) this.#remove(wait);
  }

  #remove(wait: Wait): void {
    this.#waits.delete(wait);
    wait.limit.cancel();
  }
}
