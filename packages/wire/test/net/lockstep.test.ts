import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeFrame } from "../../src/protocol/codec/index.ts";
import { systemStack } from "../../src/net/system-stack.ts";
import { looseSocket } from "./loose-socket.ts";

const FRAME = encodeFrame({ type: "Ping", nonce: 1 });

test("FramedSocket: sends a reply without waiting to batch it once many requests have arrived one at a time", () => {
  const { socket, stream } = looseSocket(systemStack);
  const waitingOf = (answers: number): number => {
    stream.emit("data", FRAME);
    for (let left = answers; left > 0; left -= 1) socket.write(FRAME);
    const waiting = socket.queuedBytes / FRAME.length;
    socket.flush();
    return waiting;
  };
  for (let turn = 0; turn < 32; turn += 1) assert.equal(waitingOf(1), 1);
  assert.equal(waitingOf(1), 0);
  assert.equal(waitingOf(3), 2);
  assert.equal(waitingOf(3), 3);
});

test("FramedSocket: flushes after every 64 frames without waiting for the end of the event loop iteration", () => {
  const { socket } = looseSocket(systemStack);
  const waitingAfter = (frames: number): number => {
    for (let left = frames; left > 0; left -= 1) socket.write(FRAME);
    return socket.queuedBytes / FRAME.length;
  };
  assert.deepEqual([63, 1, 63, 1].map(waitingAfter), [63, 0, 63, 0]);
});
