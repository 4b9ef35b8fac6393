import { test } from "node:test";
import { SIMULATED_COPY_MUTANTS } from "../../mutants/catalogue/copies.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

/** A node that finds a contradiction throws. Any other exception shows nothing about the checks. */
const SAYS = /^(?:ContradictionError: |(?!\w*Error\b))/u;

for (const mutant of SIMULATED_COPY_MUTANTS) {
  test(`simulations with copied disks catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "copies", { expected: /./u, says: SAYS });
  });
}
