import { FrameDecoder, FrameError } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { crc32 } from "node:zlib";
import { allocatedBytes } from "../allocations.ts";
import { concatBytes } from "../mutations.ts";
import type { Mutation, Target } from "../target.ts";
import { assertProperty } from "../target.ts";

/** Small, so that inputs can exceed it. */
const BODY_MAX_BYTES = 16 * 1024;
const CHUNKINGS = 3;
/** What a decoder may allocate per frame beyond the bytes received: see {@link FrameDecoder}. */
const OVERHEAD_BYTES = 8 * 1024;

/**
 * The interface of {@link FrameDecoder}, so that a test can substitute a deliberately buggy
 * decoder.
 */
export interface Decoder {
  push(chunk: Uint8Array, onBody: (body: Uint8Array) => void): void;
}

/** The frame bodies of a stream, and the error that ended it, if any. */
interface DecodedStream {
  readonly bodies: readonly Uint8Array[];
  readonly error: string | null;
}

/**
 * However a stream is split into chunks, it must decode to the same frames, with memory
 * proportional to its size.
 */
export function framesTarget(
  streams: readonly (readonly Uint8Array[])[],
  create: () => Decoder = () => new FrameDecoder(BODY_MAX_BYTES),
): Target {
  return {
    name: "frames",
    seeds: streams.map((frames) => concatBytes(frames)),
    mutations: [corruptLength, swapFrames],
    // Each input is also fed one byte at a time.
    cost: { usPerByte: 10, bytesPerByte: 2000 },
    partsOf: splitFrames,
    check: (input) => {
      const expected = referenceDecode(input);
      const random = new SeededRandom(`chunks of ${crc32(input)}`);
      const sizes = [() => input.length, () => 1];
      for (let more = 0; more < CHUNKINGS; more++) sizes.push(() => 1 + random.exponential(40));
      for (const size of sizes) compare(decodeInChunks(input, create(), size), expected);
      const { bodies, error } = expected;
      return `${error === null ? "ok" : `refused ${error}`} ${Math.min(bodies.length, 20)} frames`;
    },
  };
}

function decodeInChunks(input: Uint8Array, decoder: Decoder, size: () => number): DecodedStream {
  const bodies: Uint8Array[] = [];
  const before = allocatedBytes();
  let copied = 0;
  let error: string | null = null;
  try {
    for (let at = 0; at < input.length;) {
      const chunk = input.slice(at, at + Math.max(1, size()));
      copied += chunk.length;
      at += chunk.length;
      decoder.push(chunk, (body) => {
        bodies.push(body.slice());
        copied += body.length;
      });
      // The caller may reuse the chunk now.
      chunk.fill(0xee);
    }
  } catch (thrown) {
    if (!(thrown instanceof FrameError)) throw thrown;
    error = thrown.code;
  }
  const allocated = allocatedBytes() - before - copied;
  const allowed = 8 * input.length + OVERHEAD_BYTES * (bodies.length + 1);
  assertProperty(
    allocated <= allowed,
    () => `asks for ${allocated} bytes where ${input.length} came`,
  );
  return { bodies, error };
}

/** The simplest possible implementation of the protocol's framing, to compare against. */
function referenceDecode(input: Uint8Array): DecodedStream {
  const bodies: Uint8Array[] = [];
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength);
  for (let at = 0; at + 4 <= input.length;) {
    const length = view.getUint32(at);
    if (length === 0) return { bodies, error: "bodyEmpty" };
    if (length > BODY_MAX_BYTES) return { bodies, error: "bodyTooLarge" };
    at += 4;
    if (at + length > input.length) break;
    bodies.push(input.slice(at, at + length));
    at += length;
  }
  return { bodies, error: null };
}

function compare(actual: DecodedStream, expected: DecodedStream): void {
  assertProperty(
    actual.bodies.length === expected.bodies.length && actual.error === expected.error,
    () =>
      `gives ${actual.bodies.length} frames and ${actual.error ?? "no error"}, ` +
      `not ${expected.bodies.length} and ${expected.error ?? "none"}`,
  );
  for (const [at, body] of actual.bodies.entries()) {
    const other = expected.bodies[at] ?? new Uint8Array(0);
    assertProperty(
      Buffer.compare(body, other) === 0,
      () => `frame ${at} has other bytes than were sent`,
    );
  }
}

const corruptLength: Mutation = (input, random) => {
  const frames = splitFrames(input);
  if (frames.length === 0) return input;
  const at = random.below(frames.length);
  const corrupted = frames[at]?.slice() ?? input;
  const length = random.pick([
    0,
    1,
    corrupted.length - 5,
    corrupted.length - 3,
    BODY_MAX_BYTES,
    0xffff_ffff,
  ]);
  new DataView(corrupted.buffer).setUint32(0, Math.max(0, length));
  return concatBytes(frames.with(at, corrupted));
};

const swapFrames: Mutation = (input, random) =>
  concatBytes(random.shuffle(splitFrames(input)).slice(0, 12));

/**
 * Splits a stream into frames with their length prefixes. An invalid remainder becomes the last
 * element.
 */
function splitFrames(input: Uint8Array): Uint8Array[] {
  const frames: Uint8Array[] = [];
  let at = 0;
  for (const body of referenceDecode(input).bodies) {
    frames.push(input.slice(at, at + 4 + body.length));
    at += 4 + body.length;
  }
  if (at + 4 <= input.length) frames.push(input.slice(at));
  return frames;
}
