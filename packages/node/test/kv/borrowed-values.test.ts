import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeKeptEntries, encodeEntries, markLasting, unpackRecords } from "@quorate/wire";
import type { LogEntry } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, rangeAt, readAll } from "./store-under-test.ts";

const LARGE = 100_000;

function valueOf(index: number, sizeBytes = LARGE): Uint8Array {
  return Uint8Array.from({ length: sizeBytes }, (_, at) => (at + index) % 251);
}

function put(index: number, key: string, sizeBytes = LARGE): LogEntry {
  const data = encodeCommand({ kind: "put", key: bytes(key), value: valueOf(index, sizeBytes) });
  return { index, term: 1, kind: "command", data };
}

function lasting(entry: LogEntry): LogEntry {
  markLasting(entry.data);
  return entry;
}

test("KvStateMachine: sharing memory with the Raft log does not change the state hash or the snapshot", () => {
  const [copying, borrowing] = [new KvStateMachine(), new KvStateMachine()];
  const entries = [put(1, "a"), put(2, "small", 10), put(3, "bb"), put(4, "a")];
  const records = encodeEntries(entries);
  const kept = decodeKeptEntries(records);
  records.fill(0);
  for (const entry of kept) borrowing.apply(entry);
  for (const entry of entries) {
    copying.apply(entry);
    entry.data.fill(0);
  }
  assert.equal(copying.borrowedBytes, 0);
  const value = borrowing.read(bytes("bb"))?.value;
  assert.deepEqual(value, valueOf(3));
  assert.ok(value.buffer === kept[2]?.data.buffer, "it was copied");
  assert.ok(value.buffer.byteLength < 1.1 * LARGE, "it holds on to other entries");
  assert.equal(borrowing.stateHash(), copying.stateHash());
  assert.deepEqual(readAll(borrowing.snapshot()), readAll(copying.snapshot()));
});

test("KvStateMachine: borrowedBytes measures the memory that stored values share with the Raft log", () => {
  const store = new KvStateMachine();
  store.apply(lasting(put(1, "a")));
  store.apply(lasting(put(2, "b")));
  assert.equal(store.borrowedBytes, 2 * (LARGE + 1));
  store.apply(put(3, "a", 1));
  store.apply(put(4, "a", 1));
  assert.equal(store.borrowedBytes, LARGE + 1);
  store.snapshot().release();
  assert.equal(store.borrowedBytes, 0);
  const { reservedBytes } = store;
  store.apply(put(5, "b", 1));
  store.apply(put(6, "b", 1));
  assert.equal(store.borrowedBytes, 0);
  assert.ok(store.reservedBytes <= reservedBytes - LARGE);
});

test("KvStateMachine: the grownBytes counter ignores key-value pairs smaller than 1 KiB", () => {
  const store = new KvStateMachine();
  store.apply(put(1, "a", 1023));
  store.apply(put(2, "b", 1022));
  store.apply(put(3, "c", 4095));
  assert.equal(store.grownBytes, 1024 + 4096);
  for (let index = 4; index < 10; index++) store.apply(put(index, "c", 1));
  assert.equal(store.grownBytes, 1024);
});

test("KvStateMachine: the state growth counter (grownBytes) is reset when a snapshot is taken or restored", () => {
  const [writer, reader] = [new KvStateMachine(), new KvStateMachine()];
  writer.apply(put(1, "a", 4095));
  reader.apply(put(1, "other", 4095));
  const restorer = reader.restore();
  restorer.write(readAll(writer.snapshot()));
  restorer.finish();
  for (const store of [writer, reader]) {
    assert.equal(store.grownBytes, 0);
    for (let index = 2; index < 5; index++) store.apply(put(index, "a", 1));
    assert.equal(store.grownBytes, 0);
    // It takes the room that the old value has left.
    store.apply(put(5, "b", 8191));
    assert.equal(store.grownBytes, 4096);
  }
});

test("KvStateMachine: a range read in the packed format correctly returns a value that shares memory with the Raft log", () => {
  const store = new KvStateMachine();
  store.apply(lasting(put(1, "a")));
  store.apply(put(2, "b", 10));
  assert.equal(store.borrowedBytes, LARGE + 1);
  const part = store.readRange({ ...rangeAt("a", 0), rangeEnd: bytes("c"), wantsPacked: true });
  assert.ok(!("code" in part) && part.packed !== undefined);
  assert.deepEqual(
    unpackRecords(part.packed).map(({ key, value }) => [key, value]),
    [
      [bytes("a"), valueOf(1)],
      [bytes("b"), valueOf(2, 10)],
    ],
  );
});
