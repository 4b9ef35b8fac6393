import assert from "node:assert/strict";
import test from "node:test";
import { crc32 } from "node:zlib";

import * as fc from "fast-check";

import type { LogEntry } from "../../src/index.ts";
import {
  decodeEntries,
  DecodeError,
  encodeEntries,
  EncodeError,
  EntryWriter,
} from "../../src/index.ts";
import { ENTRY_DATA_MAX_BYTES } from "../../src/index.ts";
import { looseEntry } from "../arbitraries.ts";

const ENTRY: LogEntry = { index: 7, term: 3, kind: "command", data: Uint8Array.of(1, 2, 3) };

function isDecodeError(...codes: string[]): (error: unknown) => boolean {
  return (error) => error instanceof DecodeError && codes.includes(error.code);
}

/** ENTRY's record with bytes replaced at `at` and, unless `torn`, a checksum that fits again. */
function forged(at: number, bytes: readonly number[], torn = false): Uint8Array {
  const record = encodeEntries([ENTRY]);
  record.set(bytes, at);
  if (!torn) new DataView(record.buffer).setUint32(4, crc32(record.subarray(8)));
  return record;
}

test("log entries with arbitrary field values survive an encode and decode round trip", async () => {
  await fc.assert(
    fc.property(fc.array(looseEntry, { maxLength: 8 }), (entries) => {
      assert.deepEqual(decodeEntries(encodeEntries(entries)), entries);
    }),
  );
});

test("log entry codec: writing entries one by one gives the same bytes as encoding them together", async () => {
  await fc.assert(
    fc.property(fc.array(looseEntry, { maxLength: 8 }), fc.nat(100), (entries, roomBytes) => {
      const writer = new EntryWriter(roomBytes);
      for (const entry of entries) {
        const checksum = writer.add(entry);
        assert.equal(checksum, new DataView(encodeEntries([entry]).buffer).getUint32(4));
        writer.add(ENTRY);
        writer.removeLast();
      }
      assert.deepEqual(writer.take(), encodeEntries(entries));
      assert.equal(writer.sizeBytes, 0);
      writer.add(ENTRY);
      assert.deepEqual(writer.take(), encodeEntries([ENTRY]), "what was taken comes again");
    }),
  );
});

test("log entry codec: checksums are skipped for records marked as already verified", () => {
  const torn = forged(25, [0x5a], true);
  assert.throws(() => decodeEntries(torn), isDecodeError("badChecksum"));
  assert.equal(decodeEntries(torn, true)[0]?.data[0], 0x5a);
});

test("log entry codec: a record has the documented layout", () => {
  const record = Buffer.from(encodeEntries([{ ...ENTRY, index: 2 ** 40 + 7 }]));
  assert.equal(record.readUInt32BE(0), 17 + 3);
  assert.equal(record.readUInt32BE(4), crc32(record.subarray(8)));
  assert.equal(record.readBigUInt64BE(8), 2n ** 40n + 7n);
  assert.equal(record.readBigUInt64BE(16), 3n);
  assert.equal(record[24], 1);
  assert.deepEqual([...record.subarray(25)], [1, 2, 3]);
});

test("log entry codec: a record with any single bit flipped is refused", () => {
  const record = encodeEntries([ENTRY]);
  for (let bit = 0; bit < record.length * 8; bit += 1) {
    const damaged = record.slice();
    damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    assert.throws(
      () => decodeEntries(damaged),
      isDecodeError("badChecksum", "truncated", "badField"),
    );
  }
});

test("log entry codec: corruption after the size field is reported as a bad checksum", () => {
  for (const at of [4, 8, 15, 16, 24, 25, 27]) {
    assert.throws(() => decodeEntries(forged(at, [0x5a], true)), isDecodeError("badChecksum"));
  }
});

test("log entry codec: a record truncated at any byte is refused", () => {
  const records = encodeEntries([ENTRY, ENTRY]);
  const whole = records.length / 2;
  for (let length = 0; length <= records.length; length += 1) {
    const cut = records.subarray(0, length);
    if (length % whole === 0) assert.equal(decodeEntries(cut).length, length / whole);
    else assert.throws(() => decodeEntries(cut), isDecodeError("truncated"));
  }
});

test("log entry codec: an impossible record size is refused before the record is read", () => {
  const tooLarge = new Uint8Array(4);
  new DataView(tooLarge.buffer).setUint32(0, 17 + ENTRY_DATA_MAX_BYTES + 1);
  for (const size of [[0, 0, 0, 0], [0, 0, 0, 16], [0xff, 0xff, 0xff, 0xff], [...tooLarge]]) {
    assert.throws(() => decodeEntries(forged(0, size, true)), isDecodeError("badField"));
  }
});

test("log entry codec: a record is refused if its kind is unknown, or its index or term is not between 1 and 2^53 - 1", () => {
  const zero = [0, 0, 0, 0, 0, 0, 0, 0];
  const twoTo53 = [0, 0x20, 0, 0, 0, 0, 0, 0];
  const largest = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff];
  for (const position of [zero, twoTo53, largest]) {
    assert.throws(() => decodeEntries(forged(8, position)), isDecodeError("badField"));
    assert.throws(() => decodeEntries(forged(16, position)), isDecodeError("badField"));
  }
  for (const kind of [3, 255]) {
    assert.throws(() => decodeEntries(forged(24, [kind])), isDecodeError("badField"));
  }
});

test("log entry codec: a decoded entry's data is a view of the input buffer, not a copy", () => {
  const bytes = encodeEntries([ENTRY]);
  const [entry] = decodeEntries(bytes);
  assert.equal(entry?.data.buffer, bytes.buffer);
});

test("log entry codec: encoding refuses an invalid index or term, and oversized data", () => {
  for (const value of [0, -1, 1.5, Number.NaN, 2 ** 53]) {
    assert.throws(() => encodeEntries([{ ...ENTRY, index: value }]), EncodeError);
    assert.throws(() => encodeEntries([{ ...ENTRY, term: value }]), EncodeError);
  }
  const largest = { ...ENTRY, data: new Uint8Array(ENTRY_DATA_MAX_BYTES) };
  assert.equal(decodeEntries(encodeEntries([largest])).length, 1);
  const tooLarge = { ...ENTRY, data: new Uint8Array(ENTRY_DATA_MAX_BYTES + 1) };
  assert.throws(() => encodeEntries([tooLarge]), EncodeError);
});

test("log entry codec: arbitrary input either decodes or throws a DecodeError", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
      try {
        decodeEntries(bytes);
      } catch (error) {
        assert.ok(error instanceof DecodeError, String(error));
      }
    }),
    { numRuns: 500 },
  );
});
