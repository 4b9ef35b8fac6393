import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import { QuorateClient } from "@quorate/client/lib";
import { Code, EtcdClient, METHODS } from "@quorate/wire/etcd";
import { until } from "@quorate/testkit/eventually";
import { get, scrape, untilSamples } from "../monitoring/scrape.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { pinged, prefixOf, rawCall, rawSession, statusOf } from "./raw-calls.ts";

const cluster = await startEtcdCluster({ size: 1, settings: { "http-listen": 0 } });
const [endpoint = ""] = cluster.endpoints;
const [server = assert.fail()] = cluster.servers;
const client = new EtcdClient(endpoint);
after(async () => {
  client.close();
  await cluster.stop();
});

const MIB = 1024 * 1024;
const { Put, Range, Watch, LeaseKeepAlive } = METHODS;
const bytes = (text: string): Buffer => Buffer.from(text);
const base64 = (text: string): string => bytes(text).toString("base64");

function send(path: string, body: string, init: RequestInit = {}): Promise<Response> {
  return fetch(`http://${endpoint}${path}`, { method: "POST", body, ...init });
}

/** The status, and the body without the fields of headers that differ from run to run. */
async function post(path: string, body: object | string): Promise<[number, unknown]> {
  const response = await send(path, typeof body === "string" ? body : JSON.stringify(body));
  return [response.status, parse(await response.text())];
}

function parse(text: string): unknown {
  return JSON.parse(text, (key, value: unknown) =>
    /header|_revision/u.test(key) ? undefined : value,
  );
}

function failure(code: number, message: string): object {
  return { error: message, message, code };
}

async function assertServed(key: string): Promise<void> {
  await client.call("Put", { key: bytes(key), value: Buffer.alloc(MIB / 2) });
  assert.equal((await client.call("Range", { key: bytes(key) })).kvs[0]?.value.length, MIB / 2);
}

test("etcd port: serves the version, health and probes", async () => {
  const page = async (path: string): Promise<unknown> => Object.values(await get(endpoint, path));
  assert.deepEqual(await page("/version"), [
    200,
    '{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}',
  ]);
  assert.deepEqual(await page("/health"), [200, '{"health":"true","reason":""}']);
  assert.deepEqual(await page("/livez"), [200, "ok\n"]);
  assert.deepEqual(await page("/readyz"), [200, "ok\n"]);
  assert.equal((await get(endpoint, "/v3/kv/range")).status, 405);
  assert.equal((await get(endpoint, "/v2/keys")).status, 404);
});

test("JSON gateway: accepts camelCase and snake_case, writes 64-bit numbers as strings and omits zero fields", async () => {
  // As a plain number, which a double would round.
  const granted = await post("/v3/lease/grant", '{"TTL": 60, "ID": 7587869753155676421}');
  const lease = "7587869753155676421";
  assert.deepEqual(granted, [200, { ID: lease, TTL: "60" }]);
  const [key, value] = [base64("json/a"), base64('"}{\\')];
  await post("/v3beta/kv/put", { key, value, lease, unknown: ['"}', { a: null }] });
  const compare = [{ key, target: "VERSION", result: 1, version: "0" }];
  const success = [{ requestRange: { key, range_end: base64("json0"), sortOrder: "DESCEND" } }];
  const range = { kvs: [{ key, version: "1", value, lease }], count: "1" };
  assert.deepEqual(await post("/v3/kv/txn", { compare, success }), [
    200,
    { succeeded: true, responses: [{ response_range: range }] },
  ]);
  assert.deepEqual(await post("/v3/kv/lease/leases", ""), [200, { leases: [{ ID: lease }] }]);
  const lines = await (await send("/v3/lease/keepalive", `{"ID":"${lease}"}{"ID":-3}\n`)).text();
  const results = [{ result: { ID: lease, TTL: "60" } }, { result: { ID: "-3" } }];
  assert.deepEqual(lines.trimEnd().split("\n").map(parse), results);
});

test("JSON gateway: an error has etcd's body format and HTTP status", async () => {
  const notFound = failure(5, "etcdserver: requested lease not found");
  assert.deepEqual(await post("/v3/lease/revoke", { ID: 9 }), [404, notFound]);
  const noUser = failure(9, "etcdserver: user name not found");
  assert.deepEqual(await post("/v3/auth/user/get", { name: "nobody" }), [400, noUser]);
  for (const [body, text] of [
    ["{}", "etcdserver: key is not provided"],
    ['{"key":"foo=="}', "key must be base64"],
    ['{"key":"a+b_"}', "key must be base64"],
    ['{"key":"hello"}', "key must be base64"],
    ['{"key":"YQ==","lease":1.5}', "lease must be an integer in range"],
    ['{"key":"YQ==', "unexpected EOF"],
    ["key=a", "the body must be a JSON object"],
    [`{"a":${"[".repeat(100_000)}`, "the body is nested too deeply"],
  ] as const) {
    assert.deepEqual(await post("/v3/kv/put", body), [400, failure(3, text)]);
  }
  assert.equal((await post("/v3/kv/put", { key: "YQ==", value: "A".repeat(4 * MIB) }))[0], 429);
  const message = "ID must be an integer in range";
  const error = { code: 3, grpc_code: 3, http_code: 400, message, http_status: "Bad Request" };
  assert.deepEqual(await post("/v3/lease/keepalive", { ID: "x" }), [400, { error }]);
  const headers = { origin: "https://example.com" };
  assert.equal((await send("/v3/kv/put", '{"key":"YQ=="}', { headers })).status, 403);
});

test("JSON gateway: accepts nonstandard requests for backward compatibility", async () => {
  const [key, value] = [base64("json/oneof"), base64("v")];
  const zeros = { version: 0, create_revision: 0, mod_revision: 0, value: "", lease: 0 };
  const success = [{ request_range: { key }, request_put: { key, value }, request_txn: {} }];
  assert.deepEqual(await post("/v3/kv/txn", { compare: [{ key, ...zeros }], success }), [
    200,
    { succeeded: true, responses: [{ response_put: {} }] },
  ]);
  const compare = [
    { key, ...zeros, version: 1 },
    { key, ...zeros, target: "VALUE", value },
    { key, target: "MOD", result: "GREATER", version: 1e9, create_revision: 1e9 },
  ];
  assert.deepEqual(await post("/v3/kv/txn", { compare }), [200, { succeeded: true }]);

  const grant = `{"ID":1e18,"TTL":60.${"0".repeat(30)}}`;
  assert.deepEqual(await post("/v3/lease/grant", grant), [200, { ID: `${1e18}`, TTL: "60" }]);
  await post("/v3/lease/revoke", '{"ID":1e18}');

  const create = { key, watch_id: `${2n ** 63n}` };
  const watch = { create_request: create, cancel_request: {}, progress_request: {} };
  const input = Readable.from((await send("/v3/watch", JSON.stringify(watch))).body ?? []);
  const [line] = (await once(createInterface({ input }), "line")) as [string];
  // The input notices its end only at the next line.
  input.destroy();
  await post("/v3/kv/put", { key });
  await until("the end of the watch", () => server.status().watches === 0, 5);
  assert.deepEqual(parse(line), { result: { watch_id: `${2 ** 53 - 1}`, created: true } });
});

test("JSON gateway: a watch streams one line per response, and ends when its connection closes", async () => {
  const key = base64("json/watched");
  const response = await send("/v3/watch", JSON.stringify({ create_request: { key } }));
  const input = Readable.from(response.body ?? []);
  const lines = createInterface({ input })[Symbol.asyncIterator]();
  const next = async (): Promise<unknown> => parse(String((await lines.next()).value));
  assert.deepEqual(await next(), { result: { created: true } });
  await post("/v3/kv/put", { key });
  assert.deepEqual(await next(), { result: { events: [{ kv: { key, version: "1" } }] } });
  await post("/v3/kv/deleterange", { key });
  assert.deepEqual(await next(), { result: { events: [{ type: "DELETE", kv: { key } }] } });
  input.destroy();
  await post("/v3/kv/put", { key });
  await until("the end of the watch", () => server.status().watches === 0, 5);
});

test("JSON gateway: a large watch response that is encoded in chunks still arrives as one line", async () => {
  const value = Buffer.alloc(MIB / 4, "v");
  const keys = ["parts/1", "parts/2", "parts/3", "parts/4"];
  const success = keys.map((key) => ({ requestPut: { key: bytes(key), value } }));
  const { header } = await client.call("Txn", { success });
  const range = { key: base64("parts/"), range_end: base64("parts0") };
  const create = { ...range, start_revision: header?.revision };
  const response = await send("/v3/watch", JSON.stringify({ create_request: create }));
  const input = Readable.from(response.body ?? []);
  const lines = createInterface({ input })[Symbol.asyncIterator]();
  await lines.next();
  const kvs = keys.map((key) => ({
    key: base64(key),
    version: "1",
    value: value.toString("base64"),
  }));
  const events = kvs.map((kv) => ({ kv }));
  assert.deepEqual(parse(String((await lines.next()).value)), { result: { events } });
  input.destroy();
  await client.call("DeleteRange", { key: bytes("parts/"), rangeEnd: bytes("parts0") });
  await until("the end of the watch", () => server.status().watches === 0, 5);
});

test("JSON gateway: works over HTTP/2 with a body that arrives byte by byte", async (t) => {
  const session = await rawSession(t, endpoint);
  const stream = rawCall(session, "/v3/kv/range", { "content-type": "application/json" });
  for (const character of '{"x":"\\"}\\\\","key":"bm9uZQ=="}') {
    await new Promise((resolve) => stream.write(character, resolve));
  }
  assert.deepEqual(parse((await stream.end().toArray()).join("")), {});
});

test("gRPC: unknown methods and oversized, truncated or malformed messages get the matching error status", async (t) => {
  const session = await rawSession(t, endpoint);
  const ask = (path: string, ...parts: Buffer[]): Promise<string> =>
    statusOf(rawCall(session, path, { "grpc-encoding": "gzip" }).end(Buffer.concat(parts)));
  const zipped = (body: Buffer): Buffer[] => [
    prefixOf(gzipSync(body).length, true),
    gzipSync(body),
  ];
  const put = Put.request.frame({ key: bytes("zipped"), value: Buffer.alloc(MIB) });
  assert.match(await ask("/etcdserverpb.KV/Unknown", prefixOf(0)), /^12 unknown method/u);
  assert.equal(
    await ask(Put.path, prefixOf(2 * MIB + 1)),
    "8 grpc: received message larger than max (2097153 vs. 2097152)",
  );
  assert.match(await ask(Put.path), /^13 .*no request/u);
  assert.match(await ask(Put.path, put.subarray(0, 100)), /^13 .*middle of a message/u);
  assert.match(await ask(Put.path, prefixOf(2), Buffer.from([10, 99])), /^13 .*unmarshalling/u);
  assert.match(await ask(Put.path, ...zipped(Buffer.alloc(3 * MIB))), /^8 .*decompression/u);
  assert.equal(await ask(Put.path, ...zipped(put.subarray(5))), "0");
  assert.equal((await client.call("Range", { key: bytes("zipped") })).kvs[0]?.value.length, MIB);
});

test("gRPC: when a call's deadline passes, the node ends the call", async (t) => {
  const session = await rawSession(t, endpoint);
  const series = 'requests_total{type="etcd.Compact",code="cancelled"}';
  assert.equal((await scrape(server.httpAddress)).get(series), undefined);
  const silent = rawCall(session, METHODS.Compact.path, { "grpc-timeout": "1000u" });
  assert.equal(await statusOf(silent), "4 context deadline exceeded");
  await assert.rejects(client.call("Compact", { revision: 1e9 }), { code: Code.outOfRange });
  await untilSamples(server.httpAddress, {
    [series]: 1,
    'requests_total{type="etcd.Compact",code="futureRevision"}': 1,
    'request_duration_seconds_count{type="etcd.Compact"}': 2,
  });
});

test("gRPC: many concurrent large requests and replies on one connection all succeed", async () => {
  const value = Buffer.alloc(MIB / 2, 1);
  const keys = Array.from({ length: 24 }, (_, at) => bytes(`large/${at}`));
  await Promise.all(keys.map((key) => client.call("Put", { key, value })));
  const list = { key: bytes("large/"), rangeEnd: bytes("large/1") };
  const reads = keys.flatMap((key) => [client.call("Range", { key }), client.call("Range", list)]);
  for (const { kvs } of await Promise.all(reads)) {
    assert.ok(value.equals(kvs[0]?.value ?? bytes("")));
  }
});

test("slow clients: a client that never reads its replies gets backpressure, while other clients are served", async (t) => {
  const key = bytes("unread");
  await client.call("Put", { key, value: Buffer.alloc(MIB) });
  const series = 'requests_total{type="etcd.Range",code="ok"}';
  const replied = async (): Promise<number> => (await scrape(server.httpAddress)).get(series) ?? 0;
  const before = await replied();
  const session = await rawSession(t, endpoint);
  const ask = (): ReturnType<typeof rawCall> =>
    rawCall(session, Range.path).end(Range.request.frame({ key }));
  const calls = Array.from({ length: 1000 }, ask);
  await Promise.all(calls.slice(0, 4).map((call) => once(call, "response")));
  await assertServed("beside/unread");
  const count = (await replied()) - before;
  assert.ok(count < 10, `${count} replies of 1 MiB were built`);
  // It goes on when the client does.
  assert.deepEqual(new Set(await Promise.all(calls.slice(0, 20).map(statusOf))), new Set(["0"]));
});

test("slow clients: an incomplete frame, message or request does not block other requests", async (t) => {
  const { hostname: host, port } = new URL(`http://${endpoint}`);
  for (const half of [
    "P",
    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x06\x04\0\0\0\0\0\0",
    "POST /v3/kv/put HTTP/1.1\r\nContent-Le",
    'POST /v3/kv/put HTTP/1.1\r\nContent-Length: 99\r\n\r\n{"key":',
  ]) {
    const socket = connect({ host, port: Number(port) }).on("error", () => undefined);
    t.after(() => socket.destroy());
    await new Promise((resolve) => socket.write(half, resolve));
  }
  const session = await rawSession(t, endpoint);
  const half = Buffer.concat([prefixOf(2 * MIB), Buffer.alloc(100)]);
  for (let count = 0; count < 200; count += 1) rawCall(session, Put.path).write(half);
  // Not even its own small requests.
  const small = rawCall(session, Put.path).end(Put.request.frame({ key: bytes("small") }));
  assert.equal(await statusOf(small), "0");
  await assertServed("beside/half");
});

test("slow clients: 1,000 unread watches do not block other clients, and can all be cancelled together", async (t) => {
  const session = await rawSession(t, endpoint);
  const key = bytes("crowded");
  const create = Watch.request.frame({ createRequest: { key } });
  const watches = Array.from({ length: 1100 }, () => rawCall(session, Watch.path));
  for (const watch of watches) watch.write(create);
  await until("the watches", () => server.status().watches === watches.length, 5);
  // Sent to all of them at once, it would be more than the node buffers for all clients together.
  await client.call("Put", { key, value: Buffer.alloc(MIB / 2) });
  const begun = (): number => watches.filter(({ readableLength }) => readableLength > 1000).length;
  await until("32 MiB of events", () => begun() >= 64, 5);
  await assertServed("beside/watches");
  await pinged(session);
  assert.equal(begun(), 64);
  const last = watches.pop() ?? assert.fail();
  for (const watch of watches) watch.destroy(new Error("cancelled"));
  let receivedBytes = 0;
  last.on("data", (chunk: Buffer) => (receivedBytes += chunk.length));
  await until("the event of the last watch", () => receivedBytes > MIB / 2, 5);
  last.destroy(new Error("cancelled"));
  await until("the end of the watches", () => server.status().watches === 0, 5);
  await pinged(session);
  assert.equal(await statusOf(rawCall(session, LeaseKeepAlive.path).end()), "0");
});

test("etcd port: a native client that connects to it gets a wrong-port error", async () => {
  await using native = new QuorateClient({ endpoints: [endpoint] });
  await assert.rejects(native.status(endpoint), /the node's port for etcd's clients/u);
});
