import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { bytes, storeAt, type StoreUnderTest } from "./store-under-test.ts";

const TTL_MS = 5000;

/** A store at level 2 with lease 1, granted at 0 ms, and a key of that lease. */
function withLease(): StoreUnderTest {
  const store = storeAt(2);
  store.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: TTL_MS });
  const put = { kind: "put", key: bytes("k"), value: bytes("v"), lease: "1" } as const;
  const success = [{ ...put, ignoreValue: false, ignoreLease: false, prevKv: false }];
  store.apply({ kind: "txn", transaction: { compare: [], success, failure: [] } });
  return store;
}

function maintain(store: StoreUnderTest, atMs: number): void {
  store.apply({ kind: "maintain", compactRevision: 0, check: null }, { atMs });
}

function keepAlive(store: StoreUnderTest, atMs: number): KvResult {
  return store.apply({ kind: "leaseKeepAlive", leaseIds: ["1"] }, { atMs });
}

// Rules: 51
test("an expired lease keeps its keys until the next maintenance entry is applied", () => {
  const store = withLease();
  store.apply({ kind: "put", key: bytes("other"), value: bytes("v") }, { atMs: 2 * TTL_MS });
  assert.notEqual(store.machine.get(bytes("k")), null);
  const { revision } = store.machine;
  maintain(store, 2 * TTL_MS);
  assert.equal(store.machine.get(bytes("k")), null);
  assert.equal(store.machine.revision, revision + 1);
  assert.equal(store.machine.leaseCount, 0);
});

test("Leases: a keep-alive resets the full TTL, unless the TTL has already elapsed", () => {
  const store = withLease();
  const kept = { kind: "leasesKept", revision: 1, ttls: new Map([["1", TTL_MS]]) };
  assert.deepEqual(keepAlive(store, TTL_MS - 1), kept);
  maintain(store, 2 * TTL_MS - 2);
  assert.equal(store.machine.leaseCount, 1);
  assert.deepEqual(keepAlive(store, 2 * TTL_MS - 1), { ...kept, ttls: new Map() });
  maintain(store, 2 * TTL_MS - 1);
  assert.equal(store.machine.leaseCount, 0);
});
