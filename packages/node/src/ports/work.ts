/*
 * Work is counted instead of timed, so that a simulated run yields at the same points every time.
 * One unit is about what visiting one stored key costs: 50 ns.
 */

/** The work budget of one event loop iteration: after this much work, a loop yields. About 10 ms. */
export const WORK_BUDGET_PER_TURN = 200_000;

/** A long computation, as a generator that yields wherever the event loop should run. */
export type Steps<Result = void> = Generator<void, Result, void>;

/** The work of copying, hashing or encoding this many bytes. */
export function workOfBytes(bytes: number): number {
  return bytes >>> 5;
}

/**
 * Converts a duration to work units. This is for the methods of a user's application, whose work
 * cannot be counted, only timed. In a simulated run they take no time.
 */
export function workOfMs(durationMs: number): number {
  return Math.round((durationMs * WORK_BUDGET_PER_TURN) / 10);
}
