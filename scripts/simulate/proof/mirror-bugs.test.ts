import { test } from "node:test";
import { SIMULATED_MIRROR_MUTANTS } from "../../mutants/catalogue/mirrors.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of SIMULATED_MIRROR_MUTANTS) {
  test(`simulations with custom state machines catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "applications", /^(?!No Exception)/u);
  });
}
