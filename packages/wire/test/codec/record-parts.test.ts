import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeBody, encodeFrame } from "../../src/protocol/codec/index.ts";
import { partsOf } from "./frame-parts.ts";

for (const sizes of [[8192], [8193], [70_000, 0, 3], [0, 1_000_000]]) {
  test(`large entries are not copied when an AppendEntries message is encoded (entry sizes: ${sizes.join(", ")} bytes)`, () => {
    const entries = sizes.map((size, at) => ({
      index: at + 1,
      term: 2,
      kind: "command" as const,
      data: Uint8Array.from({ length: size }, (_, offset) => offset % 251),
    }));
    const place = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 1 };
    const message = { type: "AppendEntries", term: 2, leaderId: "n1", ...place, entries } as const;

    const parts = partsOf(message);

    const frame = new Uint8Array(Buffer.concat(parts));
    assert.deepEqual(decodeBody(frame.subarray(4)), message);
    assert.deepEqual(encodeFrame(message), frame, "with the checksums that were remembered");
    for (const { data } of entries.filter((one) => one.data.length >= 8192)) {
      assert.equal(parts.includes(data), data.length > 8192);
    }
  });
}
