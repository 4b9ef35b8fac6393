import type { Invariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { InvariantViolation } from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { PromiseLoop } from "../machine/promise-loop.ts";
import type { Trace } from "../machine/trace.ts";

/** The first invariant that was violated, and the events that led to it. */
export interface SimulationFailure {
  readonly invariant: Invariant;
  readonly message: string;
  /** The last events, oldest first. */
  readonly lastEvents: readonly string[];
  /**
   * The stack of an exception. Null for an invariant violation, where the events are more useful.
   */
  readonly stack: string | null;
}

let earlier: Promise<unknown> = Promise.resolve();

/** Serializes runs that use promises, because the promises of two runs would interleave. */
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
    // Anything that a node throws is a failure, whether it is a core assertion or a TypeError.
    const lastEvents = trace.lastEvents();
    if (error instanceof InvariantViolation) {
      return { invariant: error.invariant, message: error.message, lastEvents, stack: null };
    }
    const stack = error instanceof Error ? (error.stack ?? null) : null;
    const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    return { invariant: "No Exception", message, lastEvents, stack };
  }
}
