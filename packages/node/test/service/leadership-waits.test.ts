import assert from "node:assert/strict";
import { test } from "node:test";
import { LEADERSHIP_WAIT_MAX_MS, LeadershipWaits } from "../../src/service/leadership-waits.ts";
import { SimClock } from "../server/sim-clock.ts";

function waiting() {
  const clock = new SimClock();
  const waits = new LeadershipWaits(clock);
  const told: [string, number][] = [];
  const add = (name: string, waitMs: number): void =>
    waits.add(waitMs, () => told.push([name, clock.nowMs()]));
  return { clock, waits, told, add };
}

test("LeadershipWaits: a wait ends when the node becomes leader, or immediately if it already is", () => {
  const { clock, waits, told, add } = waiting();
  add("before", 50);
  waits.onStep(false);
  clock.pass(20);
  waits.onStep(true);
  waits.onStep(true);
  add("after", 50);
  clock.pass(100);
  assert.deepEqual(told, [
    ["before", 20],
    ["after", 20],
  ]);
});

test("LeadershipWaits: a request waits for the node to become leader until its timeout, which is capped at a fixed maximum", () => {
  const { clock, waits, told, add } = waiting();
  waits.onStep(true);
  waits.onStep(false);
  add("short", 50);
  add("endless", 1e15);
  clock.pass(2 * LEADERSHIP_WAIT_MAX_MS);
  waits.onStep(true);
  assert.deepEqual(told, [
    ["short", 50],
    ["endless", LEADERSHIP_WAIT_MAX_MS],
  ]);
});
