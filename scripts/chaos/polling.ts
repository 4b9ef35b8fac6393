import { eventually as askUntil, WaitTimeout } from "@quorate/testkit/eventually";

/** A healthy node replies within this time, even on a slow or busy machine. */
export const DEADLINE_MS = 90_000;
const POLL_MS = 50;

/** A failure of the cluster that no injected fault explains. */
export class ChaosProblem extends Error {}

/** Polls until there is a result. @throws ChaosProblem after {@link DEADLINE_MS}. */
export async function eventually<T>(
  what: string,
  poll: () => Promise<T | null> | T | null,
): Promise<T> {
  try {
    return await askUntil(what, poll, DEADLINE_MS, POLL_MS);
  } catch (error) {
    throw error instanceof WaitTimeout ? new ChaosProblem(error.message) : error;
  }
}
