import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply, ClientRequest, WireMessage } from "@quorate/wire";
import { encodeFrame } from "@quorate/wire";
import { compare, op } from "@quorate/client/lib";
import { SAMPLES } from "./request-samples.ts";
import { clientHello, numbered, RawClient } from "../server/raw-client.ts";
import { LimitsNode, type Request } from "./limits-node.ts";
import { MIB, times } from "./operations.ts";

function frameOf(...parts: readonly (Uint8Array | readonly number[])[]): Uint8Array {
  const frame = Buffer.concat([Buffer.alloc(4), ...parts.map((part) => Uint8Array.from(part))]);
  frame.writeUInt32BE(frame.length - 4);
  return frame;
}

/** A Status request with the id 7 and one more field, which a node decodes and then ignores. */
const statusWith = (...field: readonly (Uint8Array | readonly number[])[]): Uint8Array =>
  frameOf([0x95, 0x23, 7, 0, 0xc0], ...field);

const uint32 = (value: number): number[] => [24, 16, 8, 0].map((shift) => (value >>> shift) & 0xff);

/** The limits of docs/reference/protocol.md on a frame's body. */
const BODY_LIMITS = [
  {
    name: "bytes",
    value: 8 * MIB,
    frame: (size: number) => statusWith([0xc6, ...uint32(size - 10)], new Uint8Array(size - 10)),
    // The node refuses it by its length prefix, before it has read the id.
    refusal: { requestId: 0, code: "tooLarge", message: /8388609 bytes; the limit is 8388608/u },
  },
  {
    name: "values",
    value: 65_536,
    frame: (count: number) => statusWith([0xdd, ...uint32(count - 6)], new Uint8Array(count - 6)),
    refusal: { requestId: 7, code: "tooLarge", message: /more than 65536 values/u },
  },
  {
    name: "levels of nesting",
    value: 16,
    frame: (depth: number) =>
      statusWith(
        times(depth - 1, () => 0x91),
        [0],
      ),
    refusal: { requestId: 7, code: "invalid", message: /nested deeper than 16/u },
  },
];

const PUT_REPLY: WireMessage = {
  type: "PutReply",
  requestId: 7,
  index: 1,
  term: 1,
  revision: 1,
  created: true,
};

const MALFORMED = [
  { frame: frameOf([0x93, 0x21, 7, 1]), requestId: 7, message: /Put\.key is not binary/u },
  { frame: frameOf([0x92, 0xcc, 0xfe, 7]), requestId: 7, message: /unknown message type/u },
  { frame: frameOf([0x94, 0x21, 7]), requestId: 7, message: /end inside a value/u },
  { frame: frameOf([0x92, 0x23, 7, 0]), requestId: 7, message: /1 bytes follow/u },
  {
    frame: frameOf([0x92, 0x23, 0xff]),
    requestId: 0,
    message: /Status\.requestId is not an integer/u,
  },
  { frame: frameOf([0x07]), requestId: 0, message: /not an array/u },
  { frame: frameOf(), requestId: 0, message: /empty body/u },
  { frame: encodeFrame(PUT_REPLY), requestId: 0, message: /a client sent PutReply/u },
  {
    frame: encodeFrame(clientHello()),
    requestId: 0,
    message: /received Hello after the handshake/u,
  },
];

async function replyTo(node: LimitsNode, frame: Uint8Array): Promise<ClientReply> {
  const raw = await RawClient.connect(node.address);
  raw.connection.sendFrame(frame);
  const reply = await raw.until(() => raw.replies[0] ?? raw.closed ?? undefined);
  assert.ok("type" in reply, "the connection closed without a reason");
  if (reply.type === "ErrorReply") await raw.until(() => raw.closed ?? undefined);
  raw.close();
  return reply;
}

function assertRefusal(
  reply: ClientReply,
  expected: { readonly requestId: number; readonly code: string; readonly message: RegExp },
): void {
  assert.ok(reply.type === "ErrorReply");
  assert.match(reply.message, expected.message);
  assert.deepEqual(
    [reply.requestId, reply.code, reply.outcome],
    [expected.requestId, expected.code, "notApplied"],
  );
}

test("malformed requests: the node replies with the reason before it closes the connection", async (t) => {
  const node = await LimitsNode.start(t);
  for (const { frame, ...refusal } of MALFORMED) {
    assertRefusal(await replyTo(node, frame), { ...refusal, code: "invalid" });
  }
  for (const { name, value, frame, refusal } of BODY_LIMITS) {
    assert.equal((await replyTo(node, frame(value - 1))).type, "StatusReply", name);
    assert.equal((await replyTo(node, frame(value))).type, "StatusReply", name);
    assertRefusal(await replyTo(node, frame(value + 1)), refusal);
  }
});

test("when a node rejects a request as malformed, the client library reports the reason and does not retry", async (t) => {
  const node = await LimitsNode.start(t);
  const valid = compare("k", "version", "=", 0);
  const refused = { code: "invalid", outcome: "notApplied" };
  const withOperand = (operand: unknown): Promise<unknown> =>
    node.client.txn({ compare: [{ ...valid, operand } as typeof valid] });
  await assert.rejects(withOperand(-1), { ...refused, message: /operand is not an integer/u });
  await assert.rejects(withOperand(Symbol("1")), { ...refused, message: /cannot be sent/u });
  assert.equal(node.server.status().requestsFailed, 1);

  let step: Parameters<typeof op.txn>[0] = {};
  for (let depth = 0; depth < 10_000; depth++) step = { success: [op.txn(step)] };
  await assert.rejects(node.client.txn(step), { code: "tooManyOperations", outcome: "notApplied" });
  await node.client.put("k", "v");
});

const EXTREMES = [
  0,
  -1,
  0.5,
  2 ** 31,
  2 ** 32,
  2 ** 53 - 1,
  2 ** 53,
  Number.MAX_VALUE,
  Infinity,
  Number.NaN,
];

/** Copies of `value` in which one number, wherever it stands, is an extreme one. */
function withExtremes(value: unknown): unknown[] {
  if (typeof value === "number") return EXTREMES;
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([name, field]) =>
    withExtremes(field).map((other) =>
      Array.isArray(value) ? value.with(Number(name), other) : { ...value, [name]: other },
    ),
  );
}

async function assertReplies(node: LimitsNode, request: ClientRequest): Promise<void> {
  const raw = await RawClient.connect(node.address);
  raw.connection.send(request);
  // These have no reply of their own.
  if (request.type === "Cancel" || request.type === "EnableForwarding") {
    raw.send({ type: "Status" });
  }
  const reply = await raw.until(() => raw.replies[0] ?? raw.closed ?? undefined);
  raw.close();
  assert.ok("type" in reply, `no reply that decodes to ${JSON.stringify(request)}`);
}

test("an extreme number in any field of any request gets a well-formed reply", async (t) => {
  const node = await LimitsNode.start(t);
  for (const [type, fields] of Object.entries(SAMPLES)) {
    const requests = withExtremes(numbered({ type, ...fields } as Request, 1)) as ClientRequest[];
    await Promise.all(requests.map((request) => assertReplies(node, request)));
  }
  await node.client.put("k", "v");
});

test("adding a member with a malformed address fails with `invalid`", async (t) => {
  const node = await LimitsNode.start(t);
  for (const address of [
    "",
    ":",
    "\u0000:",
    "127.0.0.1:65536",
    "127.0.0.1:-1",
    "\u{1F600}".repeat(129),
  ]) {
    const change = { kind: "add", id: "p".repeat(64), address, asLearner: true } as const;
    const reply = await node.ask({
      type: "ChangeMembers",
      ...SAMPLES.ChangeMembers,
      expectedConfigurationIndex: null,
      change,
    });
    assert.equal(reply.type === "ErrorReply" && reply.code, "invalid", address);
  }
});
