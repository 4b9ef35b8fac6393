import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { unpack } from "msgpackr";
import { packFrame } from "../../src/protocol/codec/body-writer.ts";
import { FramedSocket } from "../../src/net/framed-socket.ts";
import { Pacer } from "../../src/net/flow/pacer.ts";
import { ManualTime } from "../../../testkit/src/manual-time.ts";

const ignore = (): void => undefined;

/** A socket whose other side reads only when the test says so. */
function stalledSocket() {
  const written: Uint8Array[] = [];
  const unsent: (() => void)[] = [];
  const stream = new Duplex({
    read: ignore,
    write: (chunk: Uint8Array, _encoding, done) => {
      written.push(chunk);
      unsent.push(done);
    },
  });
  const socket = new FramedSocket(
    Object.assign(stream, { connecting: false, setNoDelay: ignore }),
    {
      address: "a:1",
      queueMaxBytes: Infinity,
      stack: new ManualTime().stack,
      handlers: {
        onBody: ignore,
        onProtocolViolation: ignore,
        onBatchEnd: ignore,
        onDrain: ignore,
        onClose: ignore,
      },
    },
  );
  const readAll = (): Uint8Array[] => {
    while (unsent.length > 0) unsent.shift()?.();
    return written;
  };
  return { socket, readAll };
}

/** Frames of 7 bytes, each at the start of an arena of its own. */
function framesInArenas(count: number): Uint8Array[] {
  return Array.from({ length: count }, (_, at) => {
    const frame = new Uint8Array(1024).subarray(0, 7);
    frame.set([0, 0, 0, 3, 4, at >> 8, at]);
    return frame;
  });
}

for (const count of [10, 100, 20_000]) {
  test(`FramedSocket: ${count} small frames queued on a stalled socket are copied and merged into fewer than 50 writes`, () => {
    const { socket, readAll } = stalledSocket();
    const frames = framesInArenas(count);
    const expected = Buffer.concat(frames);
    for (const frame of frames) {
      socket.writeControl(frame);
      socket.flush();
    }
    assert.equal(socket.queuedBytes, expected.length);
    // A frame that is still a view would show this. The first one found the socket empty.
    for (const frame of frames.slice(1)) frame.fill(0xff);

    const written = readAll();

    assert.ok(Buffer.concat(written).equals(expected), "a frame was lost, or is still a view");
    assert.ok(written.length < 50, `${written.length} writes`);
  });
}

test("Pacer: small frames in the backlog are copied, so they do not retain their source buffers", () => {
  const sent: Uint8Array[] = [];
  const pacer = new Pacer(new ManualTime().stack, {
    write: (bytes, start, end) => void sent.push(bytes.subarray(start, end)),
    ping: () => pacer.onPingSent(1),
  });
  const [filler = assert.fail(), ...frames] = framesInArenas(2000);
  const expected = Buffer.concat(frames);
  while (pacer.backlogBytes === 0) pacer.write(filler, 0, filler.length);
  sent.length = 0;
  for (const frame of frames) pacer.write(frame, 0, frame.length);
  for (const frame of frames) frame.fill(0xff);

  pacer.setPacingSuspended(true);

  assert.ok(Buffer.concat(sent).subarray(-expected.length).equals(expected));
});

test("a frame with large nested values retains little more than its size, and the next frame none of that", () => {
  for (const count of [1, 5]) {
    const values = Array.from({ length: count }, (_, at) => Buffer.alloc(1_000_000, at + 1));
    const frame = packFrame([1, values], 8_000_000);
    assert.ok(frame.buffer.byteLength < 1.1 * frame.length);
    assert.equal(packFrame([1], 100).buffer.byteLength, 64 * 1024);
    assert.equal(Buffer.from(frame).readUInt32BE(0), frame.length - 4);
    assert.deepEqual(
      unpack(frame.subarray(4))[1].map((one: Uint8Array) => Buffer.from(one)),
      values,
    );
  }
});

test("a small frame gets no large arena, even with many values or after a failed large one", () => {
  assert.throws(() => packFrame([1, Symbol("bad"), [Buffer.alloc(1e6)]], 8e6), TypeError);
  const numbers = Array.from({ length: 10_000 }, (_, at) => at);
  assert.equal(packFrame([1, numbers], 8e6).buffer.byteLength, 64 * 1024);
});
