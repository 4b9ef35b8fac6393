import assert from "node:assert/strict";
import { test } from "node:test";
import { mismatchedFigures } from "./figures.ts";

const README = `## Figures

| workload | per second |
| --- | --: |
| put, 256 clients | 30,400 |
| get, 256 clients | 83,700 |
`;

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

test("README figures: the check passes when the README quotes only some rows and columns of the performance page", () => {
  assert.deepEqual(mismatchedFigures(README, PERFORMANCE), []);
});

test("README figures: when a number differs between the README and the performance page, the error shows both values", () => {
  assert.deepEqual(mismatchedFigures(README.replace("83,700", "102,800"), PERFORMANCE), [
    'README.md: claims 102,800 for "get, 256 clients" in "per second", but docs/reference/performance.md has 83,700',
  ]);
});

test("checking the README's benchmark numbers fails if an expected heading or table row has been renamed", () => {
  assert.deepEqual(mismatchedFigures(README.replace("Figures", "Speed"), PERFORMANCE), [
    'README.md: no table under "Figures"',
  ]);
  assert.match(
    mismatchedFigures(README, PERFORMANCE.replace("put,", "write,")).join(),
    /no such figure/u,
  );
});
