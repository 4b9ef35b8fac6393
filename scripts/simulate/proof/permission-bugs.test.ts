import { test } from "node:test";
import { SIMULATED_PERMISSION_MUTANTS } from "../../mutants/catalogue/permissions.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of SIMULATED_PERMISSION_MUTANTS) {
  test(`simulations with permissions catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "permissions", /^(?:Permissions Hold|Permitted Is Served)$/u);
  });
}
