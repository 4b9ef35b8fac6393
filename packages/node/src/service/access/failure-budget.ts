import type { Clock } from "../../ports/clock.ts";

/**
 * A source address may fail this many logins in a burst, and after that one login per
 * `FAILURE_INTERVAL_MS`.
 */
export const FAILURES_BURST = 10;
export const FAILURE_INTERVAL_MS = 1000;
/** Beyond this many sources, the one that failed longest ago is forgotten. */
const SOURCES_MAX = 4096;

/**
 * Rate-limits failed logins per source address. This slows password guessing, and bounds the CPU
 * time spent on checking wrong passwords.
 */
export class FailureBudget {
  readonly #clock: Pick<Clock, "nowMs">;
  /**
   * For each source, the time at which its budget is full again. Ordered by last failure, oldest
   * first.
   */
  readonly #refilledAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  isExhausted(source: string): boolean {
    const refillMs = (this.#refilledAtMs.get(source) ?? -Infinity) - this.#clock.nowMs();
    return refillMs > (FAILURES_BURST - 1) * FAILURE_INTERVAL_MS;
  }

  noteFailure(source: string): void {
    const refilledAtMs = this.#refilledAtMs;
    const fromMs = Math.max(refilledAtMs.get(source) ?? -Infinity, this.#clock.nowMs());
    refilledAtMs.delete(source);
    refilledAtMs.set(source, fromMs + FAILURE_INTERVAL_MS);
    const [oldest] = refilledAtMs.keys();
    if (oldest !== undefined && refilledAtMs.size > SOURCES_MAX) refilledAtMs.delete(oldest);
  }
}
