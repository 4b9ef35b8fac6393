import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { SequenceMap } from "../src/protocol/sequence-map.ts";

test("SequenceMap: behaves like a Map, even when keys collide", async () => {
  const keys = fc
    .tuple(fc.nat(20), fc.constantFrom(0, 64, 2 ** 31, 2 ** 52))
    .map(([low, high]) => low + high);
  const steps = fc.array(fc.tuple(fc.boolean(), keys), { maxLength: 200, size: "max" });
  const agrees = fc.property(steps, (given) => {
    const [ours, model] = [new SequenceMap<object>(), new Map<number, object>()];
    for (const [step, [isSet, key]] of given.entries()) {
      assert.deepEqual(ours.get(key), model.get(key));
      if (isSet) for (const map of [ours, model]) map.set(key, { step });
      else assert.equal(ours.delete(key), model.delete(key));
      assert.equal(ours.size, model.size);
    }
    assert.deepEqual(
      ours.entries(),
      [...model].toSorted((a, b) => a[0] - b[0]),
    );
  });
  await fc.assert(agrees, { seed: 1 });
});
