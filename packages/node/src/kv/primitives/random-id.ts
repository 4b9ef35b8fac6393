import type { Random } from "../../ports/random.ts";

/**
 * Higher than any log index, to avoid collisions: below store level (data format version) 3, a
 * session's id is a log index.
 */
const RANDOM_ID_MIN = 2 ** 52;
const HALF_RANGE = 2 ** 26;

/** An id for a session or an epoch (one leader's tenure): a safe integer with 52 random bits. */
export function randomId(random: Random): number {
  return RANDOM_ID_MIN + random.below(HALF_RANGE) * HALF_RANGE + random.below(HALF_RANGE);
}

export function isRandomId(id: number): boolean {
  return Number.isSafeInteger(id) && id >= RANDOM_ID_MIN;
}
