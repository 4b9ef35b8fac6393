import assert from "node:assert/strict";
import { test } from "node:test";
import { sampled } from "@quorate/testkit/scale";
import { readAll, restoreInto } from "../kv/store-under-test.ts";
import { MachineAdapter, ModelAdapter } from "./asked-store.ts";
import type { EtcdOperation } from "./operations.ts";
import { randomOperations } from "./random-operations.ts";
import { readRecorded } from "./recording/recorded.ts";
import { StoreAsEtcd } from "./store-as-etcd.ts";

const EVERYTHING = { key: "\0", rangeEnd: "\0", prevKv: true };

test("KvStateMachine: the replies to 2,000 operations match those recorded from a real etcd", () => {
  const store = new StoreAsEtcd(new MachineAdapter());
  const { operations } = readRecorded();
  assert.ok(operations.length >= 2000);
  for (const [at, { operation, answer }] of operations.entries()) {
    const told = store.answerLike(operation, answer);
    assert.deepEqual(told, answer, `${at}: ${JSON.stringify(operation)}`);
  }
});

test("KvStateMachine: replies and watch events match the etcd model, across snapshot restores", () => {
  for (let seed = 1; seed <= sampled(12); seed++) {
    let asked = new MachineAdapter();
    let store = new StoreAsEtcd(asked);
    const model = new StoreAsEtcd(new ModelAdapter());
    const random = randomOperations(seed, 300);
    const operations: EtcdOperation[] = [{ kind: "compact", revision: 1 }, ...random];
    for (const [at, operation] of operations.entries()) {
      const place = `seed ${seed}, ${at}: ${JSON.stringify(operation)}`;
      const { revision } = model;
      const expected = model.apply(operation);
      assert.deepEqual(store.apply(operation), expected, place);
      assert.equal(store.revision, model.revision, place);
      const events = model.eventsSince(revision + 1, EVERYTHING);
      assert.deepEqual(store.eventsSince(revision + 1, EVERYTHING), events, place);
      if (at % 50 === 49) {
        const all = model.eventsSince(revision, EVERYTHING);
        assert.deepEqual(store.eventsSince(revision, EVERYTHING), all, place);
        const { store: before } = asked;
        asked = new MachineAdapter();
        const { atMs } = store;
        store = new StoreAsEtcd(asked);
        restoreInto(asked.store.machine, readAll(before.machine.snapshot()), 4000);
        assert.equal(asked.store.machine.stateHash(), before.machine.stateHash());
        asked.store.index = before.index;
        store.atMs = atMs;
      }
    }
  }
});

test("an empty store that has been idle for a second still accepts a Compact request for revision 1", () => {
  for (const asked of [new MachineAdapter(), new ModelAdapter()]) {
    const store = new StoreAsEtcd(asked);
    store.advance(1000);
    assert.deepEqual(store.apply({ kind: "compact", revision: 1 }), { header: { revision: 1 } });
  }
});
