import assert from "node:assert/strict";
import { test } from "node:test";
import { LATE_VOLUME_MUTANTS } from "../../mutants/catalogue/auto-join.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of LATE_VOLUME_MUTANTS) {
  test(`runs with late volumes find ${mutant.name}`, async (t) => {
    assert.match(await firstBrokenSeed(t, mutant, "volumes"), /^seed \d+ broke "Liveness"/u);
  });
}
