import { test } from "node:test";
import { SIMULATED_APPLICATION_MUTANTS } from "../../mutants/catalogue/applications.ts";
import type { Mutant } from "../../mutants/mutant.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

/** Later chunks come from the live state, not from the view that `save` captured. */
const TORN_SNAPSHOT: Mutant = {
  rule: "store",
  name: "application-snapshot-is-torn",
  file: "packages/sim/src/applications/sim-application.ts",
  find: "await this.#pause();\n      yield",
  replace:
    "const had = this.#appliedCommandIds.length; await this.#pause(); unsavedFields.push(...this.#appliedCommandIds.slice(had)); yield",
  test: "scripts/simulate/proof/application-bugs.test.ts",
};

for (const mutant of [TORN_SNAPSHOT, ...SIMULATED_APPLICATION_MUTANTS]) {
  test(`simulations with custom state machines catch the mutant ${mutant.name}`, async (t) => {
    await firstBrokenSeed(t, mutant, "applications", /^(?!No Exception)/u);
  });
}
