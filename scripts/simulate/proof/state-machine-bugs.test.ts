import { test } from "node:test";
import {
  FATAL_TIMER_MUTANT,
  UNSAFE_STATE_MACHINE_MUTANTS,
} from "../../mutants/catalogue/state-machines.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

const EXPECTED =
  /^(?:Acknowledged Writes Survive|Exactly Once|Honest Outcomes|Fresh Reads|State Machine Safety)$/u;

for (const mutant of UNSAFE_STATE_MACHINE_MUTANTS) {
  test(`simulations with state machines catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "stateMachines", EXPECTED);
  });
}

test(`simulations with state machines catch the mutant ${FATAL_TIMER_MUTANT.name}`, async (t) => {
  await firstBrokenSeed(t, FATAL_TIMER_MUTANT, "stateMachines", {
    expected: /^Liveness$/u,
    says: /^a due timer does not run$/u,
    // About every fifth run has a fatal timer that comes due.
    runsMax: 40,
  });
});
