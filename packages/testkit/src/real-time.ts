/** Access to real time, for the few cases in which a slow machine cannot make a test fail. */
import { setTimeout } from "node:timers/promises";

/** The monotonic clock, for reports, histories and lower bounds. Never assert an upper bound. */
export function realTimeMs(): number {
  return performance.now();
}

/**
 * Sleeps, to pace a load or to give an unwanted event time to show up. To wait for an expected
 * event, use `eventually`.
 */
export function pause(durationMs: number): Promise<void> {
  return setTimeout(durationMs);
}
