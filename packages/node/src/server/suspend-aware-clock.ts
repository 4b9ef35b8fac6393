import type { Clock, Timer } from "../ports/clock.ts";

/**
 * After so many ms without a reading, the clock checks whether the machine was suspended. The system stops
 * every process before it stops the monotonic clock, and wakes them only after its devices, which takes far
 * longer than this: so the first reading after a suspension always checks.
 */
const PAUSE_MS = 1;
/** A clock that is read without a pause checks this often all the same. */
const LOOK_INTERVAL_MS = 10;
/** What /proc/uptime counts in, in ms: what is found may be wrong by as much, either way. */
const UPTIME_STEP_MS = 10;
/** At the start, the least disturbed of so many readings counts. */
const FIRST_LOOKS = 5;

/** Milliseconds since the machine was started, suspended or not; null: it cannot be read. */
export type ReadUptime = () => number | null;

/**
 * A clock on which the time counts that the machine was suspended. The monotonic clock of Linux
 * stands still meanwhile: a lease, or what a leader said before, would be taken for fresh after it.
 * No wall clock is asked.
 */
export class SuspendAwareClock implements Clock {
  readonly #awake: Clock;
  readonly #readUptime: ReadUptime;
  /** The uptime less the time awake, when this was made. */
  readonly #aheadMs: number;
  #suspendedMs = 0;
  #lookedMs: number;
  #readMs: number;

  /** `awake` stands still while the machine is suspended; its timers and turns are used as they are. */
  constructor(awake: Clock, readUptime: ReadUptime) {
    this.#awake = awake;
    this.#readUptime = readUptime;
    this.#aheadMs = this.#measure();
    this.#lookedMs = awake.nowMs();
    this.#readMs = this.#lookedMs;
  }

  nowMs(): number {
    const awakeMs = this.#awake.nowMs();
    const isDue =
      awakeMs - this.#readMs >= PAUSE_MS || awakeMs - this.#lookedMs >= LOOK_INTERVAL_MS;
    this.#readMs = awakeMs;
    if (!isDue) return awakeMs + this.#suspendedMs;
    this.#lookedMs = awakeMs;
    const uptimeMs = this.#readUptime();
    // After the uptime: a process that is stopped between the two was not suspended.
    const nowMs = this.#awake.nowMs();
    const suspendedMs = uptimeMs === null ? 0 : uptimeMs - nowMs - this.#aheadMs;
    if (suspendedMs > this.#suspendedMs + 2 * UPTIME_STEP_MS) {
      // Rather too long than too short: nothing may be taken for fresher than it is.
      this.#suspendedMs = suspendedMs + UPTIME_STEP_MS;
    }
    return nowMs + this.#suspendedMs;
  }

  after(delayMs: number, fn: () => void): Timer {
    return this.#awake.after(delayMs, fn);
  }

  soon(fn: () => void): void {
    this.#awake.soon(fn);
  }

  #measure(): number {
    let best = { tookMs: Number.POSITIVE_INFINITY, aheadMs: 0 };
    for (let look = 0; look < FIRST_LOOKS; look += 1) {
      const beforeMs = this.#awake.nowMs();
      const uptimeMs = this.#readUptime();
      const afterMs = this.#awake.nowMs();
      const tookMs = afterMs - beforeMs;
      if (uptimeMs !== null && tookMs < best.tookMs) best = { tookMs, aheadMs: uptimeMs - afterMs };
    }
    return best.aheadMs;
  }
}
