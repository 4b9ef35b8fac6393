import assert from "node:assert/strict";
import { test } from "node:test";
import { ChunkJoiner } from "../../src/kv/snapshot/chunk-joiner.ts";

test("ChunkJoiner: joins chunks of any size into one buffer of exactly the total size", () => {
  const joiner = new ChunkJoiner();
  for (const sizes of [[], [1], [3, 0, 4], [3e6], [3e6, 1, 3e6, 2e6, 5e6, 7], [2]]) {
    const parts = sizes.map((size, at) => Buffer.alloc(size, at + 1));
    const expected = Buffer.concat(parts);
    for (const part of parts) {
      joiner.addCopy(part);
      part.fill(0);
    }
    assert.ok(Buffer.from(joiner.take().buffer).equals(expected));
  }
});
