import assert from "node:assert/strict";
import { test } from "node:test";
import { SIMULATED_COPY_MUTANTS } from "../../mutants/catalogue/copies.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

const SEEDS_OF_NPM_TEST = 20;

for (const mutant of SIMULATED_COPY_MUTANTS) {
  test(`simulations with copied disks catch the mutant ${mutant.name}`, async (t) => {
    const seed = await firstBrokenSeed(t, mutant, "copies", /./u);
    assert.ok(seed <= SEEDS_OF_NPM_TEST, `not found within the seeds of npm test: seed ${seed}`);
  });
}
