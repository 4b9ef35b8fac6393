import assert from "node:assert/strict";
import { test } from "node:test";

import type { KeyValue } from "@quorate/wire";

import { Acknowledged } from "../../src/verify/acknowledged.ts";

function found(text: string, modRevision: number): KeyValue {
  return { value: Buffer.from(text), createRevision: 1, modRevision, version: 1 };
}

test("lost-write check: a key must hold its highest-revision write, even if another write was acknowledged after it", () => {
  const acknowledged = new Acknowledged();
  acknowledged.acknowledged("k", "b", 5);
  acknowledged.acknowledged("k", "a", 3);
  assert.equal(acknowledged.writes, 2);
  assert.equal(acknowledged.lossAt("k", found("b", 5)), null);
  assert.match(acknowledged.lossAt("k", found("a", 3))?.explanation ?? "", /"b" was acknowledged/u);
  assert.match(acknowledged.lossAt("k", null)?.explanation ?? "", /the key is gone/u);
});

test("lost-write check: reports an acknowledged write as lost if the key has that write's revision but another value", () => {
  const acknowledged = new Acknowledged();
  acknowledged.acknowledged("k", "a", 3);
  assert.notEqual(acknowledged.lossAt("k", found("z", 3)), null);
});

test("lost-write check: an unexpected value counts as a loss, unless a write with an unknown outcome explains it", () => {
  const acknowledged = new Acknowledged();
  acknowledged.acknowledged("k", "a", 3);
  assert.notEqual(acknowledged.lossAt("k", found("b", 4)), null);
  acknowledged.unknown("k", "b");
  assert.equal(acknowledged.lossAt("k", found("b", 4)), null);
  assert.notEqual(acknowledged.lossAt("k", null), null);
  acknowledged.unknown("k", null);
  assert.equal(acknowledged.lossAt("k", null), null);
});

test("lost-write check: a key that reappears after an acknowledged delete counts as a loss", () => {
  const acknowledged = new Acknowledged();
  acknowledged.acknowledged("k", "a", 3);
  acknowledged.acknowledged("k", null, 4);
  assert.equal(acknowledged.lossAt("k", null), null);
  assert.match(acknowledged.lossAt("k", found("a", 3))?.explanation ?? "", /a delete was/u);
  assert.equal(acknowledged.lossAt("another", null), null);
});
