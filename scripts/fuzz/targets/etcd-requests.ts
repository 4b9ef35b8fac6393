/* The bodies of calls to the etcd port. The first byte of each input selects the method. */
import { isDeepStrictEqual } from "node:util";
import { crc32, gunzipSync, gzipSync } from "node:zlib";
import { SeededRandom } from "@quorate/wire/random";
import { EtcdError, GRPC_PREFIX_BYTES, Message, METHODS } from "@quorate/wire/etcd";
import type { Framing } from "../../../packages/node/src/api/etcd/transport/encoding/framing.ts";
import { GrpcFraming } from "../../../packages/node/src/api/etcd/transport/encoding/grpc-framing.ts";
import { toJson } from "../../../packages/node/src/api/etcd/transport/encoding/json-codec.ts";
import { JsonFraming } from "../../../packages/node/src/api/etcd/transport/encoding/json-framing.ts";
import { MESSAGE_MAX_BYTES } from "../../../packages/node/src/api/etcd/transport/limits.ts";
import {
  countFields,
  malformedRequestError,
} from "../../../packages/node/src/api/etcd/transport/encoding/message-scan.ts";
import { JSON_AMPLIFIERS } from "../amplifiers.ts";
import { MIB } from "../cost.ts";
import { concatBytes } from "../mutations.ts";
import { PROTOBUF_AMPLIFIERS, PROTOBUF_MUTATIONS } from "../protobuf.ts";
import type { Amplifier, Mutation, Target } from "../target.ts";
import { normalizeMessage, assertProperty } from "../target.ts";
import { JSON_MUTATIONS } from "../text-mutations.ts";
import type { AnyMethod } from "./etcd-samples.ts";
import { ALL_METHODS, sampleRequests } from "./etcd-samples.ts";

/** Decodes a request as the port does. @throws EtcdError */
export type Decode = (method: AnyMethod, message: Uint8Array) => object;

/** Only this many messages of a stream are read. The port reads no faster than it serves them. */
const MESSAGES_MAX = 2;

const decodeRequest: Decode = ({ request }, message) => {
  const counted = countFields(request, message);
  let decoded: object;
  try {
    decoded = request.decode(message);
  } catch (cause) {
    throw malformedRequestError("the decoder has refused it", cause);
  }
  // If the two parsers read a message differently, the count would bound nothing.
  const found = countNestedMessages(request, decoded);
  assertProperty(
    found <= counted,
    () => `${counted} fields were counted, but ${found} messages decoded`,
  );
  return decoded;
};

function countNestedMessages(type: Message<unknown>, decoded: object): number {
  let count = 0;
  for (const { name, type: inner, isRepeated } of type.fields) {
    const value = (decoded as Record<string, object | null>)[name] ?? null;
    if (value === null || !(inner instanceof Message)) continue;
    for (const one of isRepeated ? (value as object[]) : [value]) {
      count += 1 + countNestedMessages(inner, one);
    }
  }
  return count;
}

export function etcdRequestTargets(decode: Decode = decodeRequest): Target[] {
  const samples = sampleRequests();
  const frames = samples.map(({ method, type, request }) =>
    withMethod(method, type.frame(request)),
  );
  const messages = frames.map((frame) =>
    withMethod(frame[0], frame.subarray(1 + GRPC_PREFIX_BYTES)),
  );
  const texts = samples.map(({ method, type, request }) =>
    withMethod(method, Buffer.from(JSON.stringify(toJson(type, request)))),
  );
  const protobuf: Target = {
    name: "etcd-protobuf",
    seeds: messages,
    mutations: PROTOBUF_MUTATIONS.map(keepingMethodByte),
    amplifiers: PROTOBUF_AMPLIFIERS.map(keepingMethodByte),
    cost: { baseBytes: 32 * MIB, bytesPerByte: 16 },
    check: (input) =>
      classifyBehaviour(input, (method, body) => checkMessage(method, body, decode)),
  };
  const grpc: Target = {
    name: "etcd-grpc",
    seeds: [
      ...frames,
      ...messages.map((input) => withMethod(input[0], gzipped(input.subarray(1)))),
    ],
    mutations: PROTOBUF_MUTATIONS.map(inFrame).map(keepingMethodByte),
    amplifiers: PROTOBUF_AMPLIFIERS.map(inGzip).map(keepingMethodByte),
    // A small input may be decompressed to the largest message, and each input is read twice.
    cost: { baseMs: 500, baseBytes: 80 * MIB, bytesPerByte: 64 },
    check: (input) => checkStream(input, () => new GrpcFraming("gzip"), decode),
  };
  const json: Target = {
    name: "etcd-json",
    seeds: texts,
    mutations: JSON_MUTATIONS.map(keepingMethodByte),
    amplifiers: JSON_AMPLIFIERS.map(keepingMethodByte),
    cost: { baseMs: 500, baseBytes: 64 * MIB, bytesPerByte: 64 },
    check: (input) =>
      checkStream(
        input,
        ({ request, kind }) => new JsonFraming(request, kind !== "bidirectional", input.length),
        decode,
      ),
  };
  return [protobuf, grpc, json];
}

function classifyBehaviour(
  input: Uint8Array,
  check: (method: AnyMethod, body: Uint8Array) => string,
): string {
  const method = ALL_METHODS[input[0] ?? 0] ?? (METHODS.Txn as AnyMethod);
  try {
    return `ok ${method.path} ${check(method, input.subarray(1))}`;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return `refused ${error.code} ${normalizeMessage(error.message)}`;
  }
}

function checkMessage(method: AnyMethod, body: Uint8Array, decode: Decode): string {
  const request = decode(method, body);
  // Encoding and comparing cost far more than decoding, and would hide its cost.
  if (body.length > 2048) return "large";
  const again = decode(method, method.request.frame(request).subarray(GRPC_PREFIX_BYTES));
  assertProperty(isDeepStrictEqual(again, request), () => `${method.path} changes in a round trip`);
  return String(Math.ceil(Math.log2(1 + body.length)));
}

/** The result must not depend on how the body is split into chunks. */
function checkStream(
  input: Uint8Array,
  createFraming: (method: AnyMethod) => Framing,
  decode: Decode,
): string {
  const random = new SeededRandom(`chunks of ${crc32(input)}`);
  const read = (size: () => number): string =>
    classifyBehaviour(input, (method, body) => {
      const messages = readMessages(body, createFraming(method), size);
      for (const message of messages) decode(method, message);
      return `${messages.length} ${messages.reduce((sum, message) => crc32(message, sum), 0)}`;
    });
  const whole = read(() => input.length);
  const split = read(() => 1 + random.exponential(1 + input.length / 32));
  assertProperty(whole === split, () => `in one chunk: ${whole}; in several: ${split}`);
  return whole.startsWith("ok") ? whole.replace(/ \d+$/u, "") : whole;
}

function readMessages(body: Uint8Array, framing: Framing, size: () => number): Buffer[] {
  const messages: Buffer[] = [];
  for (let at = 0; messages.length < MESSAGES_MAX;) {
    framing.nextMessageMaxBytes();
    const message = framing.next() ?? (at < body.length ? null : framing.finish());
    if (message instanceof Promise) {
      // Another thread inflates it.
      message.catch(() => undefined);
      break;
    } else if (message !== null) {
      assertProperty(
        message.length <= MESSAGE_MAX_BYTES,
        () => `a message has ${message.length} bytes`,
      );
      messages.push(message);
    } else if (at < body.length) {
      framing.copyBorrowedBytes();
      const chunk = Buffer.from(body.subarray(at, at + size()));
      at += chunk.length;
      framing.push(chunk);
    } else break;
  }
  return messages;
}

function withMethod(method: number | undefined, body: Uint8Array): Uint8Array {
  return concatBytes([Uint8Array.of(method ?? 0), body]);
}

function keepingMethodByte<Rest>(
  change: (body: Uint8Array, random: SeededRandom, rest: Rest) => Uint8Array,
): typeof change {
  return (input, random, rest) => {
    const other = rest instanceof Uint8Array ? (rest.subarray(1) as Rest) : rest;
    return withMethod(input[0], change(input.subarray(1), random, other));
  };
}

function inFrame(mutation: Mutation): Mutation {
  return (frame, random, other) => {
    const message = mutation(unframe(frame), random, unframe(other));
    return frame[0] === 0 ? framed(0, message) : gzipped(message);
  };
}

/** Amplifies the message up to the port's limit or beyond it. The frame stays small. */
function inGzip(amplifier: Amplifier): Amplifier {
  return (frame, random, bytes) => {
    const messageBytes = random.pick([bytes, MESSAGE_MAX_BYTES - 4096, MESSAGE_MAX_BYTES + 4096]);
    return gzipped(amplifier(unframe(frame), random, messageBytes));
  };
}

function unframe(frame: Uint8Array): Uint8Array {
  const body = frame.subarray(GRPC_PREFIX_BYTES);
  try {
    return frame[0] === 0 ? body : gunzipSync(body, { maxOutputLength: 16 * 1024 });
  } catch {
    return body;
  }
}

function gzipped(message: Uint8Array): Uint8Array {
  return framed(1, gzipSync(message, { level: 1 }));
}

function framed(flag: number, body: Uint8Array): Uint8Array {
  const prefix = Buffer.of(flag, 0, 0, 0, 0);
  prefix.writeUInt32BE(body.length, 1);
  return concatBytes([prefix, body]);
}
