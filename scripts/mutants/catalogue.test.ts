import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readRuleTests } from "../rules/rule-tests.ts";
import { MUTANTS } from "./catalogue/index.ts";
import { TORN_SNAPSHOT } from "./catalogue/simulator.ts";
import { ROOT } from "./environment.ts";

test("mutation testing: each mutant matches exactly one place in the source file and names an existing test file", () => {
  const unfit = [...MUTANTS, TORN_SNAPSHOT].flatMap(({ name, file, find, replace, test: own }) => {
    assert.notEqual(find, replace, name);
    assert.ok(own === undefined || existsSync(join(ROOT, own)), name);
    const count = readFileSync(join(ROOT, file), "utf8").split(find).length - 1;
    return count === 1 ? [] : [`${name}: ${count} times in ${file}`];
  });
  assert.deepEqual(unfit, []);
});

test("mutation testing: every documented rule that has tests also has a mutant", async () => {
  const names = [...(await readRuleTests()).keys()];
  const broken = new Set(MUTANTS.flatMap(({ rule }) => (rule === "store" ? [] : [String(rule)])));
  assert.deepEqual([...broken].sort(), names.sort());
});
