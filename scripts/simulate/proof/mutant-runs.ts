import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { MutantEnvironment } from "../../mutants/environment.ts";
import type { Mutant } from "../../mutants/mutant.ts";
import { HEAP_FLAGS } from "../../test/heap-flags.ts";

const SEEDS = 200;

/**
 * Plants `mutant` in runs of one kind, and returns the first seed that breaks an invariant whose name
 * matches `expected`, or fails the test. A bug may break other invariants too, and which one a seed
 * meets first changes with the timing of messages, so the search continues past those.
 */
export async function firstBrokenSeed(
  t: TestContext,
  mutant: Mutant,
  kind: "applications" | "permissions" | "stateMachines" | "etcd" | "volumes" | "copies",
  expected: RegExp,
): Promise<number> {
  const environment = await MutantEnvironment.open(mutant);
  t.after(() => environment.close());
  const program = join(import.meta.dirname, "first-broken-seed.ts");
  const args = [...HEAP_FLAGS, program, String(SEEDS), kind, expected.source];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    env: environment.variables,
    signal: t.signal,
  });
  assert.equal(await environment.checkApplied(), null);
  t.diagnostic(stdout);
  const seed = /^seed (\d+) broke/mu.exec(stdout)?.[1];
  assert.ok(seed !== undefined, `none of ${SEEDS} seeds broke ${expected.source}`);
  return Number(seed);
}
