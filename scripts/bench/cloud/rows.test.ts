import assert from "node:assert/strict";
import { test } from "node:test";
import { CLOUD_ROWS, type CloudMeasurement, type CloudRow, formatCloudTable } from "./rows.ts";

/** The cells after the title, for rounds of Quorate's figure, etcd's, and Quorate's failures. */
function cellsOf(figure: CloudRow["figure"], rounds: readonly (readonly number[])[]): string[] {
  const row = CLOUD_ROWS.find((one) => one.figure === figure);
  assert.ok(row !== undefined);
  const none = { perSecond: 0, p50Ms: 0, p99Ms: 0, maxMs: 0, failed: 0, clientUs: 0 };
  const measured = rounds.flatMap(([ours = 0, theirs = 0, failed = 0]): CloudMeasurement[] => [
    { row, system: "Quorate", figures: { ...none, [figure]: ours, failed } },
    { row, system: "etcd", figures: { ...none, [figure]: theirs } },
  ]);
  const lastLine = formatCloudTable(measured).split("\n").at(-1) ?? "";
  return lastLine.slice(2, -2).split(" | ").slice(1);
}

const ROUNDS = [
  [3000, 1000],
  [1000, 2000],
  [2000, 500],
];

test("a higher rate gives a ratio above 1, with the range of the rounds", () => {
  assert.deepEqual(cellsOf("perSecond", ROUNDS), ["2,000/s", "1,000/s", "2.00 (0.50 to 4.00)"]);
});

test("a longer latency gives a ratio below 1", () => {
  assert.deepEqual(cellsOf("maxMs", ROUNDS), ["2,000 ms", "1,000 ms", "0.50 (0.25 to 2.00)"]);
});

test("failed requests show beside the figure", () => {
  assert.deepEqual(cellsOf("p50Ms", [[5, 5, 2]]).slice(0, 2), ["5 ms, 2 FAILED", "5 ms"]);
});
