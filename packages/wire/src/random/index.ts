/** The seeded random source of the simulator, `quorate verify` and the tests, and its hash. Pure. */
export { RunningHash } from "./running-hash.ts";
export { SeededRandom } from "./seeded-random.ts";
