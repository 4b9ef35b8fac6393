import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";

import { op, QuorateClient, RequestError } from "@quorate/client/lib";
import { steppedPlatform } from "../../testkit/src/manual-time.ts";
import { cluster, refusal } from "./scripted-node.ts";

const REVISIONS = { createRevision: 1, modRevision: 1, version: 1 };
const RECORD = { key: Buffer.from("k"), value: Buffer.from("Grüße"), ...REVISIONS, lease: null };
const READ = { kind: "range", kvs: [RECORD], count: 1, more: false } as const;

/** A client whose `get` finds its key as the value. */
async function clientOf(t: TestContext): Promise<QuorateClient> {
  const group = await cluster(t, 1);
  const node = group.node(0);
  node.react = (request) => {
    const { requestId } = request;
    if (request.type === "Delete") return { ...refusal(requestId, "invalid"), message: "\x1b[2J" };
    if (request.type !== "Txn") return group.answer(node, request);
    const nested = { kind: "txn", succeeded: true, responses: [READ] } as const;
    const answer = { succeeded: true, responses: [READ, nested] };
    return { type: "TxnReply", requestId, index: 9, term: 3, revision: 6, answer };
  };
  const client = new QuorateClient({ endpoints: group.endpoints }, steppedPlatform());
  t.after(() => client.close());
  return client;
}

test("a UTF-8 value prints as text, and no value prints raw control characters", async (t) => {
  const client = await clientOf(t);
  for (const [value, logged, json] of [
    ["Grüße 日本語", "<Bytes 'Grüße 日本語'>", '"Grüße 日本語"'],
    ["a\n\x1b[2J", String.raw`<Bytes 'a\n\x1B[2J'>`, String.raw`"a\n\u001b[2J"`],
    ["\u009b2J", String.raw`<Bytes '\x9B2J'>`, '{"base64":"wpsySg=="}'],
    ["a\u202eb", String.raw`<Bytes 'a\u202eb'>`, '"a\u202eb"'],
    [Buffer.from([0, 255]), "<Bytes 00 ff>", '{"base64":"AP8="}'],
    [Buffer.alloc(51, 255), "ff ... 1 more bytes>", `{"base64":"${"/".repeat(68)}"}`],
  ] as const) {
    const result = await client.get(value);
    assert.ok(inspect(result).includes(logged), inspect(result));
    assert.ok(JSON.stringify(result).includes(`"value":${json},`), JSON.stringify(result));
  }
});

test("a returned value works with deepEqual and structuredClone like a plain object", async (t) => {
  const { found } = await (await clientOf(t)).get("v");
  const plain = { value: Uint8Array.of(0x76), ...REVISIONS };
  assert.deepEqual(found, plain);
  assert.deepEqual(structuredClone(found), plain);
});

test("util.inspect shows keys and values at any nesting depth of a transaction's result", async (t) => {
  const client = await clientOf(t);
  const result = await client.txn({ success: [op.list("k"), op.txn({ success: [op.list("k")] })] });
  assert.equal(inspect(result).split("value: <Bytes 'Grüße'>").length, 3, inspect(result));
  assert.ok(result.succeeded);
  const [record] = result.responses[0].kvs;
  assert.deepEqual(JSON.parse(JSON.stringify(record)), { ...RECORD, key: "k", value: "Grüße" });
  const change = { revision: 1, events: [{ type: "put", kv: record }] };
  assert.match(inspect(change), /key: <Bytes 'k'>/u);
});

test("a RequestError's JSON includes the node's error message, with control characters escaped", async (t) => {
  const error: unknown = await (await clientOf(t)).delete("k").catch((failure: unknown) => failure);
  assert.ok(error instanceof RequestError);
  const { name, code, outcome, message } = JSON.parse(JSON.stringify(error)) as RequestError;
  assert.deepEqual([name, code, outcome], ["RequestError", "invalid", "notApplied"]);
  assert.ok(message.includes(String.raw`\x1b[2J`), message);
  assert.ok(!inspect(error).includes("\x1b"));
});
