import assert from "node:assert/strict";
import { test } from "node:test";
import { SLICE_BYTES, slicedOutput } from "../../src/api/etcd/transport/calls/sliced-wire.ts";

const ignore = (): void => undefined;

test("a large response is sent in slices, only as fast as the client reads", () => {
  for (const isEnded of [false, true]) {
    const written: Buffer[] = [];
    const unread: (() => void)[] = [];
    const events: string[] = [];
    const output = slicedOutput(
      {
        write(bytes, onSent) {
          written.push(bytes);
          unread.push(onSent);
        },
        finish: () => events.push(`status after ${written.length}`),
      },
      () => events.push("progress"),
    );
    const responses = [Buffer.alloc(2 * SLICE_BYTES + 1, "abc"), Buffer.from("small")];
    for (const [at, bytes] of responses.entries()) output.write(bytes, () => events.push(`${at}`));
    assert.equal(written.length, 1);
    if (isEnded) output.finish(undefined);
    for (const onSent of unread) onSent();
    assert.ok(Buffer.concat(written).equals(Buffer.concat(responses)));
    assert.equal(events.join(), `${isEnded ? "status after 3" : "progress"},progress,0,1`);
  }
});

test("the chunks of a large response are written with backpressure", () => {
  const unread: (() => void)[] = [];
  const output = slicedOutput(
    { write: (_, onSent) => unread.push(onSent), finish: ignore },
    ignore,
  );
  for (let part = 0; part < 9; part++) output.write(Buffer.alloc(SLICE_BYTES / 2), ignore);
  assert.equal(unread.length, 2);
  for (const onSent of unread) onSent();
  assert.equal(unread.length, 9);
});
