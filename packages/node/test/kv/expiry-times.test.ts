import assert from "node:assert/strict";
import { test } from "node:test";
import type { LeaseId, Operation, PutOperation } from "@quorate/wire";
import { asTtlLeaseId, durationId, expiryId, incrementOperation } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand, Maintenance } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { EXPIRED_KEYS_PER_ENTRY } from "../../src/kv/due-keys.ts";
import { KvRestorer } from "../../src/kv/snapshot/kv-restorer.ts";
import { resetForRestoredCluster } from "../../src/kv/snapshot/restored-state.ts";
import type { KvState } from "../../src/kv/state/kv-state.ts";
import {
  bytes,
  copyOf,
  rangeAt,
  readAll,
  storeAt,
  type StoreUnderTest,
} from "./store-under-test.ts";

const NOON = 1_800_000_000_000;
const [OLD_LEVEL, LEVEL] = [14, 15];

function putStep(key: string, lease: LeaseId | null): PutOperation {
  const flags = { ignoreValue: false, ignoreLease: false, prevKv: false };
  return { kind: "put", key: bytes(key), value: bytes("1"), lease, ...flags };
}

function txn(...success: Operation[]): KvCommand {
  return { kind: "txn", transaction: { compare: [], success, failure: [] } };
}

function putAt(store: StoreUnderTest, timeMs: number, ...keys: string[]): KvResult {
  return store.apply(txn(...keys.map((key) => putStep(key, expiryId(timeMs)))));
}

function maintenance(expireThroughMs: number, ...spared: string[]): Maintenance {
  const sparedPrefixes = spared.map(bytes);
  return { kind: "maintain", compactRevision: 0, check: null, expireThroughMs, sparedPrefixes };
}

/** The changes from `revision` on, as "revision type key reason". */
function changesFrom({ machine }: StoreUnderTest, revision: number): string[] {
  const lines: string[] = [];
  for (let at = machine.changes.placeOf(revision); at < machine.changes.end; at++) {
    const { type, kv, reason = "" } = machine.eventAt(at, false);
    lines.push(`${kv.modRevision} ${type} ${Buffer.from(kv.key).toString()} ${reason}`.trim());
  }
  return lines;
}

function codeOf(result: KvResult): string {
  return result.kind === "refusal" ? result.refusal.code : result.kind;
}

test("expiry times: due keys go in one revision and in key order, and take no lease", () => {
  const store = storeAt(LEVEL);
  putAt(store, NOON + 2, "a");
  putAt(store, NOON + 1, "c");
  putAt(store, NOON + 3, "b");
  assert.equal(store.machine.leaseCount, 0);
  assert.equal(store.machine.read(bytes("a"))?.expiresAtMs, NOON + 2);
  store.apply(maintenance(NOON));
  assert.equal(store.machine.revision, 3);
  store.apply(maintenance(NOON + 2));
  assert.deepEqual(changesFrom(store, 4), ["4 delete a expired", "4 delete c expired"]);
  assert.equal(store.machine.earliestExpiryMs, NOON + 3);
});

test("expiry times: a put or a delete ends a key's time, and ignoreLease keeps it", () => {
  const store = storeAt(LEVEL);
  putAt(store, NOON, "plain", "later", "deleted", "kept");
  store.put("plain", "2");
  putAt(store, NOON + 1, "later");
  store.delete("deleted");
  store.put("deleted", "again");
  store.apply(txn({ ...putStep("kept", null), ignoreLease: true }));
  const { revision } = store.machine;
  store.apply(maintenance(NOON));
  assert.deepEqual(changesFrom(store, revision + 1), [`${revision + 1} delete kept expired`]);
  assert.equal(store.machine.expiringKeyCount, 1);
});

test("expiry times: random puts and deletes leave each key to expire at its own time", () => {
  const random = new SeededRandom("heap");
  let store = storeAt(LEVEL);
  const times = new Map<string, number>();
  for (let nowMs = NOON; nowMs < NOON + 150; nowMs++) {
    for (let count = 0; count < 10; count++) {
      const key = `k${random.below(300)}`;
      times.set(key, nowMs + random.below(100));
      putAt(store, times.get(key) ?? 0, key);
      if (random.chance(0.2) && times.delete(key)) store.delete(key);
    }
    if (nowMs % 50 === 0) store = copyOf(store);
    store.apply(maintenance(nowMs));
    for (const [key, timeMs] of times) if (timeMs <= nowMs) times.delete(key);
    assert.equal(store.machine.keyCount, times.size);
    assert.equal(store.machine.earliestExpiryMs, Math.min(...times.values()));
  }
});

test("expiry times: an entry leaves a backlog to the next, but never parts the keys of one write", () => {
  const store = storeAt(LEVEL);
  for (let write = 0; write < 102; write++) {
    putAt(store, NOON, ...Array.from({ length: 99 }, (_, at) => `k${at}/${write}`));
  }
  putAt(store, NOON, "last");
  const copy = copyOf(store);
  for (const one of [store, copy]) one.apply(maintenance(NOON));
  assert.ok(101 * 99 < EXPIRED_KEYS_PER_ENTRY);
  assert.equal(store.machine.keyCount, 1);
  assert.equal(copy.machine.stateHash(), store.machine.stateHash());
  store.apply(maintenance(NOON));
  assert.equal(store.machine.keyCount, 0);
});

test("expiry times: a spared key stays with the keys of its write, and holds up no others", () => {
  for (const group of [
    ["a", "b", "m/1"],
    ["m/1", "b", "a"],
  ]) {
    const store = storeAt(LEVEL);
    putAt(store, NOON, "early");
    putAt(store, NOON + 1, ...group);
    putAt(store, NOON + 2, "late");
    store.apply(maintenance(NOON + 2, "m/"));
    assert.deepEqual(changesFrom(store, 4), ["4 delete early expired", "4 delete late expired"]);
    store.apply(maintenance(NOON + 2, "m/"));
    assert.equal(store.machine.revision, 4);
    store.apply(maintenance(NOON + 2));
    assert.equal(store.machine.keyCount, 0);
  }
});

/** Two keys with a time, and one on a lease that has run out by cluster time 5000. */
function storeWithBothKinds(): StoreUnderTest {
  const store = storeAt(LEVEL);
  store.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 2000 });
  store.apply(txn(putStep("leased", "1")));
  putAt(store, NOON, "x", "y");
  return store;
}

test("expiry times: an entry applied in parts hides them, and ends like one applied at once", () => {
  const [whole, parted] = [storeWithBothKinds(), storeWithBothKinds()];
  whole.apply(maintenance(NOON), { atMs: 5000 });
  const data = encodeCommand(maintenance(NOON), { clusterTimeMs: 5000, session: null });
  const entry = { index: parted.index + 1, term: 1, kind: "command", data } as const;
  const { machine } = parted;
  while (machine.prepare(entry, 1)) {
    const hasKeys = machine.revision === 2;
    assert.equal(machine.get(bytes("x")) !== null, hasKeys);
    assert.equal(machine.earliestExpiryMs, hasKeys ? NOON : Infinity);
  }
  machine.apply(entry);
  assert.equal(machine.stateHash(), whole.machine.stateHash());
  const expected = ["3 delete x expired", "3 delete y expired", "4 delete leased expired"];
  for (const one of [whole, parted, copyOf(parted)]) {
    assert.deepEqual(changesFrom(one, 3), expected);
  }
  assert.equal(machine.eventAt(machine.changes.end - 1, false).kv.lease, null);
});

test("expiry times: a restore to a revision stops before them, or between them and the leases", () => {
  for (const [revision, keyCount] of [
    [2, 3],
    [3, 1],
    [4, 0],
  ] as const) {
    const store = storeWithBothKinds();
    store.machine.stopAt(revision);
    store.apply(maintenance(NOON), { atMs: 5000 });
    assert.deepEqual([store.machine.revision, store.machine.keyCount], [revision, keyCount]);
  }
});

test("expiry times: a revoked lease's keys have no reason, nor has any delete in an older format", () => {
  for (const [level, end] of [
    [LEVEL, { kind: "leaseRevoke", leaseId: "1" }],
    [OLD_LEVEL, { kind: "maintain", compactRevision: 0, check: null }],
  ] as const) {
    const store = storeAt(level);
    store.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 2000 });
    store.apply(txn(putStep("a", "1")));
    store.apply(end, { atMs: 5000 });
    assert.deepEqual(changesFrom(store, 2), ["2 delete a"]);
  }
});

test("expiry times: their ids are not granted, renewed or revoked, and an undated TTL is not stored", () => {
  const store = storeAt(LEVEL);
  putAt(store, NOON, "a");
  for (const leaseId of [expiryId(NOON), durationId(5000)]) {
    assert.equal(codeOf(store.apply({ kind: "leaseGrant", leaseId, ttlMs: 2000 })), "invalid");
    assert.equal(codeOf(store.apply({ kind: "leaseRevoke", leaseId })), "invalid");
    const kept = store.apply({ kind: "leaseKeepAlive", leaseIds: [leaseId] });
    assert.equal(kept.kind === "leasesKept" && kept.refusals?.get(leaseId)?.code, "invalid");
  }
  assert.equal(codeOf(store.apply(txn(putStep("b", durationId(5000))))), "leaseNotFound");
  const neighbour = { kind: "leaseGrant", leaseId: "e771200000000001", ttlMs: 2000 } as const;
  assert.equal(codeOf(store.apply(neighbour)), "leaseGranted");
});

test("expiry times: an older format takes their ids for leases, and such a lease outlives the upgrade", () => {
  const old = storeAt(OLD_LEVEL);
  const leaseId = expiryId(NOON);
  assert.equal(codeOf(putAt(old, NOON, "a")), "leaseNotFound");
  old.apply({ kind: "leaseGrant", leaseId, ttlMs: 2000 });
  putAt(old, NOON, "a");
  old.apply({ kind: "upgrade", level: LEVEL });
  putAt(old, NOON, "b");
  for (const store of [copyOf(old), old]) {
    store.apply(maintenance(NOON));
    assert.deepEqual([store.machine.keyCount, store.machine.leaseKeys(leaseId).length], [2, 2]);
    assert.equal(store.machine.read(bytes("a"))?.expiresAtMs, undefined);
    store.apply({ kind: "leaseRevoke", leaseId });
    assert.equal(store.machine.keyCount, 0);
  }
});

test("expiry times: an increment gives one to a key that has none, and never moves one", () => {
  for (const [level, expected] of [
    [LEVEL, NOON],
    [OLD_LEVEL, undefined],
  ] as const) {
    const store = storeAt(level);
    store.put("count", "1");
    for (const timeMs of [NOON, NOON + 1]) {
      store.apply(txn(incrementOperation(bytes("count"), 1, expiryId(timeMs))));
    }
    const found = store.machine.read(bytes("count"));
    assert.deepEqual([found?.version, found?.expiresAtMs], [3, expected]);
  }
});

test("expiry times: the reply to a retry shows the time that was stored", () => {
  const deleteAll = {
    kind: "deleteRange",
    key: bytes("a"),
    rangeEnd: Uint8Array.of(0),
    prevKv: true,
  } as const;
  for (const read of [rangeAt("a", 0), deleteAll]) {
    const store = storeAt(LEVEL);
    store.apply({ kind: "openSession", ttlMs: 60_000 });
    const session = { sessionId: store.index, serial: 1, ackedBelow: 1 };
    const [first, retry] = [NOON, NOON + 500].map((timeMs) =>
      store.apply(txn(putStep("a", expiryId(timeMs)), read), { session }),
    );
    assert.equal(first?.kind, "txnAnswer");
    assert.deepEqual(retry, first);
  }
});

test("expiry times: a restore renews a program's lease, but neither a time nor a TTL's shared lease", () => {
  const store = storeAt(LEVEL);
  const shared = asTtlLeaseId("1");
  for (const leaseId of ["1", shared]) store.apply({ kind: "leaseGrant", leaseId, ttlMs: 9000 });
  store.apply(txn(putStep("token", expiryId(NOON))), { atMs: 5000 });
  const states: KvState[] = [];
  const restorer = new KvRestorer((state) => states.push(state));
  restorer.write(readAll(store.machine.view("current")));
  restorer.finish();
  const [state] = states;
  assert.ok(state !== undefined);
  resetForRestoredCluster(state, 1000, 10);
  assert.equal(state.leases.find("1")?.endsAtMs, 14_000);
  assert.equal(state.leases.find(shared)?.endsAtMs, 9000);
  assert.equal(state.earliestExpiryMs, NOON);
});
