import assert from "node:assert/strict";
import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from "node:http2";
import { connect } from "node:http2";
import { after, test, type TestContext } from "node:test";
import { buffer } from "node:stream/consumers";
import type { Init } from "@quorate/wire/etcd";
import {
  Code,
  DeleteRangeRequest,
  DeleteRangeResponse,
  EtcdClient,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
} from "@quorate/wire/etcd";
import { until } from "@quorate/testkit/eventually";
import { MIB, times } from "../limits/operations.ts";
import { ADMIN, UsersCluster } from "../security/users-cluster.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { bytes, grant, revisionOf, under } from "./kv-calls.ts";
import { rawCall, rawSession, statusOf } from "./raw-calls.ts";

const KEYS = 12;
const RANGE = "/etcdserverpb.KV/Range";

/** Its budget is 48 MiB, of which users share 40. */
const cluster = await startEtcdCluster({
  size: 1,
  settings: { "store-max-bytes": String(64 * MIB), "http-listen": "127.0.0.1:0" },
});
const endpoint = cluster.endpoints[0] ?? "";
const client = new EtcdClient(endpoint);
after(async () => {
  client.close();
  await cluster.stop();
});

/** Returns the last revision. */
async function fill(to: EtcdClient, byte: number, keys = KEYS): Promise<number> {
  const puts = times(keys, (at) => ({ key: bytes(`k/${at}`), value: Buffer.alloc(MIB, byte) }));
  const replies = await Promise.all(puts.map((put) => to.call("Put", put)));
  return Math.max(...replies.map(revisionOf));
}

async function heldForReplies(): Promise<number> {
  const page = await (await fetch(`http://${cluster.servers[0]?.httpAddress}/metrics`)).text();
  const lines = page.matchAll(/^quorate_memory_budget_used_bytes\{.*use="replies".*\} (\d+)/gmu);
  return [...lines].reduce((sum, [, held]) => sum + Number(held), 0);
}

function untilReleased(): Promise<void> {
  return until("the budget is back at zero", async () => (await heldForReplies()) === 0);
}

/** The reply has begun, and nothing reads it. */
async function startUnreadCall(
  session: ClientHttp2Session,
  request: Init<RangeRequest>,
  path = RANGE,
): Promise<ClientHttp2Stream> {
  const call = rawCall(session, path).end(RangeRequest.frame(request));
  const [headers] = (await once(call, "response")) as [IncomingHttpHeaders];
  assert.equal(headers["grpc-message"], undefined);
  return call;
}

await fill(client, 1);

test("a client that pauses during a large Range reply still gets the original values after a compaction", async (t) => {
  const calls = await Promise.all(
    times(8, async () => startUnreadCall(await rawSession(t, endpoint), under("k"))),
  );
  assert.ok((await heldForReplies()) < 8 * 300 * 1024);
  await client.call("Compact", { revision: await fill(client, 2) });
  await until("compacted values are charged", async () => (await heldForReplies()) > 10 * MIB);
  assert.ok((await heldForReplies()) < (KEYS + 3) * MIB, "the readers share them");
  for (const call of calls.splice(2)) call.close();
  for (const call of calls) {
    const { kvs } = RangeResponse.decode((await buffer(call)).subarray(5));
    assert.equal(kvs.filter(({ value }) => Buffer.alloc(MIB, 1).equals(value)).length, KEYS);
  }
  await untilReleased();
});

test("a node buffers little of a large RangeStream while the client is not reading", async (t) => {
  await fill(client, 3);
  const session = await rawSession(t, endpoint);
  const [call, cancelled] = [
    await startUnreadCall(session, under("k"), `${RANGE}Stream`),
    await startUnreadCall(await rawSession(t, endpoint), under("k"), `${RANGE}Stream`),
  ];
  assert.ok((await heldForReplies()) < 2 * 300 * 1024);
  cancelled.close();
  await client.call("Compact", { revision: await fill(client, 4) });
  const values: boolean[][] = [];
  for (let rest = await buffer(call); rest.length > 0;) {
    const end = 5 + rest.readUInt32BE(1);
    const { kvs = [] } = RangeStreamResponse.decode(rest.subarray(5, end)).rangeResponse ?? {};
    values.push(kvs.map(({ value }) => Buffer.alloc(MIB, 3).equals(value)));
    rest = rest.subarray(end);
  }
  assert.deepEqual(
    values,
    times(KEYS, () => [true]),
  );
  await untilReleased();
});

test("large replies: a read-only transaction may return more than the memory budget, over gRPC and JSON", async () => {
  const { responses } = await client.call("Txn", {
    success: times(5, () => ({ requestRange: under("k") })),
  });
  assert.deepEqual(
    responses.map(
      ({ responseRange }) => responseRange?.kvs.filter(({ value }) => value.length === MIB).length,
    ),
    times(5, () => KEYS),
  );
  const step = { request_range: { key: btoa("k/"), range_end: btoa("k0") } };
  const body = JSON.stringify({ success: times(4, () => step) });
  const posted = await fetch(`http://${endpoint}/v3/kv/txn`, { method: "POST", body });
  const json = (await posted.json()) as {
    responses: { response_range: { kvs: { value: string }[] } }[];
  };
  const lengths = json.responses.flatMap((one) =>
    one.response_range.kvs.map(({ value }) => atob(value).length),
  );
  assert.deepEqual(
    lengths,
    times(4 * KEYS, () => MIB),
  );
  await untilReleased();
});

test("large replies: concurrent gets that together exceed the memory budget are queued, and all succeed", async () => {
  await client.call("Put", { key: bytes("medium"), value: Buffer.alloc(300_000) });
  const get = async (): Promise<number | undefined> =>
    (await client.call("Range", { key: bytes("medium") })).kvs[0]?.value.length;
  assert.deepEqual(
    await Promise.all(times(170, get)),
    times(170, () => 300_000),
  );
  await untilReleased();
});

test("large replies: LeaseTimeToLive lists all of a lease's keys, or fails if the list is too large for the memory budget", async () => {
  const lease = await grant(client);
  const attach = async (from: number, batches: number): Promise<void> => {
    for (let batch = from; batch < from + batches; batch++) {
      const keys = times(125, (at) => bytes(`leased/${batch}/${at}`.padEnd(4096)));
      await client.call("Txn", { success: keys.map((key) => ({ requestPut: { key, lease } })) });
    }
  };
  const count = async (): Promise<number> =>
    (await client.call("LeaseTimeToLive", { id: lease, keys: true })).keys.length;
  await attach(0, 12);
  assert.deepEqual(await Promise.all(times(3, count)), [1500, 1500, 1500]);
  const body = JSON.stringify({ ID: String(BigInt(`0x${lease}`)), keys: true });
  const posted = await fetch(`http://${endpoint}/v3/lease/timetolive`, { method: "POST", body });
  assert.equal(posted.headers.get("content-length"), null, "the reply is encoded in slices");
  const { kvs } = await client.call("Range", under("leased"));
  const expected = kvs.map(({ key }) => Buffer.from(key).toString("base64"));
  assert.deepEqual(((await posted.json()) as { keys: string[] }).keys, expected);
  await attach(12, 14);
  await assert.rejects(count(), {
    code: Code.invalidArgument,
    message: /memory budget of 48 MiB/u,
  });
  await untilReleased();
});

test("large replies: a delete returns all its prev_kvs even if the store is compacted mid-reply", async (t) => {
  await fill(client, 5);
  const call = rawCall(await rawSession(t, endpoint), "/etcdserverpb.KV/DeleteRange");
  await once(call.end(DeleteRangeRequest.frame({ ...under("k"), prevKv: true })), "response");
  const revision = revisionOf(await client.call("Put", { key: bytes("later") }));
  await client.call("Compact", { revision });
  await client.call("Put", { key: bytes("later") });
  assert.ok((await heldForReplies()) < MIB);
  const { prevKvs } = DeleteRangeResponse.decode((await buffer(call)).subarray(5));
  assert.equal(prevKvs.filter(({ value }) => Buffer.alloc(MIB, 5).equals(value)).length, KEYS);
  await untilReleased();
});

async function connectReader(
  t: TestContext,
  keys = 2,
): Promise<{ session: ClientHttp2Session; revoke: () => Promise<void> }> {
  const secure = await UsersCluster.start(t, 1, { hasKey: true, etcdListen: "0" });
  const address = secure.first.etcdAddress ?? "";
  const { cert, key } = await secure.addUser("reader", { prefixes: ["k/"] });
  using admin = new EtcdClient(address, { tls: ADMIN });
  await fill(admin, 1, keys);
  const tls = { ca: ADMIN.ca, cert, key, checkServerIdentity: () => undefined };
  const session = connect(`https://${address}`, tls);
  t.after(() => session.destroy());
  session.on("error", () => undefined);
  return {
    session,
    revoke: () => secure.change({ kind: "revokeRole", user: "reader", role: "reader-0" }),
  };
}

test("large replies: if a delete's reply is aborted midway, the error says that the delete took effect", async (t) => {
  const { session, revoke } = await connectReader(t, 7);
  const call = rawCall(session, "/etcdserverpb.KV/DeleteRange");
  await once(call.end(DeleteRangeRequest.frame({ ...under("k"), prevKv: true })), "response");
  await revoke();
  assert.match(await statusOf(call), /^15 quorate: the delete took effect at revision \d+, but/u);
});

test("large replies: revoking a permission aborts a reply in progress with an error", async (t) => {
  const { session, revoke } = await connectReader(t);
  const call = await startUnreadCall(session, under("k"));
  const posted = session.request({ ":method": "POST", ":path": "/v3/kv/range" });
  await once(posted.end(JSON.stringify({ key: btoa("k/"), range_end: btoa("k0") })), "response");
  await revoke();
  assert.equal(await statusOf(call), `${Code.permissionDenied} etcdserver: permission denied`);
  await assert.rejects(buffer(posted), { code: "ERR_HTTP2_STREAM_ERROR" });
});
