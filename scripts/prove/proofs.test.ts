import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SKIPPED } from "../terminal/read-options.ts";
import { PROOFS } from "./proofs.ts";

test("the scheduled CI workflow has a job for every verification suite", () => {
  const workflow = readFileSync(
    new URL("../../.github/workflows/proofs.yml", import.meta.url),
    "utf8",
  );
  assert.deepEqual(
    workflow.match(/(?<=^ +- )[a-z-]+$/gmu),
    PROOFS.map(({ name }) => name),
  );
});

test("a proof counts as skipped only if it has checked nothing, and has not failed", () => {
  const terminal = JSON.stringify(import.meta.resolve("../deploy/terminal.ts"));
  const exitCodeOf = (proof: string): number | null =>
    spawnSync(process.execPath, ["-e", `import { report } from ${terminal}; ${proof}`]).status;
  assert.equal(exitCodeOf('report("skipped", "a"); process.exitCode = 0'), SKIPPED);
  assert.equal(exitCodeOf('report("skipped", "a"); report("ok", "b")'), 0);
  assert.equal(exitCodeOf('report("skipped", "a"); process.exitCode = 1'), 1);
});
