import { test } from "node:test";
import { OUTAGE_MUTANTS } from "../../mutants/catalogue/applications.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

/** A tenth of the proof `applications`. */
const SEEDS_MAX = 30;

for (const mutant of OUTAGE_MUTANTS) {
  test(`simulations with custom state machines catch the mutant ${mutant.name} within ${SEEDS_MAX} seeds`, async (t) => {
    const expected = /^(?:Leases Last|One History|Mirrors Match)$/u;
    await firstBrokenSeed(t, mutant, "applications", { expected, runsMax: SEEDS_MAX });
  });
}
