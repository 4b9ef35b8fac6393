import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { KeyRange } from "@quorate/wire";
import { RangeSet } from "../../src/kv/access/range-set.ts";
import { isInRange } from "../../src/kv/mvcc/key-range.ts";
import { bytes } from "../kv/store-under-test.ts";
import { grant, rangeOf, SecuredStore } from "./secured-store.ts";

test("a permission on one key does not allow a wider range or watch that starts at that key (security rule 3)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["read", "a"]);
  assert.ok(store.allows(ann, { kind: "get", key: bytes("a") }));
  for (const kind of ["range", "watch"] as const) {
    const allowed = ["a", "a..a\0", "a..", "a..b", "a..a\0\0", "..", "\0.."].filter((range) =>
      store.allows(ann, { kind, ...rangeOf(range) }),
    );
    assert.deepEqual(allowed, ["a", "a..a\0"]);
  }
});

test("a user may access a range only if the user's roles together cover all of it (security rule 3)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["read", "a..c"], ["read", "e.."], ["write", "d..e"]);
  store.change({ kind: "addRole", role: "more" }, grant("more", "readwrite", "c..d"));
  const allowed = (): string[] =>
    ["a..c", "a..d", "a..e", "a..", "d", "e..", "z.."].filter((range) =>
      store.allows(ann, { kind: "watch", ...rangeOf(range) }),
    );
  assert.deepEqual(allowed(), ["a..c", "e..", "z.."]);
  store.change({ kind: "grantRole", user: "ann", role: "more" });
  assert.deepEqual(allowed(), ["a..c", "a..d", "e..", "z.."]);
});

test("a user may access a key range exactly when the user has permission for every key in the range (security rule 3)", async () => {
  const keysUpTo = (length: number): number[][] =>
    length === 0
      ? [[]]
      : [[], ...keysUpTo(length - 1).flatMap((rest) => [0, 1, 2].map((first) => [first, ...rest]))];
  // Longer than any bound below, so that every gap between two bounds contains one of them.
  const keys = keysUpTo(3)
    .slice(1)
    .map((key) => Uint8Array.from(key));
  const bound = fc.uint8Array({ maxLength: 2, max: 2 });
  const range = fc.record({ key: bound, rangeEnd: bound });
  const selected = (one: KeyRange): Uint8Array[] => keys.filter((key) => isInRange(one, key));
  const permission = range.filter((one) => one.key.length > 0 && selected(one).length > 0);
  const property = fc.property(fc.array(permission, { maxLength: 6 }), range, (granted, wanted) => {
    const set = new RangeSet(granted);
    const isGranted = (key: Uint8Array): boolean => granted.some((one) => isInRange(one, key));
    for (const key of keys) assert.equal(set.has(key), isGranted(key));
    const found = selected(wanted);
    if (found.length > 0) assert.equal(set.covers(wanted), found.every(isGranted));
  });
  await fc.assert(property, { seed: 3, numRuns: 600 });
});
