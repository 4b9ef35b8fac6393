import assert from "node:assert/strict";
import { test } from "node:test";
import { AdmissionReader, SMALL_BODY_BYTES } from "../../src/net/flow/admission-reader.ts";
import { decodeBody, encodeFrame } from "../../src/protocol/codec/index.ts";
import { FrameDecoder } from "../../src/protocol/frame.ts";
import { SeededRandom } from "../../src/random/index.ts";

function putOf(requestId: number, sizeBytes: number): Uint8Array {
  const [key, value] = [Uint8Array.of(1), new Uint8Array(sizeBytes).fill(requestId)];
  return encodeFrame({ type: "Put", requestId, key, value, ifRevision: null, session: null });
}

function cut(bytes: Uint8Array, random: SeededRandom): Uint8Array[] {
  const parts = [];
  for (let at = 0; at < bytes.length; at += parts.at(-1)?.length ?? 0) {
    parts.push(bytes.subarray(at, at + 1 + random.below(random.pick([5, 3000, 40_000]))));
  }
  return parts;
}

function fragmentsOf(frame: Uint8Array, random: SeededRandom): Uint8Array[] {
  return cut(frame, random).flatMap((data, at) => [
    encodeFrame({
      type: "Fragment",
      isFirst: at === 0,
      roundTripMs: random.pick([0, 200, 70_000]),
      data,
    }),
    encodeFrame({ type: "Ping", nonce: at + 1 }),
  ]);
}

test("AdmissionReader: handles requests in arrival order, regardless of how the input is split", () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new SeededRandom(`frames ${seed}`);
    const frames = Array.from({ length: 12 }, (_, at) =>
      putOf(at + 1, random.below(random.pick([50, 9000, 90_000]))),
    );
    const seen: number[] = [];
    let admitted: number | null = null;
    const onBody = (body: Uint8Array): void => {
      const message = decodeBody(body);
      if (message.type === "Fragment") reader.pushFragment(message.isFirst, message.data);
      if (message.type !== "Put") return;
      assert.ok(body.length <= SMALL_BODY_BYTES || admitted === message.requestId);
      assert.ok(
        Buffer.from(body).equals(frames[message.requestId - 1]?.subarray(4) ?? assert.fail()),
      );
      seen.push(message.requestId);
    };
    const sink = { isOpen: () => true, onBody };
    const admit = (_bytes: number, requestId: number | null) => {
      const verdict = random.pick(["read", "wait", "skip"] as const);
      if (verdict === "skip") seen.push(requestId ?? 0);
      if (verdict === "read") admitted = requestId;
      return verdict;
    };
    const admission = { isReady: () => random.chance(0.7), admit, onProgress() {} };
    const reader: AdmissionReader = new AdmissionReader(admission, sink, sink);
    const stream = frames.flatMap((frame) =>
      random.chance(0.5) ? frame : fragmentsOf(frame, random),
    );
    for (const chunk of cut(Buffer.concat(stream), random)) {
      reader.push(chunk);
      if (random.chance(0.5)) reader.resume();
    }
    while (reader.isWaiting) reader.resume();
    assert.deepEqual(
      [seen, reader.bufferedBytes],
      [frames.map((_, at) => at + 1), 0],
      `seed ${seed}`,
    );
  }
});

test("AdmissionReader: the body of a discarded request is not buffered, even if it arrives in fragments", () => {
  const random = new SeededRandom("skipped");
  const sink = { isOpen: () => true, onBody() {} };
  const reader = new AdmissionReader(
    { isReady: () => true, admit: () => "skip", onProgress() {} },
    sink,
    sink,
  );
  const data = putOf(1, 1_000_000);
  const stream = [data, encodeFrame({ type: "Fragment", isFirst: true, roundTripMs: 0, data })];
  for (const chunk of cut(Buffer.concat(stream), random)) {
    reader.push(chunk);
    assert.ok(reader.bufferedBytes < 100);
  }
});

test("FrameDecoder: takeUnfinished returns the bytes of a partly received frame", () => {
  const frame = putOf(1, 300);
  for (const length of [0, 1, 3, 4, 5, 200]) {
    const decoder = new FrameDecoder(1000);
    decoder.push(frame.subarray(0, length), () => assert.fail());
    assert.deepEqual([...decoder.takeUnfinished()], [...frame.subarray(0, length)]);
    assert.equal(decoder.takeUnfinished().length, 0);
  }
});
