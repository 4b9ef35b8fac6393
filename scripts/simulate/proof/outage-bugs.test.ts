import assert from "node:assert/strict";
import { test } from "node:test";
import { OUTAGE_MUTANTS } from "../../mutants/catalogue/applications.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

/** As many runs with applications as CI makes. */
const SEEDS_MAX = 30;

for (const mutant of OUTAGE_MUTANTS) {
  test(`simulations with custom state machines catch the mutant ${mutant.name} within ${SEEDS_MAX} seeds`, async (t) => {
    const expected = /^(?:Leases Last|One History|Mirrors Match)$/u;
    const seed = await firstBrokenSeed(t, mutant, "applications", expected);
    assert.ok(seed <= SEEDS_MAX, `first found by seed ${seed}`);
  });
}
