import type { Random } from "../../ports/random.ts";

/**
 * Random ids start above any possible log index. Before store level 3, a session's id was a log
 * index, and random ids must not collide with those.
 */
const RANDOM_ID_MIN = 2 ** 52;
/** The range of one random draw. An id's 52 random bits are drawn as two halves of 26. */
const HALF_RANGE = 2 ** 26;

/** An id for a session or an epoch (one leader's tenure): a safe integer with 52 random bits. */
export function randomId(random: Random): number {
  return RANDOM_ID_MIN + random.below(HALF_RANGE) * HALF_RANGE + random.below(HALF_RANGE);
}

export function isRandomId(id: number): boolean {
  return Number.isSafeInteger(id) && id >= RANDOM_ID_MIN;
}
