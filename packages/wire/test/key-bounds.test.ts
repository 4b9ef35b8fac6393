import assert from "node:assert/strict";
import { test } from "node:test";
import { withLegalBounds } from "../src/protocol/key-bounds.ts";
import { KEY_MAX_BYTES } from "../src/protocol/limits.ts";
import type { KeyRange } from "../src/protocol/store.ts";

const TAILS = ["", "\0", "a", "b", "\u00FF"];

/** Keys that differ only around the limit: from one byte below it to three above. */
function keysAfter(filler: string): Buffer[] {
  let keys = [filler.repeat(KEY_MAX_BYTES - 1)];
  for (let round = 0; round < 2; round++) {
    keys = keys.flatMap((key) => TAILS.map((tail) => key + tail));
  }
  const longer = keys.map((key) => `${key}\0\0`);
  return [...new Set([...keys, ...longer])].map((key) => Buffer.from(key, "latin1"));
}

function has({ key, rangeEnd }: KeyRange, one: Buffer): boolean {
  if (rangeEnd.length === 0) return one.equals(key);
  return one.compare(key) >= 0 && (Buffer.of(0).equals(rangeEnd) || one.compare(rangeEnd) < 0);
}

test("withLegalBounds: overlong range bounds are shortened without changing which keys are selected", () => {
  const bounds = [...keysAfter("k"), ...keysAfter("\u00FF"), Buffer.from("l")];
  const keys = bounds.filter(({ length }) => length <= KEY_MAX_BYTES);
  for (const key of bounds) {
    for (const rangeEnd of [...bounds, Buffer.of(), Buffer.of(0)]) {
      const legal = withLegalBounds({ key, rangeEnd });
      assert.ok(legal.key.length <= KEY_MAX_BYTES && legal.rangeEnd.length <= KEY_MAX_BYTES + 1);
      assert.ok(keys.every((one) => has(legal, one) === has({ key, rangeEnd }, one)));
    }
  }
});
