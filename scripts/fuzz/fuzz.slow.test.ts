import assert from "node:assert/strict";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { UsageError } from "../terminal/read-options.ts";
import { script } from "../terminal/run-script.ts";
import { parseArguments } from "./arguments.ts";
import { FuzzRun } from "./fuzz-run.ts";

const { run, start } = script("fuzz");

test("fuzz: --input replays a single input against a target", async () => {
  const { stdout, code } = await run("--target", "hellos", "--input", "91");
  assert.equal(stdout, "hellos: no failure\n");
  assert.equal(code, 0);
});

test("fuzz: an unknown target exits with code 2", async () => {
  const args = ["--target", "everything", "--workers", "1", "--json"];
  const { stdout, code } = await run(...args);
  assert.equal(code, 2, stdout);
});

for (const args of [
  ["--minutes", "0"],
  ["--minutes", "soon"],
  ["--input", "00"],
  ["--target", "frames", "--input", "0"],
  ["--target", "frames", "--input", "@/nowhere"],
  ["--fast"],
]) {
  test(`fuzz: ${args.join(" ")} is a usage error`, () => {
    assert.throws(() => parseArguments(args), UsageError);
  });
}

test("fuzz: an input that hangs is reported, and its worker thread is terminated", async () => {
  const found: string[] = [];
  const fuzzing = new FuzzRun({
    seed: "hang",
    workers: 1,
    targets: null,
    targetsModule: new URL("./hanging-targets.ts", import.meta.url).href,
    hangMs: 2000,
    onFinding: ({ target, what, input }) => {
      found.push(`${target} ${what}: ${Buffer.from(input).toString("hex")}`);
    },
  });
  await fuzzing.run(120_000);
  assert.deepEqual(found, ["hanging does not end within 2 s: 0701"]);
});

test("fuzz: Ctrl-C prints the results so far and exits with code 130", async () => {
  const child = start("--target", "hellos", "--workers", "1");
  const stdout = text(child.stdout);
  await once(child.stderr, "data");
  child.kill("SIGINT");
  const [code] = (await once(child, "exit")) as [number | null];
  assert.equal(code, 130);
  assert.match(await stdout, /interrupted\n(?:nothing broke|\d+ findings)\n$/u);
});
