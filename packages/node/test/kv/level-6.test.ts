import assert from "node:assert/strict";
import { test } from "node:test";
import { VALUE_MAX_BYTES } from "@quorate/wire";
import type { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { unconditional, filled, put } from "../limits/operations.ts";
import { bytes, copyOf, rangeAt, storeAt, type StoreUnderTest } from "./store-under-test.ts";

function reloaded(store: StoreUnderTest): KvStateMachine {
  const copy = copyOf(store, undefined, 100_000).machine;
  assert.equal(copy.stateHash(), store.machine.stateHash());
  return copy;
}

test("store format version 6: enabling the etcd API moves an empty store to revision 1, exactly once", () => {
  const store = storeAt(6);
  store.apply({ kind: "markEtcdApi", isServed: false });
  assert.equal(store.machine.revision, 0);
  for (const isServed of [true, false, true]) {
    assert.equal(store.apply({ kind: "markEtcdApi", isServed }).revision, 1);
    const { revision, servesEtcd } = reloaded(store);
    assert.deepEqual([revision, servesEtcd], [1, isServed]);
  }
  assert.equal(store.put("a", "1").revision, 2);
  for (const copy of [store.machine, reloaded(store)]) {
    const counts = [1, 2].map((revision) => copy.readRange(rangeAt("a", revision)));
    assert.deepEqual(
      counts.map((part) => ("code" in part ? part.code : part.count)),
      [0, 1],
    );
  }
  assert.equal(store.apply({ kind: "compact", revision: 1 }).kind, "compacted");
  assert.equal(reloaded(store).compactRevision, 1);
});

test("enabling the etcd API does not change the revision of a non-empty store", () => {
  const written = storeAt(6);
  written.put("a", "1");
  const before = written.machine.stateHash();
  assert.equal(written.apply({ kind: "markEtcdApi", isServed: true }).revision, 1);
  assert.notEqual(written.machine.stateHash(), before);
  assert.equal(reloaded(written).changes.end, 1, "the change of revision 1 is kept");

  const earlier = storeAt(5);
  assert.equal(earlier.apply({ kind: "markEtcdApi", isServed: true }).kind, "invalid");
  assert.equal(earlier.machine.revision, 0);
});

test("store format version 6: maximum-size values and their history survive a snapshot", () => {
  const store = storeAt(6);
  const key = filled(4096);
  const values = [1, 2, 3].map((fill) => new Uint8Array(VALUE_MAX_BYTES).fill(fill));
  store.put("small", "x".repeat(60_000));
  for (const value of values) {
    store.apply({ kind: "txn", transaction: unconditional(put(key, value)) });
  }
  store.put("z", values[0] ?? "");
  const copy = reloaded(store);
  const { kv, prevKv } = copy.eventAt(copy.changes.placeOf(4), true);
  const found = [copy.get(bytes("z"))?.value, prevKv?.value, kv.value];
  assert.ok(found.every((value, at) => Buffer.from(value ?? []).equals(values[at] ?? key)));
});
