import assert from "node:assert/strict";
import { test } from "node:test";
import { mismatchedFigures } from "./figures.ts";

const README = `With 256 clients: 30,400 writes per second, and 83,700 linearizable
reads per second. Writes resume 30 ms after the leader is killed.`;

const PERFORMANCE = `
| workload               | p99 | per second |
| ---------------------- | --: | ---------: |
| put, 256 clients       |  60 |     30,400 |
| stale get, 256 clients |   7 |    102,800 |
| get, 256 clients       |   8 |     83,700 |

| event                | p50   |
| -------------------- | ----- |
| the leader is killed | 30 ms |
`;

test("README figures: the check passes if the README's numbers match the performance page, however the lines are wrapped", () => {
  assert.deepEqual(mismatchedFigures(README, PERFORMANCE), []);
});

test("README figures: a figure that differs from the performance page is reported with both values", () => {
  assert.deepEqual(mismatchedFigures(README.replace("83,700", "102,800"), PERFORMANCE), [
    "README.md: claims 102,800 linearizable reads per second, but docs/reference/performance.md has 83,700",
  ]);
});

test("README figures: rewording the README or the performance page fails the check instead of disabling it", () => {
  assert.deepEqual(mismatchedFigures(README.replace("writes per", "puts per"), PERFORMANCE), [
    'README.md: no figure for "writes per second"',
  ]);
  assert.deepEqual(mismatchedFigures(README, PERFORMANCE.replace("p50", "median")), [
    'docs/reference/performance.md: no figure for "the leader is killed" in "p50"',
  ]);
});
