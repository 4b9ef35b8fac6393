import assert from "node:assert/strict";
import { test } from "node:test";
import type { EntryId, SessionOperation } from "@quorate/wire";
import * as fc from "fast-check";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, copyOf, rangeAt, storeAt, StoreUnderTest } from "./store-under-test.ts";

function open(store: StoreUnderTest, ttlMs = 60_000, atMs = 0): number {
  const result = store.apply({ kind: "openSession", ttlMs }, { atMs });
  assert.equal(result.kind, "sessionOpened");
  return store.index;
}

function putIn(store: StoreUnderTest, session: SessionOperation, value: string): KvResult {
  return store.apply({ kind: "put", key: bytes("k"), value: bytes(value) }, { session });
}

// Rules: S10
test("Sessions: each serial number takes effect once despite retries and reordering (Diss. §6.3)", async () => {
  const operation = fc.record({ serial: fc.integer({ min: 1, max: 12 }), acks: fc.nat(12) });
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 80, size: "max" }), (operations) => {
      const store = new StoreUnderTest();
      const sessionId = open(store);
      const done = new Map<number, KvResult>();
      let ackedBelow = 0;
      for (const { serial, acks } of operations) {
        const acked = Math.min(acks, serial);
        ackedBelow = Math.max(ackedBelow, acked);
        const { revision } = store.machine;
        const result = putIn(store, { sessionId, serial, ackedBelow: acked }, `value ${serial}`);
        if (serial < ackedBelow) {
          assert.deepEqual(result, { kind: "serialDropped", revision, serial, ackedBelow });
        } else if (done.has(serial)) {
          assert.deepEqual(result, done.get(serial));
        } else {
          assert.deepEqual(result.kind, "put");
          done.set(serial, result);
        }
        assert.equal(store.machine.revision, done.size);
      }
    }),
  );
});

// Rules: 50
test("Sessions: a retry gets the original response, even if that response was a failure", () => {
  const store = new StoreUnderTest();
  const sessionId = open(store);
  const session = { sessionId, serial: 1, ackedBelow: 1 };
  const change = { kind: "put", key: bytes("k"), value: bytes("v"), ifRevision: 9 } as const;
  const at = { index: 2, term: 1 };
  const refused = { kind: "conditionFailed", revision: 0, currentRevision: 0, at };
  assert.deepEqual(store.apply(change, { session }), refused);
  store.put("k", "other");
  assert.deepEqual(store.apply(change, { session }), refused);
  const gone = { kind: "delete", key: bytes("k") } as const;
  const second = { sessionId, serial: 2, ackedBelow: 1 };
  assert.deepEqual(store.apply(gone, { session: second }), {
    kind: "deleted",
    revision: 2,
    deleted: true,
    at: { index: 5, term: 1 },
  });
  assert.equal(putIn(store, second, "v").kind, "invalid");
  assert.equal(store.machine.get(bytes("k")), null);
});

// Rules: 50
test("Sessions: a retried transaction fails if it reads a revision that has since been compacted (etcd #18667)", () => {
  const store = storeAt(2);
  for (let at = 1; at <= 10; at++) store.put("k", `${at}`);
  const session = { sessionId: open(store), serial: 1, ackedBelow: 1 };
  const transaction = { compare: [], success: [rangeAt("k", 3)], failure: [] };
  const first = store.apply({ kind: "txn", transaction }, { session });
  assert.equal(first.kind, "txnAnswer");
  assert.deepEqual(store.apply({ kind: "txn", transaction }, { session }), first);
  store.apply({ kind: "compact", revision: 3 });
  assert.deepEqual(store.apply({ kind: "txn", transaction }, { session }), first);
  store.apply({ kind: "compact", revision: 4 });
  const again = store.apply({ kind: "txn", transaction }, { session });
  assert.equal(again.kind === "refusal" && again.refusal.outcome, "unknown");
});

test("KvStateMachine: a read of a compacted revision is rejected even by a member that still has that revision in memory (etcd #18667)", () => {
  const members = [new StoreUnderTest(), new StoreUnderTest()] as const;
  // The second has a watcher for whom it keeps what is compacted.
  members[1].machine.holdChanges(0);
  const results = members.map((store) => {
    store.apply({ kind: "upgrade", level: 2 });
    for (let at = 1; at <= 100; at++) store.put("k", `${at}`);
    store.apply({ kind: "compact", revision: 90 });
    while (store.machine.sweep());
    const put = { kind: "put", key: bytes("k"), value: bytes("v"), lease: null } as const;
    const keeps = { ignoreValue: false, ignoreLease: false, prevKv: false };
    const success = [{ ...put, ...keeps }, rangeAt("k", 89)];
    const told = store.apply({ kind: "txn", transaction: { compare: [], success, failure: [] } });
    return { told, revision: store.machine.revision, hash: store.machine.stateHash() };
  });
  assert.deepEqual(results[0], results[1]);
  assert.equal(results[0]?.told.kind, "refusal");
  assert.equal(results[0]?.revision, 100);
});

// Rules: 49
test("Sessions: a write in an unknown or closed session fails with a 'sessionExpired' error and has no effect", () => {
  const store = new StoreUnderTest();
  const session = { sessionId: 1, serial: 1, ackedBelow: 1 };
  const expired = { kind: "sessionExpired", revision: 0, sessionId: 1 };
  assert.deepEqual(putIn(store, session, "v"), expired);
  assert.deepEqual(store.apply({ kind: "keepSession", sessionId: 1 }), expired);
  const sessionId = open(store);
  const close = { kind: "closeSession", sessionId } as const;
  const closed = { kind: "sessionClosed", revision: 0, sessionId };
  assert.deepEqual(store.apply(close), { ...closed, existed: true });
  assert.deepEqual(store.apply(close), { ...closed, existed: false });
  assert.deepEqual(putIn(store, { ...session, sessionId }, "v"), { ...expired, sessionId });
  assert.equal(store.machine.keyCount, 0);
});

// Rules: 49
test("Sessions: a session expires once it is idle for longer than its TTL, measured by log timestamps", () => {
  const store = new StoreUnderTest();
  const short = open(store, 1000, 500);
  const long = open(store, 3000, 500);
  store.apply({ kind: "keepSession", sessionId: short }, { atMs: 1500 });
  assert.equal(store.machine.sessionCount, 2);
  // A leader whose clock is behind does not turn it back.
  store.apply({ kind: "keepSession", sessionId: short }, { atMs: 700 });
  assert.equal(store.machine.clusterTimeMs, 1500);
  store.apply({ kind: "delete", key: bytes("k") }, { atMs: 2500 });
  assert.equal(store.machine.sessionCount, 2);
  store.apply({ kind: "delete", key: bytes("k") }, { atMs: 2501 });
  assert.equal(store.machine.sessionCount, 1);
  assert.equal(
    store.apply({ kind: "keepSession", sessionId: short }, { atMs: 2502 }).kind,
    "sessionExpired",
  );
  assert.equal(
    store.apply({ kind: "keepSession", sessionId: long }, { atMs: 3500 }).kind,
    "sessionKept",
  );
});

// Rules: 50
test("Sessions: a session with 64 unacknowledged responses rejects new writes until the client acknowledges a response", () => {
  const store = new StoreUnderTest();
  const sessionId = open(store);
  for (let serial = 1; serial <= 64; serial++) {
    assert.equal(putIn(store, { sessionId, serial, ackedBelow: 1 }, "v").kind, "put");
  }
  const { revision } = store.machine;
  const full = { kind: "sessionFull", revision, outstanding: 64 };
  assert.deepEqual(putIn(store, { sessionId, serial: 65, ackedBelow: 1 }, "v"), full);
  assert.equal(putIn(store, { sessionId, serial: 64, ackedBelow: 1 }, "v").kind, "put");
  assert.equal(store.machine.revision, revision);
  assert.equal(putIn(store, { sessionId, serial: 65, ackedBelow: 2 }, "v").kind, "put");
  assert.equal(store.machine.revision, revision + 1);
});

test("Sessions: with a full or nearly full window, the leader predicts which writes will take effect", async () => {
  const operation = fc.record({ serial: fc.integer({ min: 62, max: 70 }), ackedBelow: fc.nat(5) });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 3 }), fc.array(operation), (first, operations) => {
      const store = new StoreUnderTest();
      const sessionId = open(store);
      for (let serial = first; serial < first + 63; serial++) {
        putIn(store, { sessionId, serial, ackedBelow: 1 }, "v");
      }
      for (const one of operations) {
        const { revision } = store.machine;
        const isExpected = store.machine.wouldApplyCommand({ sessionId, ...one }, null);
        putIn(store, { sessionId, ...one }, "v");
        assert.equal(store.machine.revision > revision, isExpected);
      }
    }),
    { seed: 1 },
  );
});

test("Sessions: opening session 10,001 evicts the least recently used session, even after a snapshot restore", () => {
  const store = new StoreUnderTest();
  for (let count = 0; count < 10_000; count++) open(store);
  store.apply({ kind: "keepSession", sessionId: 1 });
  const restored = copyOf(store, 50_000, 100_000);
  for (const one of [store, restored]) {
    open(one);
    assert.equal(one.machine.sessionCount, 10_000);
    assert.equal(one.apply({ kind: "keepSession", sessionId: 1 }).kind, "sessionKept");
    assert.equal(one.apply({ kind: "keepSession", sessionId: 2 }).kind, "sessionExpired");
    assert.equal(one.apply({ kind: "keepSession", sessionId: 3 }).kind, "sessionKept");
  }
  assert.equal(restored.machine.stateHash(), store.machine.stateHash());
});

test("Sessions: when several sessions were last active at the same log index, the choice of which to evict is deterministic", () => {
  const store = new StoreUnderTest();
  for (let count = 0; count < 10_000; count++) open(store);
  const putOf = (sessionId: number) => ({
    kind: "put" as const,
    key: bytes("k"),
    value: bytes("v"),
    session: { sessionId, serial: 1, ackedBelow: 1 },
    clusterTimeMs: 0,
  });
  const all = Array.from({ length: 10_000 }, (_, at) => putOf(10_000 - at));
  store.apply({ kind: "changes", changes: all });
  const restored = copyOf(store, 50_000, 100_000);
  for (const one of [store, restored]) {
    open(one);
    assert.equal(one.apply({ kind: "keepSession", sessionId: 1 }).kind, "sessionExpired");
    assert.equal(one.machine.sessionCount, 10_000);
  }
  assert.equal(restored.machine.stateHash(), store.machine.stateHash());
});

test("Sessions: the state hash covers sessions, the cluster time and cached responses", () => {
  const hashOf = (...steps: readonly ((store: StoreUnderTest) => void)[]): string => {
    const store = new StoreUnderTest();
    for (const one of steps) one(store);
    return store.machine.stateHash();
  };
  const opened = (store: StoreUnderTest): void => void open(store);
  const put = (serial: number) => (store: StoreUnderTest) => {
    putIn(store, { sessionId: 1, serial, ackedBelow: 0 }, "v");
  };
  const tick = (store: StoreUnderTest): void => {
    store.apply({ kind: "delete", key: bytes("x") }, { atMs: 1 });
  };
  const hashes = [
    hashOf(),
    hashOf(opened),
    hashOf(opened, tick),
    hashOf(opened, put(1)),
    hashOf(opened, put(2)),
    hashOf(opened, put(1), put(1)),
  ];
  assert.equal(new Set(hashes).size, hashes.length);
  const close = (store: StoreUnderTest): void => {
    store.apply({ kind: "closeSession", sessionId: 1 });
  };
  assert.equal(hashOf(opened, close), new KvStateMachine().stateHash());
});

test("ifRevision: a write applies only if the key is at that revision, where 0 means absent", () => {
  const store = new StoreUnderTest();
  const put = (ifRevision: number): KvResult =>
    store.apply({ kind: "put", key: bytes("k"), value: bytes("v"), ifRevision });
  const del = (ifRevision: number): KvResult =>
    store.apply({ kind: "delete", key: bytes("k"), ifRevision });
  const here = (): { at: EntryId } => ({ at: { index: store.index, term: 1 } });
  const failed = (revision: number, currentRevision: number): KvResult => ({
    kind: "conditionFailed",
    revision,
    currentRevision,
    ...here(),
  });
  assert.deepEqual(put(1), failed(0, 0));
  assert.deepEqual(del(1), failed(0, 0));
  assert.deepEqual(put(0), { kind: "put", revision: 1, created: true, ...here() });
  assert.deepEqual(put(0), failed(1, 1));
  assert.deepEqual(put(1), { kind: "put", revision: 2, created: false, ...here() });
  assert.deepEqual(del(1), failed(2, 2));
  assert.deepEqual(del(2), { kind: "deleted", revision: 3, deleted: true, ...here() });
  assert.deepEqual(del(0), { kind: "deleted", revision: 3, deleted: false, ...here() });
});
