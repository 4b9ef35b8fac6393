import { test } from "node:test";
import { STATE_MACHINE_MUTANTS } from "../../mutants/catalogue/state-machines.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

const EXPECTED =
  /^(?:Acknowledged Writes Survive|Exactly Once|Honest Outcomes|Fresh Reads|State Machine Safety)$/u;

for (const mutant of STATE_MACHINE_MUTANTS) {
  test(`simulations with state machines catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "stateMachines", EXPECTED);
  });
}
