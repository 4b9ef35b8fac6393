import assert from "node:assert/strict";
import { test } from "node:test";
import { SIMULATED_PERMISSION_MUTANTS } from "../../mutants/catalogue/permissions.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of SIMULATED_PERMISSION_MUTANTS) {
  test(`runs with permissions find ${mutant.name}`, async (t) => {
    const found = await firstBrokenSeed(t, mutant, "permissions");
    assert.match(found, /^seed \d+ broke "(?:Permissions Hold|Permitted Is Served)"/u);
  });
}
