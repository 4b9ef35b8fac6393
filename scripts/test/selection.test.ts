import assert from "node:assert/strict";
import { test } from "node:test";
import { describeLeftOut, isThorough, selectTiers, type TestSelection } from "./selection.ts";

function select(flags: Partial<TestSelection>, ...paths: string[]): string {
  const selection = { fast: false, slow: false, all: false, long: false, changed: false, ...flags };
  const inputs = isThorough(selection, paths) ? "all inputs" : "a sample";
  return `${selectTiers(selection, paths).join(" ")}, ${inputs}`;
}

test("test selection: --changed and --since run slow tests and all inputs only when asked", () => {
  for (const flags of [{}, { changed: true }, { since: "HEAD~3" }]) {
    assert.equal(select(flags), "fast main, a sample");
    assert.equal(select({ ...flags, fast: true }), "fast, a sample");
    assert.equal(select({ ...flags, slow: true }), "slow, all inputs");
    assert.equal(select({ ...flags, all: true }), "fast main slow, all inputs");
    assert.equal(select({ ...flags, long: true }), "fast main slow proof, all inputs");
    assert.equal(select(flags, "raft"), "fast main slow, all inputs");
  }
});

test("test selection: affected files that do not run are counted by tier", () => {
  const files = ["a.test.ts", "b.slow.test.ts", "c/system/d.test.ts", "e/proof/f.test.ts"];
  assert.equal(
    describeLeftOut(files, ["fast", "main"], "--changed"),
    "affected test files left out: 2 slow. To include them: npm test -- --all --changed\n",
  );
  assert.match(describeLeftOut(files, ["fast"], "--since v1"), /1 main, 2 slow\..* --since v1\n/u);
  assert.equal(describeLeftOut(files, ["fast", "main", "slow"], "--changed"), "");
});
