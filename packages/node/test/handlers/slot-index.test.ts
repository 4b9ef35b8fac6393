import assert from "node:assert/strict";
import { test } from "node:test";
import { type LeanObject, packData, unpackData } from "@quorate/wire";
import { LEAN } from "../../src/handlers/object-state/effects.ts";
import { SlotIndex } from "../../src/handlers/object-state/slot-index.ts";

const leanSet = (size: number) =>
  unpackData(packData(new Set(Array.from({ length: size }).keys())), LEAN) as LeanObject;

test("a call indexes a long object that it keeps searching, and holds at most four indexes", () => {
  const [index, short, first, second] = [new SlotIndex(), leanSet(3), leanSet(500), leanSet(400)];
  const search = (base: LeanObject, count: number) =>
    Array.from({ length: count }, () => index.of(base)).at(-1);
  assert.equal(search(first, 3), first);
  const indexed = search(first, 100);
  assert.ok(indexed instanceof Map && indexed.size === 500);
  assert.equal(search(short, 100), short);
  assert.equal(search(first, 1), indexed);
  assert.equal(index.nativeSet(first), index.nativeSet(first));
  assert.equal(search(second, 100)?.size, 400);
  assert.deepEqual(index.nativeSet(second), new Set(second.keys()));
  for (const size of [100, 200]) search(leanSet(size), 1);
  assert.deepEqual(index.nativeSet(short), new Set([0, 1, 2]));
  assert.equal(search(first, 1), indexed);
  search(leanSet(300), 1);
  assert.equal(search(first, 1), first);
});
