import type { Clock, Timer } from "../ports/clock.ts";

/**
 * If the clock has not been read for this long, the next reading checks whether the machine was
 * suspended. Every suspension causes such a gap: processes are frozen before the monotonic clock
 * stops, and resume only after the devices have woken up, which takes far longer than this.
 */
const CHECK_AFTER_IDLE_MS = 1;
/** Interval between checks when the clock is read continuously. */
const CHECK_INTERVAL_MS = 10;
/** Resolution of /proc/uptime. A measurement may be off by this much in either direction. */
const UPTIME_RESOLUTION_MS = 10;
/**
 * How many times the offset between uptime and the monotonic clock is measured at startup. The
 * measurement that took the least time is used.
 */
const INITIAL_SAMPLES = 5;

/** Milliseconds since boot, including time suspended, or null if it cannot be read. */
export type ReadUptime = () => number | null;

/**
 * A monotonic clock that includes the time that the machine was suspended. Linux's monotonic clock
 * stops during a suspension, so an old heartbeat would look fresh afterwards. The wall clock is not
 * used.
 */
export class SuspendAwareClock implements Clock {
  readonly #awakeClock: Clock;
  readonly #readUptime: ReadUptime;
  /**
   * The system's uptime minus the reading of `#awakeClock`, at construction. Any later growth of
   * this difference is time spent suspended.
   */
  readonly #initialOffsetMs: number;
  #suspendedMs = 0;
  #lastCheckedAtMs: number;
  #lastReadAtMs: number;

  /**
   * @param awakeClock A clock that stops while the machine is suspended. `after` and `soon`
   * delegate to it, so timers do not count suspended time.
   */
  constructor(awakeClock: Clock, readUptime: ReadUptime) {
    this.#awakeClock = awakeClock;
    this.#readUptime = readUptime;
    this.#initialOffsetMs = this.#measureOffset();
    this.#lastCheckedAtMs = awakeClock.nowMs();
    this.#lastReadAtMs = this.#lastCheckedAtMs;
  }

  nowMs(): number {
    const awakeMs = this.#awakeClock.nowMs();
    const isSuspendCheckDue =
      awakeMs - this.#lastReadAtMs >= CHECK_AFTER_IDLE_MS ||
      awakeMs - this.#lastCheckedAtMs >= CHECK_INTERVAL_MS;
    this.#lastReadAtMs = awakeMs;
    if (!isSuspendCheckDue) return awakeMs + this.#suspendedMs;
    this.#lastCheckedAtMs = awakeMs;
    const uptimeMs = this.#readUptime();
    // Read the monotonic clock again, after the uptime. With the earlier reading, a pause of the
    // process between the two reads would look like a suspension.
    const nowMs = this.#awakeClock.nowMs();
    const suspendedMs = uptimeMs === null ? 0 : uptimeMs - nowMs - this.#initialOffsetMs;
    if (suspendedMs > this.#suspendedMs + 2 * UPTIME_RESOLUTION_MS) {
      // Add the possible measurement error, so that the age of a lease or heartbeat is never
      // underestimated.
      this.#suspendedMs = suspendedMs + UPTIME_RESOLUTION_MS;
    }
    return nowMs + this.#suspendedMs;
  }

  after(delayMs: number, fn: () => void): Timer {
    return this.#awakeClock.after(delayMs, fn);
  }

  soon(fn: () => void): void {
    this.#awakeClock.soon(fn);
  }

  #measureOffset(): number {
    let fastestSample = { tookMs: Number.POSITIVE_INFINITY, offsetMs: 0 };
    for (let sample = 0; sample < INITIAL_SAMPLES; sample += 1) {
      const beforeMs = this.#awakeClock.nowMs();
      const uptimeMs = this.#readUptime();
      const afterMs = this.#awakeClock.nowMs();
      const tookMs = afterMs - beforeMs;
      if (uptimeMs !== null && tookMs < fastestSample.tookMs) {
        fastestSample = { tookMs, offsetMs: uptimeMs - afterMs };
      }
    }
    return fastestSample.offsetMs;
  }
}
