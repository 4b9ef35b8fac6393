import assert from "node:assert/strict";
import { test } from "node:test";
import { parseShallowJson } from "../../src/text/index.ts";

const nested = (depth: number): string => "[".repeat(depth) + "]".repeat(depth);

test("JSON may be nested 2,000 levels deep, and brackets in strings do not count", () => {
  assert.ok(Array.isArray(parseShallowJson(nested(2000))));
  assert.throws(() => parseShallowJson(nested(2001)), /nested more than 2000 levels/u);
  const values = [`\\"${"{".repeat(3000)}`, ...Array.from({ length: 3000 }, () => ({}))];
  assert.deepEqual(parseShallowJson(JSON.stringify(values)), values);
});
