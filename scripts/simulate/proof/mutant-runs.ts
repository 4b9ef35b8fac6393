import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { killOnExit } from "@quorate/testkit/process-exit";
import { MutantEnvironment } from "../../mutants/environment.ts";
import type { Mutant } from "../../mutants/mutant.ts";
import { HEAP_FLAGS } from "../../test/heap-flags.ts";

type Kind =
  | "applications"
  | "permissions"
  | "stateMachines"
  | "etcd"
  | "volumes"
  | "copies"
  | "lastingFaults";

interface Search {
  /** What the invariant's name must match. */
  readonly expected: RegExp;
  /** The bug must be found within this many runs. */
  readonly runsMax?: number;
  /** What the violation's message must match. */
  readonly says?: RegExp;
}

/**
 * Plants `mutant` in runs of one kind, and reports the first seed that breaks the invariant that is
 * `sought`, or fails the test. A bug may break other invariants too, and which one a seed
 * meets first changes with the timing of messages, so the search continues past those.
 * That seed must pass without the mutant, or else a broken check could be what fails it.
 */
export async function firstBrokenSeed(
  t: TestContext,
  mutant: Mutant,
  kind: Kind,
  sought: RegExp | Search,
): Promise<void> {
  const {
    expected,
    runsMax = 200,
    says = /^/u,
  }: Search = sought instanceof RegExp ? { expected: sought } : sought;
  const target = [kind, expected.source, says.source];
  const found = await runSearch(t, mutant, ["1", String(runsMax), ...target]);
  t.diagnostic(found);
  const seed = /^seed (\d+) broke/mu.exec(found)?.[1];
  assert.ok(seed !== undefined, `none of ${runsMax} runs broke ${expected.source}`);
  const control = await runSearch(t, null, [seed, "1", ...target]);
  assert.equal(control, "", `the run also fails without the mutant: ${control}`);
}

/** Returns a line for each run that failed. */
async function runSearch(
  t: TestContext,
  mutant: Mutant | null,
  args: readonly string[],
): Promise<string> {
  const environment = await MutantEnvironment.open(mutant);
  t.after(() => environment.close());
  const program = join(import.meta.dirname, "first-broken-seed.ts");
  const search = promisify(execFile)(process.execPath, [...HEAP_FLAGS, program, ...args], {
    env: environment.variables,
    signal: t.signal,
  });
  killOnExit(search.child);
  const { stdout } = await search;
  if (mutant !== null) assert.equal(await environment.checkApplied(), null);
  return stdout;
}
