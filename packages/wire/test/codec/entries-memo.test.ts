import assert from "node:assert/strict";
import test from "node:test";

import { encodeEntriesCached } from "../../src/protocol/codec/entries-memo.ts";
import type { AppendEntries, LogEntry } from "../../src/index.ts";
import { decodeBody, encodeEntries, encodeFrame } from "../../src/index.ts";

function entry(index: number, byte = 1): LogEntry {
  return { index, term: 1, kind: "command", data: new Uint8Array(300).fill(byte) };
}

function appendEntries(entries: readonly LogEntry[]): AppendEntries {
  return {
    type: "AppendEntries",
    term: 1,
    leaderId: "n1",
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries,
    leaderCommit: 0,
    round: 0,
  };
}

test("entry encoding cache: entries sent to several followers are encoded once, even with heartbeats in between", () => {
  const run = [entry(1), entry(2)];
  const first = encodeEntriesCached(run);
  assert.equal(encodeEntriesCached(run), first);
  assert.equal(encodeEntriesCached([...run]), first);
  assert.equal(encodeEntriesCached([]).length, 0);
  assert.equal(encodeEntriesCached(run), first);
  assert.deepEqual(first, encodeEntries(run));
});

test("entry encoding cache: batches that differ in any entry are encoded separately", () => {
  const run = [entry(1), entry(2), entry(3)];
  encodeEntriesCached(run);
  for (const offset of run.keys()) {
    const other = run.with(offset, entry(offset + 1, 9));
    assert.deepEqual(encodeEntriesCached(other), encodeEntries(other));
    assert.deepEqual(encodeEntriesCached(run), encodeEntries(run));
  }
  assert.deepEqual(encodeEntriesCached(run.slice(0, 2)), encodeEntries(run.slice(0, 2)));
});

test("entry encoding cache: an array that was modified after encoding is encoded again", () => {
  const run = [entry(1), entry(2)];
  encodeEntriesCached(run);
  run.push(entry(3));
  assert.deepEqual(encodeEntriesCached(run), encodeEntries(run));
});

test("entry encoding cache: two frames of the same entries share no memory", () => {
  const message = appendEntries([entry(1), entry(2)]);
  const [first, second] = [encodeFrame(message), encodeFrame(message)];
  const expected = new Uint8Array(first);
  second.fill(0xff);
  assert.deepEqual(first, expected);
  assert.deepEqual(decodeBody(encodeFrame(message).subarray(4)), message);
});

test("entry encoding cache: a batch that fails to encode does not evict the cached batch", () => {
  const run = [entry(1)];
  const records = encodeEntriesCached(run);
  assert.throws(() => encodeEntriesCached([entry(0)]));
  assert.equal(encodeEntriesCached(run), records);
});
