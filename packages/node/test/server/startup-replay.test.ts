import assert from "node:assert/strict";
import { test } from "node:test";
import { StartupReplay } from "../../src/membership/startup-replay.ts";
import { SimClock } from "./sim-clock.ts";

function linesOfReplay(entryMs: number): string[] {
  const clock = new SimClock();
  const lines: string[] = [];
  const log = { info: (_facts: unknown, text?: string) => void lines.push(text ?? "") };
  const replay = new StartupReplay(clock, log, { lastApplied: 10, commitIndex: 30 });
  clock.pass(5000);
  for (let index = 11; index <= 40; index += 1) {
    clock.pass(entryMs);
    replay.onApplied(index);
  }
  return lines;
}

test("startup: a node reports a slow replay of its Raft log, but not a fast one", () => {
  assert.deepEqual(linesOfReplay(50), []);
  assert.deepEqual(linesOfReplay(200), [
    "replaying 20 log entries before connecting to peers; a restart would begin again",
    "replayed 20 log entries in 3800 ms",
  ]);
});
