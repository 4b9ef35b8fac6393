import assert from "node:assert/strict";
import { test } from "node:test";

import type { ProgressLimits, ProgressState } from "../../src/connection/progress-timeout.ts";
import { ProgressTimeout } from "../../src/connection/progress-timeout.ts";

/** Checks the progress once per simulated second, until the state is no longer `wait`. */
function pollEachSecond(
  limits: ProgressLimits,
  pictureAt: (second: number) => string,
): [ProgressState, number] {
  let nowMs = 0;
  const timeout = new ProgressTimeout(limits, () => nowMs);
  for (let second = 0; second < 1_000; second++) {
    nowMs = second * 1_000;
    const verdict = timeout.check(pictureAt(second));
    if (verdict !== "wait") return [verdict, second];
  }
  return ["wait", 1_000];
}

test("ProgressTimeout: without an overall deadline, keeps waiting as long as progress continues", () => {
  const limits = { stallMs: 5_000, totalMs: null };
  assert.deepEqual(
    pollEachSecond(limits, (second) => String(Math.floor(second / 4))),
    ["wait", 1_000],
  );
});

test("ProgressTimeout: reports a stall after stallMs without progress", () => {
  const limits = { stallMs: 5_000, totalMs: null };
  assert.deepEqual(
    pollEachSecond(limits, (second) => String(Math.min(second, 40))),
    ["stalled", 45],
  );
});

test("ProgressTimeout: expires after totalMs even while there is progress", () => {
  assert.deepEqual(pollEachSecond({ stallMs: 5_000, totalMs: 20_000 }, String), ["expired", 20]);
});

test("ProgressTimeout: time during which the CLI process was suspended does not count as a stall", () => {
  let nowMs = 0;
  const timeout = new ProgressTimeout({ stallMs: 5_000, totalMs: null }, () => nowMs);
  timeout.check("");
  nowMs = 600_000;
  assert.equal(timeout.check(""), "wait");
});
