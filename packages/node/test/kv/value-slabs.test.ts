import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { SeededRandom } from "@quorate/wire/random";
import { SLAB_BYTES, ValueSlabs } from "../../src/kv/memory/value-slabs.ts";
import { bytes, copyOf, storeAt, StoreUnderTest } from "./store-under-test.ts";

/** Key-value pairs by slot, with their expected values. */
class SlabsUnderTest {
  readonly locations = new Map<number, number>();
  readonly expected = new Map<number, Uint8Array>();
  readonly slabs: ValueSlabs = new ValueSlabs({
    locationOf: (slot) => this.locations.get(slot) ?? -1,
    moved: (slot, location) => {
      this.locations.set(slot, location);
      this.moves += 1;
    },
  });
  moves = 0;
  /** Values as they were read at some moment, and what they were then. */
  readonly #held: { readonly value: Uint8Array; readonly expected: Uint8Array }[] = [];

  hold(slot: number): void {
    const location = this.locations.get(slot);
    if (location === undefined) return;
    this.#held.push({ value: this.slabs.stableValueAt(location), expected: this.valueOf(slot) });
  }

  set(slot: number, value: Uint8Array): void {
    this.drop(slot);
    this.locations.set(slot, this.slabs.store(slot, bytes(`key ${slot}`), value));
    this.expected.set(slot, value);
  }

  drop(slot: number): void {
    const location = this.locations.get(slot);
    if (location !== undefined) this.slabs.free(location);
    this.locations.delete(slot);
    this.expected.delete(slot);
  }

  check(): void {
    for (const [slot, location] of this.locations) {
      assert.equal(Buffer.compare(this.slabs.valueViewAt(location), this.valueOf(slot)), 0);
      assert.ok(this.slabs.keyEquals(location, bytes(`key ${slot}`)));
      assert.ok(!this.slabs.keyEquals(location, bytes(`kex ${slot}`)));
    }
    for (const { value, expected } of this.#held) assert.equal(Buffer.compare(value, expected), 0);
  }

  valueOf(slot: number): Uint8Array {
    return this.expected.get(slot) ?? new Uint8Array();
  }
}

test("ValueSlabs: stored pairs stay intact while other pairs are added, freed and moved", async () => {
  const size = fc.oneof(fc.nat(200), fc.integer({ min: 20_000, max: 100_000 }), fc.constant(0));
  const operation = fc.tuple(fc.nat(40), fc.option(size), fc.nat(255));
  await fc.assert(
    fc.property(
      fc.array(operation, { minLength: 50, maxLength: 400, size: "max" }),
      (operations) => {
        const under = new SlabsUnderTest();
        for (const [slot, sizeBytes, fill] of operations) {
          if (sizeBytes === null) under.drop(slot);
          else under.set(slot, new Uint8Array(sizeBytes).fill(fill));
          under.hold(slot);
          under.slabs.compactStep();
        }
        under.check();
      },
    ),
    { numRuns: 20 },
  );
});

test("ValueSlabs: reusing slabs never overwrites a value that a caller still holds", () => {
  const under = new SlabsUnderTest();
  const headerBytes = 12 + bytes("key 1").length;
  for (const valueBytes of [SLAB_BYTES - headerBytes, SLAB_BYTES, 64 * 1024, 10]) {
    under.set(1, new Uint8Array(valueBytes).fill(1));
    under.hold(1);
    under.drop(1);
    // Enough writes to reuse every recycled slab.
    for (let slot = 2; slot < 200; slot += 1) under.set(slot, new Uint8Array(30_000).fill(2));
    for (let slot = 2; slot < 200; slot += 1) under.drop(slot);
  }
  under.check();
});

test("ValueSlabs: mostly empty slabs are compacted in bounded steps, and their memory is reclaimed", () => {
  const under = new SlabsUnderTest();
  const value = new Uint8Array(1000).fill(7);
  for (let slot = 0; slot < 10_000; slot++) under.set(slot, value);
  const filledBytes = under.slabs.reservedBytes;
  assert.equal(filledBytes, 64 * 1024 + 10 * SLAB_BYTES, "the first is small");
  for (let slot = 0; slot < 10_000; slot++) if (slot % 10 !== 0) under.drop(slot);
  let stepMoves = 0;
  for (let step = 0; step < 2000; step++) {
    const before = under.moves;
    under.slabs.compactStep();
    stepMoves = Math.max(stepMoves, under.moves - before);
  }
  assert.ok(stepMoves > 0 && stepMoves <= 16, `${stepMoves} moves in one step`);
  assert.ok(under.slabs.reservedBytes <= 3 * SLAB_BYTES, `${under.slabs.reservedBytes} bytes`);
  under.check();
});

test("ValueSlabs: random overwrites leave at most a fifth of a large store dead", () => {
  const [count, key, value] = [20_000, bytes("key"), new Uint8Array(8000)];
  const locations: number[] = [];
  const slabs = new ValueSlabs({
    locationOf: (slot) => locations[slot] ?? -1,
    moved: (slot, location) => void (locations[slot] = location),
  });
  for (let slot = 0; slot < count; slot++) locations.push(slabs.store(slot, key, value));
  const filledBytes = slabs.reservedBytes;
  const random = new SeededRandom("overwrites");
  for (let round = 0; round < count; round++) {
    const slot = random.below(count);
    slabs.free(locations[slot] ?? -1);
    locations[slot] = slabs.store(slot, key, value);
    slabs.compactStep();
    assert.ok(slabs.reservedBytes < 1.25 * filledBytes);
  }
});

test("ValueSlabs: a large value gets its own allocation, which is freed with the value", () => {
  const under = new SlabsUnderTest();
  under.set(1, new Uint8Array(1024 * 1024).fill(1));
  under.set(2, new Uint8Array(100_000).fill(2));
  assert.ok(under.slabs.reservedBytes < 1024 * 1024 + 100_000 + 100);
  under.check();
  under.drop(1);
  under.drop(2);
  assert.equal(under.slabs.reservedBytes, 0);
});

test("KvStateMachine: deleting long keys does not copy them, and neither does loading the deletions", () => {
  const store = storeAt(2);
  const keys = Array.from({ length: 2000 }, (_, at) => String(at).padEnd(4000, "k"));
  for (const key of keys) store.put(key, "");
  const filledBytes = store.machine.reservedBytes;
  for (const key of keys) store.delete(key);
  const recreatedKey = keys[0] ?? "";
  store.put(recreatedKey, "again");
  const copy = copyOf(store, 65_536, 65_536);
  assert.ok(store.machine.reservedBytes < filledBytes + SLAB_BYTES);
  assert.ok(copy.machine.reservedBytes < filledBytes + 3 * SLAB_BYTES);
  for (const one of [store, copy]) {
    const { machine } = one;
    const { kv } = machine.eventAt(machine.changes.end - 2, false);
    assert.deepEqual([kv.key, kv.value.length], [bytes(keys.at(-1) ?? ""), 0]);
    one.apply({ kind: "compact", revision: machine.revision });
    while (machine.sweep());
    assert.equal(machine.historyBytes, recreatedKey.length, "the deletion before the last put");
    assert.ok(machine.reservedBytes < 2 * SLAB_BYTES);
    assert.deepEqual(copyOf(one).machine.get(bytes(recreatedKey))?.value, bytes("again"));
  }
});

test("KvStateMachine: overwriting and deleting does not make memory grow", () => {
  const store = new StoreUnderTest();
  const put = (round: number): void => {
    for (let key = 0; key < 500; key++) {
      store.put(`key ${key}`, new Uint8Array(2000 + ((key * 7 + round * 13) % 1000)).fill(round));
    }
  };
  put(0);
  const { reservedBytes } = store.machine;
  for (let round = 1; round < 20; round++) {
    put(round);
    for (let key = round; key < 500; key += 20) store.delete(`key ${key}`);
  }
  assert.ok(
    store.machine.reservedBytes <= 2.2 * reservedBytes,
    `${store.machine.reservedBytes} bytes where ${reservedBytes} were`,
  );
  const restored = copyOf(store, 10_000, 5000);
  assert.equal(restored.machine.stateHash(), store.machine.stateHash());
  assert.deepEqual(restored.machine.get(bytes("key 0")), store.machine.get(bytes("key 0")));
});
