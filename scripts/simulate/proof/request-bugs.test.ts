import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { LOST_CHANGE_MUTANT } from "../../mutants/catalogue/generated-requests.ts";
import { MutantEnvironment } from "../../mutants/environment.ts";
import { script } from "../../terminal/run-script.ts";

const SEEDS = "60";

test("simulations catch a bug where a snapshot loses a change whose revision equals the compaction revision", async (t) => {
  const environment = await MutantEnvironment.open(LOST_CHANGE_MUTANT);
  t.after(() => environment.close());
  const { stdout } = await script("simulate", environment.variables).run(
    "--seeds",
    SEEDS,
    "--json",
  );
  const { failures, savedIn } = JSON.parse(stdout) as {
    readonly failures: readonly { readonly seed: number; readonly message: string }[];
    readonly savedIn: string | null;
  };
  if (savedIn !== null) rmSync(savedIn, { recursive: true });
  assert.equal(await environment.checkApplied(), null);
  const found = failures.filter(({ message }) => message.startsWith("a snapshot of"));
  assert.notEqual(found.length, 0, `the bug went unnoticed through ${SEEDS} seeds`);
  t.diagnostic(`found by seeds ${found.map(({ seed }) => seed).join(", ")}`);
  const control = await script("simulate").run("--seed", String(found[0]?.seed));
  assert.equal(control.code, 0, `the run also fails without the mutant: ${control.stdout}`);
});
