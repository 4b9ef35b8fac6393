import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import * as format from "../../src/kv/encoding/snapshot-format.ts";
import { KvRestorer } from "../../src/kv/snapshot/kv-restorer.ts";
import { readAll, storeAt } from "./store-under-test.ts";

const integers =
  (bytes: number) =>
  (...values: number[]): number[] =>
    values.flatMap((value) => [...Buffer.from(value.toString(16).padStart(2 * bytes, "0"), "hex")]);
const [u32, u64] = [integers(4), integers(8)];

const A = 0x61;
const epoch = (number: number): number[] => [format.TAG_EPOCH, ...u64(number, 1, 0)];
const lease = (id: number): number[] => [format.TAG_LEASE, ...u64(id, 5000, 5000)];
/** Lacks its number of responses. */
const SESSION = [format.TAG_SESSION, ...u64(1, 5000, 1, 0, 0)];
const ONE_AUTHOR = [format.TAG_AUTHORS, ...u64(0, 0), ...u32(1)];
const ONE_SPAN = [format.TAG_COMPACTED_DELETES, ...u64(0), ...u32(1)];

const CASES: readonly (readonly [
  what: string,
  level: number,
  records: number[],
  message: RegExp,
])[] = [
  ["version records below store level 2", 1, [format.TAG_VERSIONS], /has no versions/u],
  ["the etcd API flag below store level 6", 5, [format.TAG_ETCD_API], /lacks etcd's API/u],
  ["cached replies below store level 9", 8, [format.TAG_REPLY], /has no replies/u],
  ["an author table below store level 8", 7, [format.TAG_AUTHORS], /has no authors/u],
  ["a gap between epochs", 3, [...epoch(1), ...epoch(3)], /epochs are out of order/u],
  ["lease 0", 2, lease(0), /lease id is zero/u],
  ["a duplicate lease", 2, [...lease(7), ...lease(7)], /appears twice/u],
  ["a duplicate session", 2, [...SESSION, 0, ...SESSION, 0], /session appears twice/u],
  [
    "a cached response of an unknown kind",
    2,
    [...SESSION, 1, ...u64(1), 255, ...u64(0, 0, 0, 0)],
    /invalid response/u,
  ],
  [
    "timestamps that start at a future revision",
    8,
    [format.TAG_AUTHORS, ...u64(9, 1), ...u32(0)],
    /authors is malformed/u,
  ],
  ["an author without a name", 8, [...ONE_AUTHOR, ...u32(100), 0], /authors is malformed/u],
  [
    "a compacted-deletes record that starts after the compaction revision",
    7,
    [format.TAG_COMPACTED_DELETES, ...u64(9), ...u32(0)],
    /deletes is malformed/u,
  ],
  [
    "a deleted key range that ends before it begins",
    7,
    [...ONE_SPAN, ...u64(0), ...u32(0), 1, 1, A + 1, A],
    /deletes is malformed/u,
  ],
];

/** Appends a block with a valid checksum, so that only the records are wrong. */
function assertRefused(start: Uint8Array, records: number[], message: RegExp): void {
  const block = [...u32(records.length, crc32(Buffer.from(records))), ...records];
  for (const onLoaded of [null, () => assert.fail("loaded")]) {
    const restorer = new KvRestorer(onLoaded);
    restorer.write(Buffer.from([...start, ...block]));
    assert.throws(() => restorer.finish(), { code: "damaged", message });
  }
}

for (const [what, level, records, message] of CASES) {
  test(`KvRestorer: refuses a snapshot with ${what}`, () => {
    const store = storeAt(level);
    store.put("a", "1");
    if (level > 1) store.apply({ kind: "compact", revision: 1 });
    assertRefused(store.machine.snapshot().read(1) ?? assert.fail(), records, message);
  });
}

test("KvRestorer: refuses a record after the trailer", () => {
  const stream = readAll(storeAt(2).machine.snapshot(), 1);
  const trailerAt = stream.length - format.TRAILER_RECORD_BYTES;
  const start = stream.subarray(0, trailerAt - format.BLOCK_HEADER_BYTES);
  assertRefused(start, [...stream.subarray(trailerAt), ...lease(7)], /records follow the trailer/u);
});
