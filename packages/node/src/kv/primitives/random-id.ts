import type { Random } from "../../ports/random.ts";

/** Higher than any log index, because a session opened below level 3 has a log index as its id. */
const RANDOM_ID_MIN = 2 ** 52;
const HALF_RANGE = 2 ** 26;

/** An id for a session or an epoch: a safe integer with 52 random bits. */
export function randomId(random: Random): number {
  return RANDOM_ID_MIN + random.below(HALF_RANGE) * HALF_RANGE + random.below(HALF_RANGE);
}

export function isRandomId(id: number): boolean {
  return Number.isSafeInteger(id) && id >= RANDOM_ID_MIN;
}
