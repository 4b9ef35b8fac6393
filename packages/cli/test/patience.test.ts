import assert from "node:assert/strict";
import { test } from "node:test";

import type { PatienceLimits, Verdict } from "../src/cluster/patience.ts";
import { Patience } from "../src/cluster/patience.ts";

/** Looks once a second, at one picture after the other, until a verdict other than `wait`. */
function judgeEach(
  limits: PatienceLimits,
  pictureAt: (second: number) => string,
): [Verdict, number] {
  let nowMs = 0;
  const patience = new Patience(limits, () => nowMs);
  for (let second = 0; second < 1_000; second++) {
    nowMs = second * 1_000;
    const verdict = patience.judge(pictureAt(second));
    if (verdict !== "wait") return [verdict, second];
  }
  return ["wait", 1_000];
}

test("patience: what moves is waited for without an end", () => {
  const limits = { stillMs: 5_000, longestMs: null };
  assert.deepEqual(
    judgeEach(limits, (second) => String(Math.floor(second / 4))),
    ["wait", 1_000],
  );
});

test("patience: what has not moved for long enough stands still, wherever it is", () => {
  const limits = { stillMs: 5_000, longestMs: null };
  assert.deepEqual(
    judgeEach(limits, (second) => String(Math.min(second, 40))),
    ["still", 45],
  );
});

test("patience: the longest time is the end, also of what moves", () => {
  assert.deepEqual(judgeEach({ stillMs: 5_000, longestMs: 20_000 }, String), ["late", 20]);
});

test("patience: time in which the command itself was paused does not count as a standstill", () => {
  let nowMs = 0;
  const patience = new Patience({ stillMs: 5_000, longestMs: null }, () => nowMs);
  patience.judge("");
  nowMs = 600_000;
  assert.equal(patience.judge(""), "wait");
});
