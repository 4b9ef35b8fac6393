/** Access to real time. Use it only where a slow machine cannot make the test fail. */
import { setTimeout } from "node:timers/promises";

/**
 * Reads the monotonic clock. Use it to record times, or to assert a minimum duration. Never assert
 * a maximum duration: that fails on a slow machine.
 */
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
