import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "@quorate/wire";
import type { Init, Message } from "@quorate/wire/etcd";
import { GRPC_PREFIX_BYTES, METHODS, TxnRequest, WatchRequest } from "@quorate/wire/etcd";
import { GrpcFraming } from "../../src/api/etcd/transport/encoding/grpc-framing.ts";
import { JsonFraming } from "../../src/api/etcd/transport/encoding/json-framing.ts";
import { FIELDS_MAX } from "../../src/api/etcd/transport/limits.ts";
import { countFields } from "../../src/api/etcd/transport/encoding/message-scan.ts";
import { times } from "../limits/operations.ts";

const key = Buffer.from("k");
const TOO_MANY_FIELDS = { code: 3, message: /at most \d+ fields/u };
const TOO_MANY_OPERATIONS = { code: 3, message: "etcdserver: too many operations in txn request" };

function count<T>(type: Message<T>, message: Init<T>): number {
  return countFields(type, type.frame(message).subarray(GRPC_PREFIX_BYTES));
}

function parse<T>(type: Message<T>, text: string): T {
  const framing = new JsonFraming(type, true, Number.NaN);
  framing.push(Buffer.from(text));
  return type.decode(framing.next() as Buffer);
}

test("etcd API: nested fields, unknown fields and packed list elements all count toward the limit on protobuf fields per request", () => {
  assert.equal(count(TxnRequest, { compare: [{ key }], success: [{ requestPut: { key } }] }), 5);
  const unknown = (fields: number): Buffer => Buffer.alloc(2 * fields, Buffer.of(0x78, 0));
  assert.equal(countFields(TxnRequest, unknown(FIELDS_MAX)), FIELDS_MAX);
  assert.throws(() => countFields(TxnRequest, unknown(FIELDS_MAX + 1)), TOO_MANY_FIELDS);
  const group = Buffer.alloc(2 * FIELDS_MAX, 0x7b);
  assert.throws(() => countFields(TxnRequest, group), TOO_MANY_FIELDS);
  const filters = times(FIELDS_MAX, () => 0);
  assert.throws(() => count(WatchRequest, { createRequest: { filters } }), TOO_MANY_FIELDS);
});

test("request pre-check: accepts a Txn with 128 operations per list, and rejects more with etcd's error message", () => {
  const steps = times(128, () => ({ requestPut: { key } }));
  const full = { compare: times(128, () => ({ key })), success: steps, failure: steps };
  assert.equal(count(TxnRequest, full), 1024);
  const empties = Buffer.alloc(2_000_000, Buffer.of(0x0a, 0));
  assert.throws(() => countFields(TxnRequest, empties), TOO_MANY_OPERATIONS);
});

test("request pre-check: rejects truncated protobuf, unclosed groups and overlong varints", () => {
  for (const hex of ["0a", "0a0500", "0a020a05", "7b", "09", `78${"ff".repeat(11)}`]) {
    const error = { code: 13, message: /^grpc: error unmarshalling request/u };
    assert.throws(() => countFields(TxnRequest, Buffer.from(hex, "hex")), error, hex);
  }
});

test("etcd API: a JSON request with too many values is rejected before it is parsed", () => {
  const { request } = METHODS.LeaseGrant;
  const padded = (values: number): string => `{"x":[${times(values - 1, () => "{}").join()}]}`;
  assert.equal(parse(request, padded(LIMITS.jsonValues.value)).ttl, 0);
  assert.throws(() => parse(request, padded(LIMITS.jsonValues.value + 1)), /at most \d+ values/u);
  const text = '{"x":[0.12345678901234567,"12345678901234567"],"ID":-9007199254740993,"TTL":1e3}';
  assert.deepEqual({ ...parse(request, text) }, { id: "ffdfffffffffffff", ttl: 1000 });
  assert.equal(parse(request, '{"ID":1e17}').id, (10n ** 17n).toString(16));
  assert.throws(() => parse(request, '{"ID":1e20}'), /integer in range/u);
  const numbers = "1234567890123456 ".repeat(LIMITS.jsonValues.value + 1);
  assert.throws(() => parse(request, `{"x":${numbers}}`), /at most \d+ values/u);
});

test("etcd API: a large JSON request may have at most 512 distinct property names, regardless of whitespace", () => {
  const named = (names: number): string =>
    `{"x":[${times(9000, (at) => `{${" ".repeat(at % 7)}"n${at % names}":0, "n0":0}`).join()}]}`;
  assert.equal(parse(METHODS.LeaseGrant.request, named(512)).ttl, 0);
  assert.throws(() => parse(METHODS.LeaseGrant.request, named(513)), /512 different member names/u);
});

test("gRPC framing: neither a parsed message nor leftover bytes retain the socket's read buffer", () => {
  const frame = METHODS.Put.request.frame({ key });
  const read = Buffer.concat([frame, frame.subarray(0, 3), Buffer.alloc(65_536)]);
  const framing = new GrpcFraming(undefined);
  framing.push(read.subarray(0, frame.length + 3));
  assert.equal(framing.nextMessageMaxBytes(), 3);
  assert.equal((framing.next() as Buffer).buffer.byteLength, 3);
  assert.equal(framing.copyBorrowedBytes(), 3);
});
