import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { makeSimulationFolder, removeOwnSimulationFolders, simulate } from "@quorate/sim";
import { until } from "@quorate/testkit/eventually";
import { MutantEnvironment } from "../mutants/environment.ts";
import { UsageError } from "../terminal/read-options.ts";
import { script } from "../terminal/run-script.ts";
import { TIME_UP_SIGNAL } from "../terminal/time-limit.ts";
import { parseArguments } from "./arguments.ts";

const { run, start } = script("simulate");

/** What the command saved in the folder that its output names. The folder is removed after the test. */
function savedBy(t: TestContext, output: string): string {
  const folder = /saved in (.+)/u.exec(output)?.[1] ?? assert.fail(`nothing was saved: ${output}`);
  t.after(() => rmSync(folder, { recursive: true }));
  return readFileSync(join(folder, "failures.txt"), "utf8");
}

/** Starts a campaign, and resolves at its first failure. Its next seed never ends, so only a signal ends it. */
async function startUntilFailure(t: TestContext): Promise<ReturnType<typeof start>> {
  const environment = await MutantEnvironment.open({
    rule: "store",
    name: "thread-stalls-after-a-failure",
    file: "scripts/simulate/worker.ts",
    find: "const result = await simulate(...args);",
    replace: `const result = await (globalThis.hasFailed ? new Promise(() => {}) : simulate(...args));
      globalThis.hasFailed = result.failure !== null;`,
  });
  t.after(() => environment.close());
  const args = ["--canary", "--seeds", "100000", "--workers", "1"];
  const child = script("simulate", environment.variables).start(...args);
  // A slow campaign prints its progress first.
  for await (const line of createInterface({ input: child.stderr })) {
    if (/^seed \d+ broke /u.test(line)) return child;
  }
  return assert.fail("the campaign has ended without a failure");
}

test("simulate: the command line and the simulate() function produce the same trace for the same seed and options", async () => {
  const args = ["--seed", "42", "--without", "drop,crash,changes", "--safety-ms", "600"];
  const { stdout, code } = await run(...args, "--nodes", "3", "--json");
  assert.equal(code, 0, stdout);
  const { traceHash } = JSON.parse(stdout) as { readonly traceHash: string };
  const overrides = {
    without: ["drop", "crash", "changes"],
    sizes: { "safety-ms": 600, nodes: 3 },
  } as const;
  const { coverage, traceHash: expected } = await simulate(42, { overrides });
  assert.equal(traceHash, expected);
  assert.equal(coverage.count("drops"), 0);
  assert.equal(coverage.count("configurationsEntered"), 0);
});

test("simulate: Ctrl-C prints what was found so far and exits 130", async (t) => {
  const child = await startUntilFailure(t);
  const stdout = text(child.stdout);
  child.kill("SIGINT");
  const [code] = (await once(child, "exit")) as [number | null];
  assert.equal(code, 130);
  assert.match(await stdout, /interrupted\nFAILED/u);
  assert.match(savedBy(t, await stdout), /^commit .*replay it: npm run simulate -- --seed \d/msu);
});

test("simulate: a campaign that is cut after a failure has failed", async (t) => {
  const child = await startUntilFailure(t);
  const stdout = text(child.stdout);
  child.kill(TIME_UP_SIGNAL);
  assert.deepEqual(await once(child, "exit"), [1, null]);
  assert.match(savedBy(t, await stdout), /replay it: /u);
});

test("simulate: if a seed crashes its worker thread, the seed is saved with the git commit and a command to replay it", async (t) => {
  const environment = await MutantEnvironment.open({
    rule: "store",
    name: "thread-exits",
    file: "scripts/simulate/worker.ts",
    find: "const result = await simulate(...args);",
    replace: "const result = process.exit(3);",
  });
  t.after(() => environment.close());
  const { stdout, code } = await script("simulate", environment.variables).run(
    "--seed",
    "5",
    "--permissions",
  );
  assert.equal(code, 1);
  const saved = savedBy(t, stdout);
  assert.match(saved, /^commit /mu);
  assert.match(saved, /^seed 5 broke .* its thread exited with code 3$/mu);
  assert.match(saved, /^replay it: npm run simulate -- --seed 5 --permissions$/mu);
});

test("simulate: Ctrl-C removes the temporary folders of the interrupted runs", async () => {
  const parent = dirname(makeSimulationFolder());
  removeOwnSimulationFolders();
  const child = start("--storage", "sqlite", "--seeds", "100000", "--workers", "1");
  const folders = (): string[] =>
    readdirSync(parent).filter((name) => name.startsWith(`quorate-simulation-${child.pid ?? 0}-`));
  await until("the folder of a run", () => folders().length > 0 || child.exitCode !== null, 20);
  child.kill("SIGINT");
  const [code] = (await once(child, "exit")) as [number | null];
  assert.equal(code, 130);
  assert.deepEqual(folders(), []);
});

for (const args of [
  ["--seeds", "0"],
  ["--seeds", "many"],
  ["--minutes", "-1"],
  ["--seed", "1.5"],
  ["--seed", "1", "--seeds", "2"],
  ["--without", "gravity"],
  ["--clients", "0"],
  ["--fabric", "wool"],
  ["--storage", "paper"],
  ["--workers", ""],
  ["--fast"],
  ["stray"],
]) {
  test(`simulate: ${args.join(" ")} is a usage error`, () => {
    assert.throws(() => parseArguments(args), UsageError);
  });
}

test("simulate: a usage error exits with code 2", async () => {
  const { stdout, stderr, code } = await run("--minutes", "-1");
  assert.equal(code, 2);
  assert.equal(stdout, "");
  assert.match(stderr, /^error: .+\n {2}try: {2}npm run simulate -- --help\n$/u);
});
