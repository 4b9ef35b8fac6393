import assert from "node:assert/strict";
import { test } from "node:test";
import { bytes, storeAt, type StoreUnderTest } from "./store-under-test.ts";

/** A store in which 1,000 values of 10 bytes, with their keys, are compacted and not forgotten yet. */
function compacted(): StoreUnderTest {
  const store = storeAt(2);
  for (let at = 0; at <= 1000; at++) store.put("a", "123456789");
  const snapshot = store.machine.snapshot();
  store.apply({ kind: "compact", revision: store.machine.revision });
  snapshot.release();
  return store;
}

test("KvStateMachine: after a compaction, isFreeing stays true until all compacted key versions have been freed", () => {
  const { machine } = compacted();
  assert.equal(machine.isFreeing, true);
  while (machine.sweep());
  assert.equal(machine.isFreeing, false);
});

test("KvStateMachine: does not report that it is freeing compacted history while a watch still needs that history", () => {
  const { machine } = compacted();
  machine.holdChanges(machine.changes.start);
  assert.equal(machine.isFreeing, false);
});

test("KvStateMachine: new writes gradually free the memory of compacted key versions", () => {
  const store = compacted();
  const put = { kind: "put", value: bytes("v"), clusterTimeMs: 0, session: null } as const;
  const changes = Array.from({ length: 334 }, (_, at) => ({ ...put, key: bytes(`new/${at}`) }));
  store.apply({ kind: "changes", changes });
  assert.equal(store.machine.isFreeing, false);
});

test("KvStateMachine: supersededBytes does not decrease when old versions are freed", () => {
  const { machine } = compacted();
  while (machine.sweep());
  assert.ok(machine.historyBytes <= 10);
  assert.equal(machine.supersededBytes, 10_000);
});
