import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { SIMULATED_APPLICATION_MUTANTS } from "../../mutants/catalogue/applications.ts";
import { SIMULATED_MIRROR_MUTANTS } from "../../mutants/catalogue/mirrors.ts";
import { TryEnvironment } from "../../mutants/environment.ts";

const SEEDS = 200;

for (const mutant of [...SIMULATED_APPLICATION_MUTANTS, ...SIMULATED_MIRROR_MUTANTS]) {
  test(`runs with applications find ${mutant.name}`, async (t) => {
    const environment = await TryEnvironment.open(mutant);
    t.after(() => environment.close());
    const program = join(import.meta.dirname, "first-broken-seed.ts");
    const { stdout } = await promisify(execFile)(process.execPath, [program, String(SEEDS)], {
      env: environment.variables,
      signal: t.signal,
    });
    assert.equal(await environment.whyUnfit(), null);
    assert.match(stdout, /^seed \d+ broke "(?!No Exception)/u);
    t.diagnostic(stdout);
  });
}
