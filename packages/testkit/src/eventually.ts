import { pause, realTimeMs } from "./real-time.ts";

/** A timeout so long that a passing test never reaches it, however busy the machine is. */
export const GENEROUS_MS = 60_000;

/** The condition did not hold before the deadline. */
export class WaitTimeout extends Error {}

/** Polls until there is a result. Use it when there is no event to wait for. */
export async function eventually<T>(
  what: string,
  poll: () => Promise<T | null | undefined> | T | null | undefined,
  timeoutMs = GENEROUS_MS,
  everyMs = 10,
): Promise<T> {
  const deadlineMs = realTimeMs() + timeoutMs;
  for (;;) {
    // The last poll begins after the deadline, in case this process was stalled until then.
    const isLast = realTimeMs() >= deadlineMs;
    const answer = await poll();
    if (answer !== null && answer !== undefined) return answer;
    if (isLast) throw new WaitTimeout(`timed out after ${timeoutMs / 1000} s waiting for ${what}`);
    await pause(everyMs);
  }
}

/** Polls until the condition holds. */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  everyMs = 50,
): Promise<void> {
  await eventually(what, async () => ((await holds()) ? true : null), GENEROUS_MS, everyMs);
}
