import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { TryEnvironment } from "../../mutants/environment.ts";
import type { Mutant } from "../../mutants/mutant.ts";
import { HEAP_FLAGS } from "../../test/heap-flags.ts";

const SEEDS = 200;

/** Plants `mutant` in runs of one kind, and describes the first that fails. Empty if none does. */
export async function firstBrokenSeed(
  t: TestContext,
  mutant: Mutant,
  kind: "applications" | "permissions" | "etcd" | "volumes" | "copies",
): Promise<string> {
  const environment = await TryEnvironment.open(mutant);
  t.after(() => environment.close());
  const program = join(import.meta.dirname, "first-broken-seed.ts");
  const args = [...HEAP_FLAGS, program, String(SEEDS), kind];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    env: environment.variables,
    signal: t.signal,
  });
  assert.equal(await environment.whyUnfit(), null);
  t.diagnostic(stdout);
  return stdout;
}
