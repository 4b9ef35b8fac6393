import assert from "node:assert/strict";
import { test } from "node:test";
import { BusyPoll } from "../../src/clients/busy-poll.ts";
import { SimClock } from "../server/sim-clock.ts";

/** The turns that the loop stays awake after the last of 100 reads. */
function turnsAfter(gapMs: number, clients: readonly object[]): number {
  const clock = new SimClock();
  const soon = clock.soon.bind(clock);
  let turns = 0;
  clock.soon = (fn) => {
    turns += 1;
    soon(fn);
  };
  const poll = new BusyPoll(clock);
  for (let read = 0; read < 100; read += 1) {
    turns = 0;
    poll.asked(clients[read % clients.length] ?? {});
    clock.pass(gapMs);
  }
  clock.pass(1000);
  return turns;
}

test("BusyPoll: stays awake for a moment for one quick reader, and not for a slow one or for several", () => {
  assert.equal(turnsAfter(0.05, [{}]), 64);
  assert.equal(turnsAfter(0.5, [{}]), 0);
  assert.equal(turnsAfter(0.05, [{}, {}]), 0);
});
