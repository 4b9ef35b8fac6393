import assert from "node:assert/strict";
import { test } from "node:test";
import { type LeanObject, packData, setOwn, unpackData } from "@quorate/wire";
import * as fc from "fast-check";
import { PatchBuffer } from "../../src/handlers/object-state/patch-buffer.ts";

const SIZE = fc.oneof({ weight: 6, arbitrary: fc.nat(2) }, { weight: 1, arbitrary: fc.nat(9000) });
const lean = (value: object) => unpackData(packData(value), { isLean: true }) as LeanObject;
const range = (length: number, first = 0) => Array.from({ length }, (_, n) => first + n);

test("patch buffer: generated splices give the same items as on a plain array", async () => {
  const place = fc.oneof(fc.constantFrom(0, 2047, 2048, Infinity), fc.nat(12_000));
  const splices = fc.array(fc.tuple(place, SIZE, SIZE), { minLength: 80 });
  const property = fc.property(splices, (steps) => {
    const [array, model, buffer] = [range(10_000), range(10_000), new PatchBuffer()];
    for (const [step, [from, most, addedCount]] of steps.entries()) {
      const start = Math.min(from, model.length);
      const [count, items] = [Math.min(most, model.length - start), range(addedCount, step * 1e5)];
      buffer.apply([array, start, count, items]);
      model.splice(start, count, ...items);
      for (const at of [0, start, model.length - 1]) {
        assert.equal(buffer.valueAt(array, at), model[at]);
      }
    }
    buffer.flush();
    assert.deepEqual(array, model);
  });
  await fc.assert(property, { numRuns: 60, seed: 1 });
});

test("patch buffer: generated changes of keys keep their values and their order", async () => {
  const many = range(1100).map((n) => `k${n}`);
  const few = fc.shuffledSubarray(["a", "b", "k5", "2", "1", "__proto__"]);
  const keys = fc.oneof({ weight: 9, arbitrary: few }, { weight: 1, arbitrary: fc.constant(many) });
  const kinds = fc.constantFrom<() => object>(
    () => ({}),
    () => new Map(),
    () => new Set(),
  );
  const property = fc.property(
    kinds,
    fc.array(fc.tuple(fc.option(keys), keys)),
    (create, steps) => {
      const [target, model, buffer] = [
        lean(create()),
        new Map<string, unknown>(),
        new PatchBuffer(),
      ];
      for (const [step, [removed, storedKeys]] of steps.entries()) {
        const stored = new Map(storedKeys.map((key) => [key, target.kind === "Set" ? null : step]));
        for (const key of removed ?? model.keys()) model.delete(key);
        for (const [key, value] of stored) model.set(key, value);
        buffer.apply([target, removed, stored]);
        if (model.has("a")) assert.equal(buffer.valueAt(target, "a"), model.get("a"));
      }
      buffer.flush();
      const expected = create();
      for (const [key, value] of model) {
        if (expected instanceof Map) expected.set(key, value);
        else if (expected instanceof Set) expected.add(key);
        else setOwn(expected, key, value);
      }
      assert.deepEqual(packData(target), packData(expected));
    },
  );
  await fc.assert(property, { numRuns: 300, seed: 1 });
});

test("patch buffer: the writes to a target do not grow with the number of patches", () => {
  const countWrites = (patchCount: number) => {
    let writes = 0;
    const counting = {
      set: (...[target, key, value]: [object, string, unknown]) =>
        ++writes > 0 && Reflect.set(target, key, value),
    };
    const array = new Proxy<number[]>(range(5000), counting);
    const record = lean(new Map(range(5000).entries()));
    const set = record.set.bind(record);
    record.set = (key, value) => {
      writes++;
      set(key, value);
    };
    const buffer = new PatchBuffer();
    for (let n = 0; n < patchCount; n++) {
      buffer.apply([array, n, 1, []]);
      buffer.apply([array, 0, 0, [n]]);
      buffer.apply([record, ["hot"], new Map([["hot", n]])]);
    }
    buffer.flush();
    return writes;
  };
  assert.equal(countWrites(200), countWrites(20));
});

test("patch buffer: replacing many items moves no others", () => {
  const array = Object.defineProperty(range(5000), 4999, { configurable: false, writable: false });
  new PatchBuffer().apply([array, 1, 2000, range(2000, 7)]);
  assert.deepEqual([array[1], array[2000], array[2001]], [7, 2006, 2001]);
});
