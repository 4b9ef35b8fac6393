import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type LeanObject, packData, setOwn, unpackData } from "../../src/index.ts";

const lean = (value: unknown) => unpackData(packData(value), { isLean: true }) as LeanObject;
const range = (length: number) => Array.from({ length }, (_, n) => n);
const ODD_TEXT = ["__proto__", "", "01", "-1", "1.5", "1e3", "4294967294", "4294967295", "\uD800"];
const ODD_KEYS = [...ODD_TEXT, null, undefined, Number.NaN, true, 1n, 0.5];

const NATIVE = {
  set(model: object, key: unknown, value: unknown) {
    if (model instanceof Set) model.add(key);
    else if (model instanceof Map) model.set(key, value);
    else setOwn(model, key as string, value);
  },
  delete(model: object, key: unknown) {
    if (model instanceof Set || model instanceof Map) model.delete(key);
    else Reflect.deleteProperty(model, key as string);
  },
  entries: (model: object): [unknown, unknown][] =>
    model instanceof Set || model instanceof Map ? [...model.entries()] : Object.entries(model),
};

test("a lean object follows a native one through generated changes, as it moves to a table and back", async () => {
  const kinds = fc.constantFrom<() => object>(
    () => ({}),
    () => Object.create(null) as object,
    () => new Map(),
    () => new Set(),
  );
  const keys = fc.oneof(
    fc.shuffledSubarray<unknown>(ODD_KEYS),
    fc.shuffledSubarray<unknown>(range(40).map((n) => `k${n}`)),
    fc.constantFrom(3, 100, 500, 1100).map((count) => range(count).toReversed()),
  );
  const steps = fc.array(fc.tuple(fc.constantFrom("set", "delete", "load"), keys), {
    size: "medium",
    maxLength: 20,
  });
  const seen = new Set<string>();
  const property = fc.property(kinds, steps, (create, changes) => {
    const model = create();
    let object = lean(model);
    for (const [step, [change, someKeys]] of changes.entries()) {
      const hadTable = object.table !== null;
      const used = object.isCollection ? someKeys : someKeys.map(String);
      if (change === "load") object = lean(model);
      for (const key of change === "load" ? [] : used) {
        if (change === "set") {
          object.set(key, [step]);
          NATIVE.set(model, key, [step]);
        } else {
          object.delete(key);
          NATIVE.delete(model, key);
        }
      }
      seen.add(`${object.kind} ${hadTable} ${object.table !== null}`);
      const expected = new Map(NATIVE.entries(model));
      assert.deepEqual([...object.keys()], [...expected.keys()]);
      assert.equal(object.size, expected.size);
      for (const key of used) {
        assert.equal(object.has(key), expected.has(key));
        if (object.kind !== "Set") assert.deepEqual(object.get(key), expected.get(key));
      }
      assert.deepEqual(packData(object), packData(model));
    }
  });
  await fc.assert(property, { numRuns: 150, seed: 1 });
  assert.equal(seen.size, 4 * 2 * 2);
});

test("a lean value encodes to the same bytes, with its dates, bytes, cycles and shared objects", () => {
  const [date, bytes] = [new Date(-5), Uint8Array.from(range(256))];
  const value: unknown[] = [
    date,
    date,
    new Date(Number.NaN),
    bytes,
    bytes.subarray(9),
    Buffer.of(255),
  ];
  value.push({ value, [-0]: -0, map: new Map([[1n, new Set([undefined])]]) });
  assert.deepEqual(packData(lean(value)), packData(value));
});
