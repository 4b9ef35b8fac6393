import type { Invariant } from "../checkers/invariant-violation.ts";
import { InvariantViolation } from "../checkers/invariant-violation.ts";
import type { PromiseLoop } from "../machine/promise-loop.ts";
import type { Trace } from "../machine/trace.ts";

/** The first guarantee that broke, and what happened before. */
export interface SimulationFailure {
  readonly invariant: Invariant;
  readonly message: string;
  /** The last events, oldest first. */
  readonly lastEvents: readonly string[];
  /** Where an exception came from; null for a broken invariant: its events tell more. */
  readonly stack: string | null;
}

let earlier: Promise<unknown> = Promise.resolve();

/** For runs that use promises: those of two runs would mix, so one goes after the other. */
export async function alone<Result>(
  promises: PromiseLoop,
  act: () => Promise<Result>,
): Promise<Result> {
  const before = earlier;
  const { promise, resolve } = Promise.withResolvers<void>();
  earlier = promise;
  await before;
  promises.start();
  try {
    return await act();
  } finally {
    await promises.stop();
    resolve();
  }
}

export async function catchFailure(
  trace: Trace,
  act: () => Promise<void>,
): Promise<SimulationFailure | null> {
  try {
    await act();
    return null;
  } catch (error) {
    // Whatever the nodes throw is a finding: a broken assertion of the core as much as a TypeError.
    const lastEvents = trace.lastEvents();
    if (error instanceof InvariantViolation) {
      return { invariant: error.invariant, message: error.message, lastEvents, stack: null };
    }
    const stack = error instanceof Error ? (error.stack ?? null) : null;
    const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    return { invariant: "No Exception", message, lastEvents, stack };
  }
}
