import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";

import { compareNames } from "../../src/shell/name-order.ts";

test("compareNames: any two names are in the order of the numeric English collation", async () => {
  const collator = new Intl.Collator("en", { numeric: true });
  const name = fc.string({ unit: fc.constantFrom(..."nnaz00129-._N:".split("")), maxLength: 4 });
  const property = fc.property(name, name, name, (prefix, a, b) => {
    assert.equal(compareNames(prefix + a, prefix + b), collator.compare(prefix + a, prefix + b));
  });
  await fc.assert(property, { numRuns: 5000, seed: 1 });
});
