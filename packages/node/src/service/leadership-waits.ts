import type { Clock, Timer } from "../ports/clock.ts";

/**
 * The longest time that a long poll waits for this node to become the leader. It is short because
 * each poll counts against its connection's limit on pending requests.
 */
export const LEADERSHIP_WAIT_MAX_MS = 1000;

interface Wait {
  readonly done: () => void;
  readonly timeout: Timer;
}

/**
 * Long polls of clients that are looking for the leader. They end as soon as this node is elected.
 */
export class LeadershipWaits {
  readonly #clock: Clock;
  readonly #waits = new Set<Wait>();
  #isLeader = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `done` once: as soon as this node is the leader, which may be now, or after `waitMs`. */
  add(waitMs: number, done: () => void): void {
    if (this.#isLeader) {
      done();
      return;
    }
    const timeout = this.#clock.after(Math.min(waitMs, LEADERSHIP_WAIT_MAX_MS), () => {
      this.#waits.delete(wait);
      done();
    });
    const wait: Wait = { done, timeout };
    this.#waits.add(wait);
  }

  /** Call after each step of the core. */
  onStep(isLeader: boolean): void {
    this.#isLeader = isLeader;
    if (!isLeader || this.#waits.size === 0) return;
    for (const wait of this.#waits) {
      this.#remove(wait);
      wait.done();
    }
  }

  #remove(wait: Wait): void {
    this.#waits.delete(wait);
    wait.timeout.cancel();
  }
}
