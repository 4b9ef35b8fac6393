import { setTimeout as pause } from "node:timers/promises";

/** Nobody has answered in time. */
export class InVain extends Error {}

/** Asks again until there is an answer: for state that nothing announces. */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T | null | undefined> | T | null | undefined,
  timeoutMs = 20_000,
  everyMs = 10,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  while (performance.now() < deadline) {
    const answer = await ask();
    if (answer !== null && answer !== undefined) return answer;
    await pause(everyMs);
  }
  throw new InVain(`waited ${timeoutMs / 1000} s in vain for ${what}`);
}

/** Asks again until the answer is yes. */
export async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  await eventually(what, async () => ((await holds()) ? true : null), 30_000, 50);
}
