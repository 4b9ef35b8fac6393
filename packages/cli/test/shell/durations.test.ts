import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { formatDuration, parseDuration } from "../../src/shell/durations.ts";

test("parseDuration: reads a number with a unit", () => {
  assert.equal(parseDuration("500ms"), 500);
  assert.equal(parseDuration("5s"), 5_000);
  assert.equal(parseDuration("1.5m"), 90_000);
  assert.equal(parseDuration("24h"), 86_400_000);
  assert.equal(parseDuration("0s"), 0);
});

test("parseDuration: accepts spaces, decimal commas, full-width characters and combined units", () => {
  for (const [text, durationMs] of [
    ["5 s", 5_000],
    ["+5S\r\n", 5_000],
    ["1,5s", 1_500],
    ["0,250s", 250],
    ["1_000ms", 1_000],
    ["５ｓ", 5_000],
    ["5min", 300_000],
    ["3 min 2 s", 182_000],
    ["2 h 5 min", 7_500_000],
    ["1h30m", 5_400_000],
  ] as const) {
    assert.equal(parseDuration(text), durationMs, text);
  }
});

test("parseDuration: refuses a bare number, signs, unknown units and more than a day", () => {
  const wrong = ["", "5", "-5s", "5d", "s", "1e3s", "Infinitys", "25h", "5s5s", "2s 3min", "5s 5"];
  for (const text of [...wrong, "1,500ms", "1 000ms", "5 s x", "23h 61m"]) {
    assert.equal(parseDuration(text), null, text);
  }
});

test("parseDuration: reads long units, and more than a day if the caller allows it", () => {
  assert.equal(parseDuration("1 Hour 30 minutes"), 5_400_000);
  assert.equal(parseDuration("2w 1d", Infinity), 15 * 86_400_000);
  for (const text of ["6mo", "6 months", "1y"]) assert.equal(parseDuration(text, Infinity), null);
});

test("parseDuration: refuses the unit M, which could mean minutes or months", () => {
  for (const text of ["6M", "6 M", "1.5M", "1h6M", "6M30s", "６Ｍ"]) {
    assert.throws(() => parseDuration(text, Infinity), /minutes or months/u, text);
  }
  assert.deepEqual(
    ["6m", "6Min", "6MS"].map((text) => parseDuration(text)),
    [360_000, 360_000, 6],
  );
});

test("parseDuration: accepts any whole number of milliseconds up to one day", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 86_400_000 }), (durationMs) => {
      assert.equal(parseDuration(`${durationMs}ms`), durationMs);
    }),
  );
});

test("parseDuration: round-trips the output of formatDuration, up to rounding", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 86_000_000 }), (durationMs) => {
      const readMs = parseDuration(formatDuration(durationMs));
      assert.ok(readMs !== null && Math.abs(readMs - durationMs) <= Math.max(50, durationMs / 100));
    }),
  );
});

test("formatDuration: picks a suitable unit, even when rounding crosses a unit boundary", () => {
  assert.equal(formatDuration(0.42), "0.4 ms");
  assert.equal(formatDuration(9.96), "10 ms");
  assert.equal(formatDuration(83.4), "83 ms");
  assert.equal(formatDuration(999.7), "1 s");
  assert.equal(formatDuration(1_249), "1.2 s");
  assert.equal(formatDuration(5_000), "5 s");
  assert.equal(formatDuration(59_990), "1 min 0 s");
  assert.equal(formatDuration(182_000), "3 min 2 s");
  assert.equal(formatDuration(7_500_000), "2 h 5 min");
});
