import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import fc from "fast-check";
import { crcOf } from "../../src/kv/snapshot/short-crc.ts";

test("crcOf: is zlib's CRC-32 of any part of any bytes", () => {
  const bytes = fc.uint8Array({ maxLength: 600, size: "max" });
  fc.assert(
    fc.property(bytes, fc.nat(600), fc.nat(600), (whole, from, length) => {
      const start = Math.min(from, whole.length);
      const end = Math.min(start + length, whole.length);
      assert.equal(crcOf(whole, start, end), crc32(whole.subarray(start, end)));
    }),
    { numRuns: 2000 },
  );
});
