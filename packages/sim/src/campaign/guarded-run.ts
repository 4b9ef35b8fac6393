import type { Invariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { InvariantViolation } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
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

let lastRun: Promise<unknown> = Promise.resolve();

/**
 * Runs asynchronous simulations one at a time. They share the process's microtask queue, so two at
 * once would interleave their promises, and no longer be deterministic.
 */
export async function runExclusively<Result>(
  promises: PromiseLoop,
  run: () => Promise<Result>,
): Promise<Result> {
  const previousRun = lastRun;
  const { promise, resolve } = Promise.withResolvers<void>();
  lastRun = promise;
  await previousRun;
  promises.start();
  try {
    return await run();
  } finally {
    await promises.stop();
    resolve();
  }
}

export async function catchFailure(
  trace: Trace,
  run: () => Promise<void>,
): Promise<SimulationFailure | null> {
  try {
    await run();
    return null;
  } catch (error) {
    // Anything that a node throws is a failure, whether it is a core assertion or a TypeError.
    const lastEvents = trace.lastEvents();
    if (error instanceof InvariantViolation) {
      return { invariant: error.invariant, message: error.message, lastEvents, stack: null };
    }
    const stack = Error.isError(error) ? (error.stack ?? null) : null;
    const message = Error.isError(error) ? `${error.name}: ${error.message}` : String(error);
    return { invariant: "No Exception", message, lastEvents, stack };
  }
}
