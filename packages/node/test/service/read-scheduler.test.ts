import assert from "node:assert/strict";
import { test } from "node:test";
import { READ_BUDGET_MS, ReadScheduler } from "../../src/api/native/read-scheduler.ts";

test("ReadScheduler: a client with one request is served promptly while 30 other clients flood the node", () => {
  let nowMs = 0;
  let soon: (() => void)[] = [];
  const reads = new ReadScheduler({
    nowMs: () => nowMs,
    soon: (fn) => void soon.push(fn),
    after: () => assert.fail("it needs no timer"),
  });
  const send = (frames: number) => {
    const reader = {
      frames,
      resume: () => {
        for (; reader.frames > 0 && reads.hasTime(); reader.frames--) nowMs += 0.1;
        if (reader.frames > 0) reads.add(reader);
        reads.endBatch();
      },
    };
    reader.resume();
    return reader;
  };
  const floods = Array.from({ length: 30 }, () => send(1000));
  const modest = send(1);
  let turns = 0;
  for (let startMs = 0; soon.length > 0; startMs = nowMs) {
    const due = soon;
    soon = [];
    for (const fn of due) fn();
    assert.ok(nowMs - startMs <= 2 * READ_BUDGET_MS + 1, `a turn of ${nowMs - startMs} ms`);
    if (++turns === 2) assert.equal(modest.frames, 0);
  }
  assert.ok(floods.every(({ frames }) => frames === 0));
});
