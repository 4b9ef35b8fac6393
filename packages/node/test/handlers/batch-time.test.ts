import assert from "node:assert/strict";
import { test } from "node:test";
import { BatchTime } from "../../src/handlers/child/batch-time.ts";

test("batch time: waiting for keys and looking ahead leave a batch its time", () => {
  const time = new BatchTime();
  assert.ok(time.mayRun(false, 0));
  time.noteTrip(50);
  assert.deepEqual(
    [51, 61, 62].map((nowMs) => time.mayRun(true, nowMs)),
    [true, true, false],
  );
  time.noteTrip(40);
  assert.deepEqual(
    [102, 111, 112].map((nowMs) => time.mayRun(false, nowMs)),
    [true, true, false],
  );
});

test("batch time: a call that computes long, or makes many trips, is the last of its batch", () => {
  for (const tripCount of [1, 100]) {
    const time = new BatchTime();
    time.mayRun(false, 0);
    for (let n = 0; n < tripCount; n++) time.noteTrip(3);
    assert.deepEqual(
      [time.mayRun(true, 300), time.mayRun(false, 300), time.lastCallMs(300)],
      [false, false, 300],
    );
  }
});

test("batch time: a call is not slow because its node was paused", () => {
  const time = new BatchTime();
  time.mayRun(false, 0);
  time.noteTrip(1);
  time.noteTrip(4000);
  assert.equal(time.lastCallMs(4003), 8);
});
