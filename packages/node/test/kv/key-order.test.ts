import assert from "node:assert/strict";
import { test } from "node:test";

import { rangeAt, storeAt, type StoreUnderTest } from "./store-under-test.ts";

const KEYS = 3000;
const ALL = Array.from({ length: KEYS }, (_, at) => `key-${String(at).padStart(4, "0")}`);
/** Visits every number below KEYS once: they have no common factor. */
const MIXED = ALL.map((_, at) => ALL[(at * 1009) % KEYS] ?? "");

function keysFrom(store: StoreUnderTest, first: string): string[] {
  const range = { ...rangeAt(first, 0), rangeEnd: new Uint8Array([0]), keysOnly: true };
  const transaction = { compare: [], success: [range], failure: [] };
  const result = store.apply({ kind: "txn", transaction });
  assert.ok(result.kind === "txnAnswer");
  const [answer] = result.answer.responses;
  assert.ok(answer?.kind === "range");
  return answer.kvs.map((record) => Buffer.from(record.key).toString());
}

const ORDERS = { upwards: ALL, downwards: ALL.toReversed(), mixed: MIXED };

for (const [name, keys] of Object.entries(ORDERS)) {
  test(`KeyOrder: ranges return all keys in sorted order (insertion order: ${name})`, () => {
    const store = storeAt(2);
    for (const key of keys) store.put(key, "");
    assert.deepEqual(keysFrom(store, "a"), ALL);
    assert.deepEqual(keysFrom(store, "key-1777"), ALL.slice(1777));
    for (const key of keys.slice(0, KEYS / 2)) store.delete(key);
    const left = keys.slice(KEYS / 2).toSorted();
    assert.deepEqual(keysFrom(store, "a"), left);
  });
}
