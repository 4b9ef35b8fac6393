/**
 * A seeded random number generator and an incremental hash, for the simulator, `quorate verify` and
 * the tests. Both are deterministic and do no I/O.
 */
export { RunningHash } from "./running-hash.ts";
export { SeededRandom } from "./seeded-random.ts";
