import assert from "node:assert/strict";
import { test } from "node:test";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { KvRestorer } from "../../src/kv/snapshot/kv-restorer.ts";
import { bytes, readAll, restoreInto, storeAt } from "./store-under-test.ts";

/** What 0.2.0 wrote for {@link storeWithRepeatedChanges}, and then refused to load. */
const WRITTEN_BY_0_2: string =
  "514b5653000000070000003a372fc438010000000000000004000000000000000000000000000000" +
  "06000000000000000400000000000000020a000000000000000000000000000000000000011e3b7b" +
  "bc710800000004000000440000000000000003000000000000000300000000000000016be34445ff" +
  "77844600000000000000000000000400000000000000000000000000000003000000000000000000" +
  "000000f517b10f000000000000000000000002000000000000000000000000000000030000000000" +
  "000000000000003afec6c10000000000000000000000030000000000000004000000000000000400" +
  "00000000000001ec03b24952ab8dd300000000000000000000000000000000000000010000000361" +
  "6e657700000001000000010000000062000000000000020000000100000000630000000000000300" +
  "00000100000005646c61746572000004000000000000000200000000000000003438376135663338" +
  "3162373731626361";

/** Compacted at revision 3, which changes the keys a and c twice each. */
function storeWithRepeatedChanges(): KvStateMachine {
  const store = storeAt(6);
  store.put("a", "old");
  store.put("b", "old");
  const options = { prevKv: false, ignoreValue: false, ignoreLease: false, lease: null };
  const put = (key: string) =>
    ({ kind: "put", key: bytes(key), value: bytes("new"), ...options }) as const;
  const fromA = { key: bytes("a"), rangeEnd: Uint8Array.of(0), prevKv: false };
  const success = [put("c"), { kind: "deleteRange", ...fromA } as const, put("a")];
  store.apply({ kind: "txn", transaction: { compare: [], success, failure: [] } });
  store.apply({ kind: "compact", revision: 3 });
  store.put("d", "later");
  return store.machine;
}

function loaded(snapshot: Uint8Array): KvStateMachine {
  const machine = new KvStateMachine();
  restoreInto(machine, snapshot);
  return machine;
}

function eventsOf(machine: KvStateMachine): string[] {
  const from = machine.changes.placeOf(machine.compactRevision);
  return Array.from({ length: machine.changes.end - from }, (_, at) => {
    const { type, kv } = machine.eventAt(from + at, false);
    return `${type} ${Buffer.from(kv.key).toString()}`;
  });
}

function hasGaps(snapshot: Uint8Array): boolean {
  const check = new KvRestorer(null);
  check.write(snapshot);
  return check.finish().hasGapsAtCompaction;
}

test("a snapshot keeps every change whose revision equals the compaction revision", () => {
  const machine = storeWithRepeatedChanges();
  const snapshot = readAll(machine.snapshot());
  const events = ["put c", "delete a", "delete b", "delete c", "put a", "put d"];
  assert.deepEqual(eventsOf(loaded(snapshot)), events);
  assert.equal(loaded(snapshot).payloadBytes, machine.payloadBytes);
  assert.equal(hasGaps(snapshot), false);
});

test("when a snapshot from release 0.2.0 has gaps in its event history, loading it and saving it again removes the gaps", () => {
  const snapshot = Buffer.from(WRITTEN_BY_0_2, "hex");
  assert.equal(hasGaps(snapshot), true);
  const rescued = loaded(snapshot);
  assert.equal(rescued.stateHash(), storeWithRepeatedChanges().stateHash());
  assert.deepEqual(rescued.get(bytes("a"))?.value, bytes("new"));
  const events = ["delete b", "delete c", "put a", "put d"];
  assert.deepEqual(eventsOf(rescued), events);
  const savedAgain = readAll(rescued.snapshot());
  assert.equal(hasGaps(savedAgain), false);
  assert.deepEqual(eventsOf(loaded(savedAgain)), events);
});
