import assert from "node:assert/strict";
import { configurationOf } from "@quorate/wire";
import test from "node:test";

import * as fc from "fast-check";

import type { WireMessage } from "../../src/index.ts";
import { decodeBody, encodeFrame, EncodeError, FRAME_BODY_MAX_BYTES } from "../../src/index.ts";
import { encodeConfiguration, encodeEntries, HELLO_BODY_MAX_BYTES } from "../../src/index.ts";
import { encodeEventsOnce } from "../../src/protocol/codec/records.ts";
import { encodeFrameParts } from "../../src/protocol/codec/index.ts";
import { partsOf } from "./frame-parts.ts";
import { messagesByType, wireMessage } from "../arbitraries.ts";

const PUT = {
  type: "Put",
  requestId: 1,
  key: Uint8Array.of(1),
  ifRevision: null,
  session: null,
} as const;

test("encodeFrame: encoding more frames does not change a frame returned earlier", async () => {
  await fc.assert(
    fc.property(wireMessage, wireMessage, (first, second) => {
      const held = encodeFrame(first);
      const expected = new Uint8Array(held);
      encodeFrame(second).fill(0xee);
      encodeConfiguration(configurationOf({ voters: ["n1"] })).fill(0xee);
      encodeFrame(second);
      assert.deepEqual(held, expected);
    }),
  );
});

test("encodeConfiguration: later calls do not overwrite the bytes returned by an earlier call", () => {
  const held = encodeConfiguration(configurationOf({ voters: ["n1"] }));
  const expected = new Uint8Array(held);
  encodeConfiguration(configurationOf({ voters: ["n2"] }));
  encodeFrame({ ...PUT, value: Uint8Array.of(9) });
  assert.deepEqual(held, expected);
});

test("encodeEntries: returns a Uint8Array whose underlying ArrayBuffer has no extra bytes", () => {
  const data = Uint8Array.of(1);
  const bytes = encodeEntries([{ index: 1, term: 1, kind: "command", data }]);
  assert.equal(bytes.buffer.byteLength, bytes.byteLength);
});

test("encodeFrame: does not mutate the message that it encodes", async () => {
  await fc.assert(
    fc.property(wireMessage, (message) => {
      const before = structuredClone(message);
      encodeFrame(message);
      assert.deepEqual(message, before);
    }),
  );
});

test("encodeFrame: modifying a message's value after encoding does not change the encoded frame", () => {
  for (const size of [4, 255, 256, 0xffff, 0x1_0000, 70_000]) {
    const value = new Uint8Array(size).fill(1);
    const frame = encodeFrame({ ...PUT, value });
    value.fill(2);
    const decoded = decodeBody(frame.subarray(4));
    assert.ok(decoded.type === "Put");
    assert.deepEqual(decoded.value, new Uint8Array(size).fill(1));
  }
});

test("encodeFrame: accepts a body of exactly the size limit and refuses one byte more", () => {
  const overhead = encodeFrame({ ...PUT, value: new Uint8Array(70_000) }).length - 4 - 70_000;
  const largest = new Uint8Array(FRAME_BODY_MAX_BYTES - overhead);
  assert.equal(encodeFrame({ ...PUT, value: largest }).length, 4 + FRAME_BODY_MAX_BYTES);
  assert.throws(
    () => encodeFrame({ ...PUT, value: new Uint8Array(largest.length + 1) }),
    (error) => error instanceof EncodeError && error.code === "tooLarge",
  );
});

test("encodeFrame: refuses a handshake message that exceeds the receiver's size limit", () => {
  const hello: WireMessage = {
    type: "Hello",
    protocolVersion: 1,
    clusterId: null,
    from: "n1",
    to: null,
    role: "client",
    incarnation: null,
    bootId: "b1",
    advertiseAddress: null,
    softwareVersion: "0.1.0",
    capabilities: Array.from({ length: 16 }, () => "x".repeat(300)),
    bootNumber: null,
    configurationIndex: null,
  };
  assert.throws(() => encodeFrame(hello), EncodeError);
});

test("encodeFrame: the longest HelloRefused fits within the handshake's size limit", () => {
  const text = "\u4e2d".repeat(600);
  const frame = encodeFrame({
    type: "HelloRefused",
    code: "tooManyConnections",
    message: text,
    remedy: text,
  });
  assert.ok(frame.length - 4 <= HELLO_BODY_MAX_BYTES, `${frame.length} bytes`);
});

test("decodeBody: keys and values are views of the body, whether it is a Buffer or a Uint8Array", () => {
  const frame = encodeFrame({ ...PUT, value: new Uint8Array(300) });
  for (const body of [frame.subarray(4), Buffer.from(frame.subarray(4))]) {
    const decoded = decodeBody(body);
    assert.ok(decoded.type === "Put");
    assert.equal(decoded.value.buffer, body.buffer);
    assert.equal(Object.getPrototypeOf(decoded.value), Uint8Array.prototype);
  }
});

test("decodeBody: decoded log entries share no memory with the body", () => {
  const frame = encodeFrame({
    type: "AppendEntries",
    term: 1,
    leaderId: "n1",
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries: [{ index: 1, term: 1, kind: "command", data: Uint8Array.of(7) }],
    leaderCommit: 0,
    round: 0,
  });
  const decoded = decodeBody(frame.subarray(4));
  frame.fill(0xff);
  assert.ok(decoded.type === "AppendEntries");
  assert.deepEqual(decoded.entries[0]?.data, Uint8Array.of(7));
  assert.notEqual(decoded.entries[0]?.data.buffer, frame.buffer);
});

test("encodeFrameParts: the concatenated parts equal the result of encodeFrame for any message", async () => {
  const isFirstFrame = ({ type }: WireMessage): boolean => type.startsWith("Hello");
  await fc.assert(
    fc.property(
      wireMessage.filter((message) => !isFirstFrame(message)),
      (message) => {
        assert.deepEqual(new Uint8Array(Buffer.concat(partsOf(message))), encodeFrame(message));
        assert.equal(
          encodeFrameParts(message, () => undefined),
          encodeFrame(message).length,
        );
      },
    ),
  );
});

test("encodeFrameParts: large values are passed by reference, and small values are copied", () => {
  const found = { createRevision: 1, modRevision: 2, version: 3 };
  const reply = { type: "GetReply", requestId: 1, revision: 4, appliedIndex: 5 } as const;
  for (const ageMs of [0, 7]) {
    const value = new Uint8Array(64 * 1024).fill(1);
    const message = { ...reply, ageMs, found: { ...found, value } };
    const parts = partsOf(message);
    assert.ok(parts.includes(value));
    assert.deepEqual(new Uint8Array(Buffer.concat(parts)), encodeFrame(message));
    const small = partsOf({ ...message, found: { ...found, value: value.subarray(1) } });
    assert.equal(small.length, 1);
    assert.notEqual(small[0]?.buffer, value.buffer);
  }
  const tooLarge = { ...found, value: new Uint8Array(FRAME_BODY_MAX_BYTES) };
  assert.throws(() => partsOf({ ...reply, ageMs: 0, found: tooLarge }), EncodeError);
});

test("encodeFrame: a small frame encoded after a large message does not retain a large buffer", () => {
  const value = new Uint8Array(1024 * 1024);
  const found = { value, createRevision: 1, modRevision: 1, version: 1, lease: null };
  const events = [{ type: "put", kv: { ...found, key: Uint8Array.of(1) }, prevKv: null }] as const;
  encodeFrame({ type: "WatchEvents", requestId: 1, revision: 1, isPart: false, events });
  assert.ok(encodeFrame({ type: "Ping", nonce: 1 }).buffer.byteLength <= 128 * 1024);
});

test("encodeFrameParts: packs small frames next to each other in a buffer, without overwriting earlier frames", () => {
  const parts: { bytes: Uint8Array; start: number; end: number }[] = [];
  for (let nonce = 0; nonce < 30_000; nonce += 1) {
    encodeFrameParts({ type: "Ping", nonce }, (bytes, start, end) =>
      parts.push({ bytes, start, end }),
    );
  }
  const gaps = parts.filter(({ start }, at) => start !== parts[at - 1]?.end);
  assert.ok(gaps.length <= 10, `${gaps.length} gaps`);
  for (const [nonce, { bytes, start, end }] of parts.entries()) {
    assert.deepEqual(decodeBody(bytes.subarray(start + 4, end)), { type: "Ping", nonce });
  }
});

test("encodeEventsOnce: frames that carry the same watch events share the encoded bytes", async () => {
  await fc.assert(
    fc.property(messagesByType.WatchEvents, (generated) => {
      const message = { ...generated, events: [...generated.events] };
      const frame = Buffer.from(encodeFrame(message));
      encodeEventsOnce(message.events);
      const parts = partsOf(message);
      assert.deepEqual(Buffer.concat(parts), frame);
      assert.equal(partsOf({ ...message, requestId: 1 })[1], parts[1]);
      assert.ok(parts.length > 1);
    }),
    { numRuns: 50, seed: 1 },
  );
});
