import { test } from "node:test";
import { SIMULATED_SICK_MEMBER_MUTANTS } from "../../mutants/catalogue/sick-members.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

for (const mutant of SIMULATED_SICK_MEMBER_MUTANTS) {
  test(`simulations with sick members catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "applications", /^(?:Liveness|Leases Last)$/u);
  });
}
