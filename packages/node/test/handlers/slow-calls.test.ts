import assert from "node:assert/strict";
import { test } from "node:test";
import { SlowCalls } from "../../src/handlers/parent/slow-calls.ts";

test("slow calls: the handler that took the most time in the last minute is named, and hiccups are not", () => {
  const calls = new SlowCalls("command");
  const note = (name: string, count: number, durationMs: number, atMs: number): void => {
    for (let n = 0; n < count; n++) calls.note(Buffer.from(name), durationMs, atMs);
  };
  note("fast", 10_000, 19, 0);
  note("hiccup", 3, 200, 0);
  assert.equal(calls.worst(0), null);
  note("often", 100, 30, 0);
  note("once", 1, 300, 30_000);
  assert.deepEqual(calls.worst(59_000), { kind: "command", name: "often", longestMs: 30 });
  assert.deepEqual(calls.worst(60_000), { kind: "command", name: "once", longestMs: 300 });
  assert.equal(calls.worst(90_000), null);
});
