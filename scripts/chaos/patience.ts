import { eventually as askUntil, WaitTimeout } from "@quorate/testkit/eventually";

/** The machine is slow, or stands still for others: a node that is well has answered by then. */
export const PATIENCE_MS = 90_000;
const POLL_MS = 50;

/** Something that the cluster must do and did not: no fault explains it. */
export class ChaosProblem extends Error {}

/** Asks again until there is an answer. @throws ChaosProblem after {@link PATIENCE_MS}. */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T | null> | T | null,
): Promise<T> {
  try {
    return await askUntil(what, ask, PATIENCE_MS, POLL_MS);
  } catch (error) {
    throw error instanceof WaitTimeout ? new ChaosProblem(error.message) : error;
  }
}
