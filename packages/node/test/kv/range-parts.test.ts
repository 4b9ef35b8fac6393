import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyRange } from "@quorate/wire";
import { unpackRecords } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import type { PartSelection, SelectedPart } from "../../src/kv/mvcc/range-reader.ts";
import { unconditional, put } from "../limits/operations.ts";
import { bytes, copyOf, rangeAt, storeAt, type StoreUnderTest } from "./store-under-test.ts";

const keyOf = (number: number): string => `key-${String(number).padStart(5, "0")}`;
const ALL = { ...rangeAt("key-", 0), rangeEnd: bytes("key.") };

function storeOf(keys: number): StoreUnderTest {
  const store = storeAt(4);
  for (let number = 0; number < keys; number++) store.put(keyOf(number), "v");
  return store;
}

function partOf(machine: KvStateMachine, selection: PartSelection): SelectedPart {
  const part = machine.readRange(selection);
  assert.ok(!("code" in part), JSON.stringify(part));
  return part;
}

function partsOf(machine: KvStateMachine, selection: PartSelection): SelectedPart[] {
  const parts: SelectedPart[] = [];
  for (let rest: KeyRange | null = selection; rest !== null; rest = parts.at(-1)?.rest ?? null) {
    parts.push(partOf(machine, { ...selection, ...rest }));
  }
  return parts;
}

function countOf(parts: readonly SelectedPart[]): number {
  return parts.reduce((sum, { count }) => sum + count, 0);
}

test("paged ranges: countOnly matches a full scan at any revision, while keys are added and deleted", () => {
  const random = new SeededRandom("counts");
  let store = storeOf(1200);
  for (let step = 1; step <= 600; step++) {
    const key = keyOf(random.below(1300));
    if (random.chance(0.4)) store.delete(key);
    else store.put(random.chance(0.3) ? `${key}+${step}` : key, "v");
    const { revision, compactRevision } = store.machine;
    if (step % 150 === 0) store.apply({ kind: "compact", revision });
    if (step === 400) store = copyOf(store);
    const past = Math.max(
      revision - random.below(20),
      store.machine.compactRevision,
      compactRevision,
    );
    const some = {
      key: bytes(keyOf(random.below(700))),
      rangeEnd: bytes(keyOf(random.below(1400))),
    };
    const selection = {
      ...ALL,
      ...(step % 3 === 0 ? some : {}),
      revision: step % 2 === 0 ? 0 : past,
    };
    // Filtered out, so that each key is scanned and none is returned.
    const scanned = partsOf(store.machine, { ...selection, minModRevision: revision + 1 });
    const counted = partsOf(store.machine, { ...selection, countOnly: true });
    assert.equal(countOf(counted), countOf(scanned), `step ${step}`);
  }
});

test("range reads: counting the keys of a large range takes several requests the first time, but only one the second time", () => {
  const store = storeOf(10_000);
  const counts = (): number[] =>
    partsOf(store.machine, { ...ALL, countOnly: true }).map(({ count }) => count);
  assert.equal(counts().length, 3);
  store.put(keyOf(17), "changed");
  store.delete(keyOf(5000));
  assert.deepEqual(counts(), [9999]);
  for (const sortOrder of ["ascend", "descend"] as const) {
    const first = { ...ALL, sortOrder, limit: 3 };
    const [plain, counting] = [first, { ...first, countsRest: true } as const].map((selection) =>
      partOf(store.machine, selection),
    );
    assert.equal(plain?.count, 3, "a client that pages by the limit misses nothing");
    assert.deepEqual(counting, { kvs: plain.kvs, count: 9999, rest: null });
  }
});

test("range reads: the packed and plain encodings return the same records", () => {
  const store = storeOf(3);
  store.apply({ kind: "leaseGrant", leaseId: "a0", ttlMs: 60_000 });
  const leased = put(bytes(keyOf(1)), new Uint8Array(0), { lease: "a0" });
  store.apply({ kind: "txn", transaction: unconditional(leased) });
  store.put(keyOf(3), new Uint8Array(100_000).fill(7));
  const parts = [false, true].map((keysOnly) => ({
    plain: partOf(store.machine, { ...ALL, keysOnly }),
    packing: partOf(store.machine, { ...ALL, keysOnly, wantsPacked: true }),
  }));
  for (let number = 0; number < 4; number++) store.delete(keyOf(number));
  for (const { plain, packing } of parts) {
    assert.ok(packing.packed !== undefined && packing.kvs.length === 0);
    assert.deepEqual(
      plain.kvs.map(({ lease }) => lease),
      [null, "a0", null, null],
    );
    assert.deepEqual(unpackRecords(packing.packed), plain.kvs);
  }
});
