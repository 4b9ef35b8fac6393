import assert from "node:assert/strict";
import { test } from "node:test";
import { SilenceWatch } from "../../src/handlers/parent/silence-watch.ts";
import { SimClock } from "../server/sim-clock.ts";

function startWatch() {
  const clock = new SimClock();
  const state = { pausedMs: 0, isSilent: false };
  // A paused node sees its clock jump, while none of its timers fires.
  const nodeClock = {
    nowMs: () => clock.nowMs() + state.pausedMs,
    after: clock.after.bind(clock),
    soon: clock.soon.bind(clock),
  };
  const watch = new SilenceWatch(nodeClock, () => {
    state.isSilent = true;
  });
  watch.setWaiting(true);
  const isSilentAfter = (durationMs: number): boolean => {
    clock.pass(durationMs);
    return state.isSilent;
  };
  return { watch, state, isSilentAfter };
}

test("silence watch: a process has 15 s for its first report", () => {
  const { isSilentAfter } = startWatch();
  assert.deepEqual([isSilentAfter(14_900), isSilentAfter(200)], [false, true]);
});

test("silence watch: a batch may take any time while its process reports, and 5 s without", () => {
  const { watch, isSilentAfter } = startWatch();
  for (let reports = 0; reports < 100; reports++) {
    watch.noteReport();
    assert.equal(isSilentAfter(4000), false);
  }
  assert.equal(isSilentAfter(1300), true);
});

test("silence watch: neither the node's own pause counts, nor a time in which it waits for nothing", () => {
  const { watch, state, isSilentAfter } = startWatch();
  watch.noteReport();
  state.pausedMs = 3_600_000;
  assert.equal(isSilentAfter(1000), false);
  watch.setWaiting(false);
  assert.equal(isSilentAfter(60_000), false);
  watch.setWaiting(true);
  assert.equal(isSilentAfter(5000), true);
});
