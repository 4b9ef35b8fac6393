import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { OutgoingFrames } from "../../src/net/flow/outgoing-frames.ts";

test("OutgoingFrames: coalesces adjacent small frames in order, without copying large frames", () => {
  const outgoing = new OutgoingFrames();
  const large = new Uint8Array(2000).fill(7);
  for (const frame of [Uint8Array.of(1), Uint8Array.of(2), large, Uint8Array.of(3)]) {
    outgoing.add(frame);
  }
  assert.equal(outgoing.sizeBytes, 2003);

  const buffers = outgoing.take();

  assert.deepEqual(
    buffers.map((buffer) => [...buffer.subarray(0, 2)]),
    [[1, 2], [7, 7], [3]],
  );
  assert.equal(buffers[1], large, "a large frame is not copied");
  assert.equal(outgoing.sizeBytes, 0);
  assert.deepEqual(outgoing.take(), []);
});

test("OutgoingFrames: take() returns the queued bytes in order, for any sequence of calls and any size limit", async () => {
  const step = fc.record({
    frameBytes: fc.nat(5000),
    takenBytes: fc.integer({ min: 1, max: 4000 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const outgoing = new OutgoingFrames();
      const added: Uint8Array[] = [];
      const taken: Uint8Array[] = [];
      for (const [at, { frameBytes, takenBytes }] of steps.entries()) {
        const frame = new Uint8Array(frameBytes).fill(at);
        added.push(frame);
        outgoing.add(frame);
        const piece = outgoing.take(takenBytes);
        const sizeBytes = piece.reduce((sum, { length }) => sum + length, 0);
        assert.ok(sizeBytes <= takenBytes, `${sizeBytes} of ${takenBytes} bytes`);
        taken.push(...piece);
      }
      const [all, leftBytes] = [Buffer.concat(added), outgoing.sizeBytes];
      assert.equal(Buffer.concat(taken).length, all.length - leftBytes);
      assert.equal(Buffer.compare(Buffer.concat([...taken, ...outgoing.take()]), all), 0);
    }),
  );
});

test("OutgoingFrames: merges adjacent frames without copying them", () => {
  const block = Uint8Array.from({ length: 10 }, (_, at) => at);
  const outgoing = new OutgoingFrames();
  outgoing.add(block, 1, 3);
  outgoing.add(block, 3, 4);
  const [run] = outgoing.take();
  assert.deepEqual([run?.buffer === block.buffer, run], [true, Uint8Array.of(1, 2, 3)]);

  outgoing.add(block, 4, 5);
  outgoing.add(block, 6, 7);
  outgoing.add(new Uint8Array(10).fill(99), 7, 8);
  assert.equal(outgoing.sizeBytes, 3);
  assert.deepEqual(Buffer.concat(outgoing.take()), Buffer.of(4, 6, 99));

  outgoing.add(block, 8, 9);
  outgoing.clear();
  outgoing.add(block, 9, 10);
  assert.deepEqual(outgoing.take(), [Uint8Array.of(9)]);
});
