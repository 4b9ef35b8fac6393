import assert from "node:assert/strict";
import { test } from "node:test";
import { SIMULATED_MIRROR_MUTANTS } from "../../mutants/catalogue/mirrors.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of SIMULATED_MIRROR_MUTANTS) {
  test(`runs with applications find ${mutant.name}`, async (t) => {
    const found = await firstBrokenSeed(t, mutant, "applications");
    assert.match(found, /^seed \d+ broke "(?!No Exception)/u);
  });
}
