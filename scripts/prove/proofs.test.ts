import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SKIPPED } from "../terminal/read-options.ts";
import { drawProofs, PLANTED_BUG_TESTS, PROOFS } from "./proofs.ts";
import { runProof } from "./run-proof.ts";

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

test("the limits of all parts add up to two and a half minutes at most", () => {
  const parts = PROOFS.flatMap(({ part }) => part ?? []);
  const together = Math.max(...parts.map((one) => (one.cores === undefined ? 0 : one.minutes)));
  const alone = parts.reduce((sum, one) => sum + (one.cores === undefined ? one.minutes : 0), 0);
  assert.ok(together + alone <= 2.5, `${together} + ${alone} minutes`);
});

test("each seed draws one part for the spare core, and every part is drawn by some seed", () => {
  const draws = Array.from({ length: PROOFS.length }, (_, seed) => drawProofs(String(seed)));
  for (const drawn of draws) {
    assert.equal(drawn.filter(({ part }) => part?.cores === "spare").length, 1);
  }
  assert.deepEqual(new Set(draws.flat()), new Set(PROOFS.filter(({ part }) => part !== undefined)));
});

test("the seeds that draw the proof bugs reach each planted bug of a file, one at a time", () => {
  const file = "scripts/simulate/proof/election-bugs.test.ts";
  const part = PROOFS.find(({ name }) => name === "bugs")?.part;
  const seeds = Array.from({ length: 1000 }, (_, seed) => String(seed)).filter((seed) =>
    drawProofs(seed).some((proof) => proof.part === part),
  );
  const titles = [0, PLANTED_BUG_TESTS.length].map((round) => {
    const command = part?.command(seeds[round + PLANTED_BUG_TESTS.indexOf(file)] ?? "") ?? [];
    assert.deepEqual(command.slice(0, -1), ["test.ts", "--long", file, "--name"]);
    return command.at(-1) ?? "";
  });
  for (const title of titles) assert.match(title, /^\^simulations catch .*\$$/u);
  assert.notEqual(titles[0], titles[1]);
});

test("a part whose time is up is cut, and one that ends by itself has its own outcome", async () => {
  const time = new AbortController();
  const endless = ["simulate.ts", "--seeds", "100000"];
  const cut = runProof({ command: endless, label: "endless", timeUp: time.signal });
  time.abort();
  assert.equal(await cut, "cut");
  const timeUp = new AbortController().signal;
  assert.equal(await runProof({ command: ["test.ts", "--no"], label: "wrong", timeUp }), "FAIL");
});

test("a proof counts as skipped only if it has checked nothing, and has not failed", () => {
  const terminal = JSON.stringify(import.meta.resolve("../deploy/terminal.ts"));
  const exitCodeOf = (proof: string): number | null =>
    spawnSync(process.execPath, ["-e", `import { report } from ${terminal}; ${proof}`]).status;
  assert.equal(exitCodeOf('report("skipped", "a"); process.exitCode = 0'), SKIPPED);
  assert.equal(exitCodeOf('report("skipped", "a"); report("ok", "b")'), 0);
  assert.equal(exitCodeOf('report("skipped", "a"); process.exitCode = 1'), 1);
});
