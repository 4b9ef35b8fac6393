import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { after, test } from "node:test";
import type { TestRef } from "../rules/rule-tests.ts";
import { MUTANT_VARIABLE, ROOT } from "./environment.ts";
import { titlePattern, tryMutant } from "./try-mutant.ts";

// The tests of a try run in processes of their own: they are not part of this one.
delete process.env["NODE_TEST_CONTEXT"];

const folder = mkdtempSync(join(tmpdir(), "quorate-control-"));
after(() => rmSync(folder, { recursive: true }));

const SUBJECT = join(folder, "subject.ts");
writeFileSync(SUBJECT, "export const answer = 42;\n");

const file = relative(ROOT, SUBJECT);
const MUTANT = { rule: 1, name: "another-answer", file, find: "42", replace: "43" };
const IS_BROKEN = `process.env["${MUTANT_VARIABLE}"] !== undefined`;

/** A test file that loads the subject; its one test does as `body` says. */
function testThat(name: string, body: string): readonly TestRef[] {
  const path = join(folder, `${name}.test.ts`);
  const imports = 'import { test } from "node:test";\nimport { answer } from "./subject.ts";\n';
  writeFileSync(
    path,
    `${imports}test("the fixture test passes", () => { void answer; ${body} });\n`,
  );
  return [{ file: relative(ROOT, path), title: "the fixture test passes" }];
}

test("mutation testing: a mutant counts as caught if it makes a passing test fail", async () => {
  const noticing = testThat("noticing", 'if (answer !== 42) throw new Error("another");');
  assert.equal((await tryMutant(MUTANT, noticing)).kind, "caught");
  assert.equal((await tryMutant(MUTANT, testThat("blind", ""))).kind, "missed");
});

test("mutation testing: a mutant is reported as unusable if its test already fails on the original code", async () => {
  const attempt = await tryMutant(MUTANT, testThat("red", 'throw new Error("anyway");'));
  assert.ok(attempt.kind === "unfit" && attempt.why.endsWith("is red anyway"));
});

test("mutation testing: a mutant does not count as caught if the test also exits nonzero on the unmutated code", async () => {
  const anyway = await tryMutant(MUTANT, testThat("anyway", "process.exitCode = 3;"));
  assert.equal(anyway.kind, "unfit");
  const leaves = testThat("broken", `if (${IS_BROKEN}) process.exitCode = 3;`);
  assert.equal((await tryMutant(MUTANT, leaves)).kind, "caught");
});

test("mutation testing: a mutant is reported as unusable if the code that it replaces is not found", async () => {
  const attempt = await tryMutant({ ...MUTANT, find: "41" }, testThat("unfit", ""));
  assert.ok(attempt.kind === "unfit" && attempt.why.includes("0 times"), JSON.stringify(attempt));
});

test("mutation testing: titlePattern matches a templated test title, regardless of the placeholder values", () => {
  const pattern = new RegExp(titlePattern("Vote: a log of [${a.join(`, `)}] is (${b}) read"), "u");
  assert.match("Vote: a log of [1, 2] is (never) read", pattern);
  assert.doesNotMatch("Vote: a log of [1, 2] is never read", pattern);
});
