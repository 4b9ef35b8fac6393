import { test } from "node:test";
import { SIMULATED_COPY_MUTANTS } from "../../mutants/catalogue/copies.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of SIMULATED_COPY_MUTANTS) {
  test(`simulations with copied disks catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "copies", /./u);
  });
}
