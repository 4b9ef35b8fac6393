import { test } from "node:test";
import { LATE_VOLUME_MUTANTS } from "../../mutants/catalogue/auto-join.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of LATE_VOLUME_MUTANTS) {
  test(`simulations that mount a node's data volume after the node starts catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "volumes", /^Liveness$/u);
  });
}
