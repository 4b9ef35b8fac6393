import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { KvSnapshotError } from "../../src/kv/encoding/snapshot-error.ts";
import type { StateRestorer } from "../../src/ports/state-machine.ts";
import { StoreUnderTest, bytes, readAll } from "./store-under-test.ts";

function storeAt(level: number): StoreUnderTest {
  const store = new StoreUnderTest();
  store.apply({ kind: "upgrade", level });
  store.apply({ kind: "openSession", ttlMs: 5000 });
  store.apply({ kind: "leaseGrant", leaseId: "7", ttlMs: 5000 });
  const options = { kind: "put", prevKv: false, ignoreValue: false, ignoreLease: false } as const;
  for (const keys of ["cab", "ba", "dca"]) {
    const success = Array.from(keys, (key) => ({
      ...options,
      key: bytes(key),
      value: bytes(keys),
      lease: key === "a" ? "7" : null,
    }));
    store.apply({ kind: "txn", transaction: { compare: [], success, failure: [] } });
    store.put("e", keys);
  }
  store.put("f", "");
  store.delete("b");
  store.apply({ kind: "compact", revision: 3 });
  return store;
}

function verdictOf(restorer: StateRestorer, snapshot: Uint8Array): string {
  try {
    restorer.write(snapshot);
    restorer.finish();
    return "valid";
  } catch (error) {
    if (error instanceof KvSnapshotError) return error.message;
    throw error;
  }
}

/** Repairs the checksums of the blocks, as a faulty writer would have computed them. */
function withChecksums(snapshot: Buffer, original: Buffer): Buffer {
  for (let at = 8; at < original.length; at += 8 + original.readUInt32BE(at)) {
    const body = snapshot.subarray(at + 8, at + 8 + original.readUInt32BE(at));
    snapshot.writeUInt32BE(crc32(body), at + 4);
  }
  return snapshot;
}

for (const level of [1, 2, 6]) {
  test(`the snapshot verifier and the snapshot loader agree on which snapshots are valid (store format ${level})`, async () => {
    const original = readAll(storeAt(level).machine.snapshot(), 150);
    const verdicts = new Set<string>();
    const change = fc.tuple(fc.nat(original.length - 1), fc.constantFrom(1, 2, 3, 4, 0x80));
    const property = fc.property(fc.array(change, { maxLength: 2 }), (changes) => {
      const snapshot = Buffer.from(original);
      for (const [at, bits] of changes) snapshot.writeUInt8(snapshot.readUInt8(at) ^ bits, at);
      withChecksums(snapshot, original);
      const verdict = verdictOf(new KvStateMachine().check(), snapshot);
      const loaded = verdictOf(new KvStateMachine().restore(), snapshot);
      assert.equal(verdict === "valid", loaded === "valid", `${verdict}, but loading: ${loaded}`);
      verdicts.add(verdict);
    });
    await fc.assert(property, { numRuns: 3000, seed: level });
    assert.ok(verdicts.has("valid"));
    assert.ok(level === 1 || verdicts.has("the snapshot is damaged: changes are missing"));
  });
}

test("snapshot verification keeps no keys or values in memory, and leaves the store unchanged", () => {
  const store = storeAt(6);
  for (let key = 0; key < 64; key++) store.put(`${key}`, new Uint8Array(1_000_000));
  const snapshot = store.machine.snapshot();
  const machine = new KvStateMachine();
  const check = machine.check();
  const before = process.memoryUsage().arrayBuffers;
  for (let chunk; (chunk = snapshot.read(100_000)) !== null;) check.write(chunk);
  assert.ok(process.memoryUsage().arrayBuffers - before < 16_000_000);
  check.finish();
  assert.equal(machine.keyCount, 0);
});
