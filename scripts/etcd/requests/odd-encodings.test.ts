import assert from "node:assert/strict";
import { test } from "node:test";
import { GRPC_PREFIX_BYTES, type Message, METHODS } from "@quorate/wire/etcd";
import { SeededRandom } from "@quorate/wire/random";
import { JsonFraming } from "../../../packages/node/src/api/etcd/transport/encoding/json-framing.ts";
import { countFields } from "../../../packages/node/src/api/etcd/transport/encoding/message-scan.ts";
import { GeneratedCalls } from "./generated-calls.ts";
import { encodeUnusualJson } from "./unusual-json.ts";
import { type Fields, encodeUnusualProtobuf } from "./unusual-protobuf.ts";

test("etcd API: non-canonical protobuf and JSON encodings of a request decode like the canonical encoding", () => {
  const random = new SeededRandom("odd encodings");
  const calls = new GeneratedCalls(random);
  for (let round = 0; round < 400; round++) {
    for (const [name, message] of [...calls.next(), ...calls.accessChanges()]) {
      const type = METHODS[name].request as Message<unknown>;
      const expected = type.decode(type.frame(message as never).subarray(GRPC_PREFIX_BYTES));
      const bytes = encodeUnusualProtobuf(random, type, message as Fields);
      countFields(type, bytes);
      assert.deepEqual(type.decode(bytes), expected, bytes.toString("hex"));
      const text = encodeUnusualJson({ random, isModern: true }, type, message as Fields);
      const framing = new JsonFraming(type, true, Number.NaN);
      framing.push(Buffer.from(text));
      assert.deepEqual(type.decode(framing.next() as Buffer), expected, text);
    }
  }
});
