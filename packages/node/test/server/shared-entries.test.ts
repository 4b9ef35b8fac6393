import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeFrame, SHARED_ENTRIES_CAPABILITY } from "@quorate/wire";
import { until } from "@quorate/testkit/eventually";
import { unconditional, put } from "../limits/operations.ts";
import { startServers } from "./local-servers.ts";
import { bytes, clientHello, numbered, RawClient } from "./raw-client.ts";

/** The indexes of three puts that reach the node together. */
async function indexesOf(client: RawClient): Promise<number[]> {
  const value = Buffer.from("v");
  const asked = ["a", "b", "c"].map((key) =>
    client.ask({ type: "Put", key: Buffer.from(key), value }),
  );
  const replies = await Promise.all(asked);
  return replies.map((reply) => {
    assert.ok(reply.type === "PutReply", JSON.stringify(reply));
    return reply.index;
  });
}

function untilEntriesAreShared(client: RawClient): Promise<void> {
  return until("puts to share an entry", async () => new Set(await indexesOf(client)).size === 1);
}

test("writes are batched into one log entry only for clients that declare support for batching", async (t) => {
  const [server] = await startServers(t, 1);
  const hello = clientHello({ capabilities: [SHARED_ENTRIES_CAPABILITY] });
  const sharing = await RawClient.connect(server.listenAddress, hello);
  const released = await RawClient.connect(server.listenAddress);
  // Batching starts only once every member supports such entries.
  await untilEntriesAreShared(sharing);
  for (let round = 0; round < 10; round++) {
    const indexes = await indexesOf(released);
    assert.equal(new Set(indexes).size, 3, `a released client was told ${indexes.join(", ")}`);
  }
  for (const client of [sharing, released]) client.connection.close();
});

const RANGE = {
  kind: "deleteRange",
  key: bytes("x"),
  rangeEnd: bytes("z"),
  prevKv: false,
} as const;

for (const [name, failure] of [
  ["on one key", []],
  ["on a range", [RANGE]],
] as const) {
  test(`when a client sends a put and then a transaction ${name}, batching does not reorder them`, async (t) => {
    const [server] = await startServers(t, 1);
    const hello = clientHello({ capabilities: [SHARED_ENTRIES_CAPABILITY] });
    const client = await RawClient.connect(server.listenAddress, hello);
    t.after(() => client.close());
    await untilEntriesAreShared(client);
    const key = bytes("k");
    const requests = [
      numbered({ type: "Put", key, value: bytes("first") }, 1_000_001),
      numbered(
        {
          type: "Txn",
          session: null,
          transaction: { ...unconditional(put(key, bytes("last"))), failure },
        },
        1_000_002,
      ),
    ];
    client.replies.length = 0;
    // One write, so the node reads both while the put still waits for its batch.
    client.connection.sendFrame(Buffer.concat(requests.map((request) => encodeFrame(request))));
    await client.until(() => client.replies[1]);
    const reply = await client.ask({ type: "Get", key, consistency: "linearizable" });
    assert.deepEqual(reply.type === "GetReply" && reply.found?.value, bytes("last"));
  });
}

test("a new cluster batches concurrent transactions into one log entry", async (t) => {
  const [server] = await startServers(t, 1);
  const hello = clientHello({ capabilities: [SHARED_ENTRIES_CAPABILITY] });
  const client = await RawClient.connect(server.listenAddress, hello);
  t.after(() => client.close());
  const request = {
    type: "Txn",
    session: null,
    transaction: unconditional(put(bytes("k"))),
  } as const;
  await until("transactions to share an entry", async () => {
    const [one, other] = await Promise.all([client.ask(request), client.ask(request)]);
    return one.type === "TxnReply" && other.type === "TxnReply" && one.index === other.index;
  });
});
