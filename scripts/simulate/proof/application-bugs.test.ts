import { test } from "node:test";
import { SIMULATED_APPLICATION_MUTANTS } from "../../mutants/catalogue/applications.ts";
import { TORN_SNAPSHOT } from "../../mutants/catalogue/simulator.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of [TORN_SNAPSHOT, ...SIMULATED_APPLICATION_MUTANTS]) {
  test(`simulations with custom state machines catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "applications", /^(?!No Exception)/u);
  });
}
