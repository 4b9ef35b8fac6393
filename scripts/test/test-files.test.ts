import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PLANTED_BUG_TESTS, LONG_TESTS } from "../prove/proofs.ts";
import { longestFirst, readDurations, saveDurations } from "./durations.ts";
import { findTests, isSystemTest, tierOf } from "./test-files.ts";

const FAST = "packages/node/test/raft/new.test.ts";
const MAIN = "packages/node/test/new-folder/new.test.ts";
const SYSTEM = "packages/cli/test/system/new.test.ts";
const SLOW = "packages/cli/test/system/new.slow.test.ts";

test("test tiers: a test file's tier is determined by its path alone", () => {
  assert.deepEqual([FAST, MAIN, SYSTEM, SLOW].map(tierOf), ["fast", "main", "slow", "slow"]);
});

test("test tiers: npm test includes exactly three system test files", async () => {
  const system = (await findTests()).filter((file) => isSystemTest(file));
  assert.equal(system.filter((file) => tierOf(file) === "main").length, 3);
});

test("every path pattern that selects long tests or planted-bug tests matches at least one test file", async () => {
  const files = await findTests();
  for (const part of [...LONG_TESTS, ...PLANTED_BUG_TESTS]) {
    assert.ok(files.join("\n").includes(part), part);
  }
});

test("test durations: test files are ordered slowest first, and a file with no recorded duration gets an estimate based on its kind", () => {
  const files = [FAST, MAIN, SYSTEM, SLOW];
  assert.deepEqual(longestFirst(files, new Map()), [SLOW, SYSTEM, MAIN, FAST]);
  assert.deepEqual(longestFirst(files, new Map([[FAST, 99]])), [FAST, SLOW, SYSTEM, MAIN]);
});

test("test durations: saving merges new timings with the old ones, and forgets deleted files", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-durations-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const [path, one, other] = [join(folder, "table"), import.meta.filename, import.meta.dirname];
  saveDurations(path, new Map(Object.entries({ [one]: 1, [other]: 2, [FAST]: 3 })));
  saveDurations(path, new Map([[one, 4.26]]));
  assert.deepEqual(Object.fromEntries(readDurations(path)), { [one]: 4.3, [other]: 2 });
});
