/** Real time, for the few uses that a slow machine cannot turn into a failure. */
import { setTimeout } from "node:timers/promises";

/** The monotonic clock, for reports, histories and lower bounds. Never assert an upper bound. */
export function realTimeMs(): number {
  return performance.now();
}

/**
 * Sleeps, to pace a load or to give something that must not happen a chance to. To wait for
 * something that must happen, use `eventually`.
 */
export function pause(durationMs: number): Promise<void> {
  return setTimeout(durationMs);
}
