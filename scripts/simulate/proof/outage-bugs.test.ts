import assert from "node:assert/strict";
import { test } from "node:test";
import { OUTAGE_MUTANTS } from "../../mutants/catalogue/applications.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

/** As many runs with applications as CI makes. */
const SEEDS_MAX = 30;

for (const mutant of OUTAGE_MUTANTS) {
  test(`runs with applications find ${mutant.name} within ${SEEDS_MAX} seeds`, async (t) => {
    const found = await firstBrokenSeed(t, mutant, "applications");
    const [, seed] =
      /^seed (\d+) broke "(?:Leases Last|One History|Mirrors Match)"/u.exec(found) ?? [];
    assert.ok(Number(seed) <= SEEDS_MAX, found);
  });
}
