import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import { MajorityClock } from "../../src/service/writes/majority-clock.ts";
import { PeerClock } from "../../src/transport/peer-clock.ts";
import { SimClock } from "../server/sim-clock.ts";

const NOON = 1_800_000_000_000;
const HOUR = 3_600_000;

/** How far both times of n1's clock are ahead of noon. An error of null is a clock that was never read. */
function timesOf(errorsMs: (number | null)[], votersOutgoing: string[] = []): (number | null)[] {
  const ids = errorsMs.map((_, at) => `n${at + 1}`);
  const clock = new MajorityClock({
    nodeId: "n1",
    configuration: () => ({ ...configurationOf({ voters: ids }), votersOutgoing }),
    wallMs: () => NOON + (errorsMs[0] ?? 0),
    wallClockOf: (id) => {
      const errorMs = errorsMs[ids.indexOf(id)] ?? null;
      return errorMs === null ? null : { earliestMs: NOON + errorMs, latestMs: NOON + errorMs };
    },
  });
  const reachedMs = clock.reachedMs();
  return [reachedMs === null ? null : reachedMs - NOON, clock.notPassedMs() - NOON];
}

test("majority clock: a minority of wrong clocks moves neither time, even with the leader's", () => {
  for (const errorMs of [HOUR, -HOUR]) {
    assert.deepEqual(timesOf([errorMs, 0, 0]), [0, 0]);
    assert.deepEqual(timesOf([0, errorMs, 0]), [0, 0]);
    assert.deepEqual(timesOf([errorMs, 0, errorMs, 0, 0]), [0, 0]);
  }
});

test("majority clock: where it cannot tell which clock is wrong, keys live longer", () => {
  assert.deepEqual(timesOf([HOUR, 0, null]), [0, HOUR]);
  assert.deepEqual(timesOf([-HOUR, 0, null]), [-HOUR, 0]);
  assert.deepEqual(timesOf([HOUR, 0]), [0, HOUR]);
  assert.deepEqual(timesOf([HOUR, 0, 0], ["n1"]), [0, HOUR]);
});

test("majority clock: without enough readings nothing expires, and a lone voter trusts itself", () => {
  assert.deepEqual(timesOf([HOUR, null, null]), [null, HOUR]);
  assert.deepEqual(timesOf([HOUR]), [HOUR, HOUR]);
});

test("majority clock: a slow Pong neither dates a key nor expires it early", () => {
  const time = new SimClock();
  const peer = new PeerClock(time);
  peer.record(NOON - 300, 400);
  time.pass(1000);
  let errorMs = 0;
  const clock = new MajorityClock({
    nodeId: "n1",
    configuration: () => configurationOf({ voters: ["n1", "n2", "n3"] }),
    wallMs: () => NOON + 1000 + errorMs,
    wallClockOf: () => peer.read(),
  });
  assert.deepEqual([clock.reachedMs(), clock.notPassedMs()], [NOON + 1000, NOON + 1000]);
  for (errorMs of [HOUR, -HOUR]) {
    assert.deepEqual([clock.reachedMs(), clock.notPassedMs()], [NOON + 699, NOON + 1101]);
  }
});
