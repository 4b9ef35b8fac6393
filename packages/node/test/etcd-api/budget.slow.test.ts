/* What clients can cost a secure node whose memory budget is small. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { connect } from "node:http2";
import { Agent, get, request as post } from "node:https";
import type { TestContext } from "node:test";
import { after, mock, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { gzipSync } from "node:zlib";
import type { MethodName } from "@quorate/wire/etcd";
import { Code, EtcdClient, Message, METHODS } from "@quorate/wire/etcd";
import { issueUserCertificate } from "@quorate/wire/pki";
import { until } from "@quorate/testkit/eventually";
import type { ApiConnection } from "../../src/api/etcd/transport/api-connection.ts";
import { FLOW_CONTROL_WINDOWS } from "../../src/api/etcd/transport/limits.ts";
import { LoginDeadlines } from "../../src/api/etcd/transport/login-deadlines.ts";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import type { Usage } from "../../src/budget/shares.ts";
import { HashQueue } from "../../src/service/access/hash-queue.ts";
import { MIB, times } from "../limits/operations.ts";
import { adminOf, KEY, withKey } from "../security/secure-servers.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { pinged, prefixOf, rawCall, statusOf } from "./raw-calls.ts";

mock.method(process, "constrainedMemory", () => 512 * MIB);
const opened = mock.method(MemoryBudget.prototype, "openAccount");
const cluster = await startEtcdCluster({
  size: 1,
  settings: { "store-max-bytes": 64 * MIB },
  configure: (one) => withKey(one, KEY, true),
});
after(() => cluster.stop());

const [endpoint = ""] = cluster.endpoints;
const [server = assert.fail()] = cluster.servers;
const ADMIN = adminOf(KEY);
const ANONYMOUS = { ca: ADMIN.ca };
const key = Buffer.from("k");
const { Put, Txn, Watch, Lock } = METHODS;
const TOO_LARGE = /^8 quorate: a request that needs no login, or has none/u;

const tokens = { alice: await addUser("alice"), bob: await addUser("bob") };
const budget = opened.mock.calls[0]?.this as MemoryBudget;
opened.mock.restore();

async function addUser(name: string): Promise<string> {
  using admin = new EtcdClient(endpoint, { tls: ADMIN });
  await admin.call("UserAdd", { name, password: "secret" });
  await admin.call("UserGrantRole", { user: name, role: "root" });
  return (await admin.call("Authenticate", { name, password: "secret" })).token;
}

function createClient(t: TestContext, token: string | null = null): EtcdClient {
  const client = new EtcdClient(endpoint, { tls: token === null ? ADMIN : ANONYMOUS });
  client.token = token;
  t.after(() => client.close());
  return client;
}

async function openSession(
  t: TestContext,
  tls: object,
  settings = {},
): Promise<ClientHttp2Session> {
  const session = connect(`https://${endpoint}`, { ...tls, settings, maxSessionMemory: 1024 });
  session.on("error", () => undefined);
  t.after(() => session.destroy());
  await once(session, "remoteSettings");
  return session;
}

function usageOf(name: string): Usage | undefined {
  return budget.authenticatedPool.users.get(name)?.usage;
}

function zipped(message: Buffer): Buffer {
  const body = gzipSync(message);
  return Buffer.concat([prefixOf(body.length, true), body]);
}

function callStatus(
  session: ClientHttp2Session,
  name: MethodName,
  body: Buffer,
  token?: string,
): Promise<string> {
  const headers = { "grpc-encoding": "gzip", ...(token === undefined ? {} : { token }) };
  return statusOf(rawCall(session, METHODS[name].path, headers).end(body));
}

/** A test that starts and ends with nothing charged. */
function budgetTest(name: string, run: (t: TestContext) => Promise<void>): void {
  void test(name, async (t) => {
    await until("an empty budget before", () => budget.usedBytes === 0, 5);
    await run(t);
    t.after(() => until("an empty budget", () => budget.usedBytes === 0, 5));
  });
}

budgetTest(
  "a call without a valid user is refused with etcd's status, and is not decoded",
  async (t) => {
    const [stranger, unknown] = [
      await openSession(t, ANONYMOUS),
      await openSession(t, {
        ...(await issueUserCertificate(KEY, { name: "gone" })),
        ...ANONYMOUS,
      }),
    ];
    const decode = t.mock.method(Message.prototype, "decode");
    const gunzip = t.mock.method(process.getBuiltinModule("node:zlib"), "gunzipSync");
    const body = zipped(Put.request.frame({ key }).subarray(5));
    assert.equal(await callStatus(stranger, "Put", body), "3 etcdserver: user name is empty");
    assert.equal(await callStatus(stranger, "Lock", body), "2 etcdserver: user name is empty");
    assert.equal(
      await callStatus(stranger, "Put", body, "a.b.c"),
      "16 etcdserver: invalid auth token",
    );
    assert.equal(
      await callStatus(stranger, "Watch", body, "a.b.c"),
      "16 etcdserver: invalid auth token",
    );
    assert.equal(await callStatus(unknown, "Put", body), "7 etcdserver: permission denied");
    const json = rawCall(stranger, "/v3/kv/put", { "content-type": "application/json" }).end("{]");
    assert.match((await json.toArray()).join(""), /user name is empty/u);
    assert.deepEqual([decode.mock.callCount(), gunzip.mock.callCount()], [0, 0]);
    assert.equal(await callStatus(stranger, "Put", body, tokens.alice), "0");
    assert.deepEqual([decode.mock.callCount(), gunzip.mock.callCount()], [1, 1]);
  },
);

budgetTest(
  "etcd API methods that can be called without logging in reject large requests",
  async (t) => {
    const stranger = await openSession(t, ANONYMOUS);
    const large = Watch.request.frame({ createRequest: { key: Buffer.alloc(20_000) } });
    for (const name of ["Authenticate", "AuthStatus", "Watch", "LeaseKeepAlive"] as const) {
      assert.match(await callStatus(stranger, name, large), TOO_LARGE);
      assert.match(await callStatus(stranger, name, zipped(large.subarray(5))), TOO_LARGE);
    }
    const json = rawCall(stranger, "/v3/auth/authenticate", { "content-type": "application/json" });
    json.end(`{"name":"${"x".repeat(20_000)}"}`);
    assert.match((await json.toArray()).join(""), /needs no login/u);
  },
);

budgetTest("a user's request with too many elements is refused before it is decoded", async (t) => {
  const session = await openSession(t, ADMIN);
  const decode = t.mock.method(Message.prototype, "decode");
  const body = zipped(Buffer.alloc(2_000_000, Buffer.of(0x0a, 0)));
  assert.equal(
    await callStatus(session, "Txn", body),
    "3 etcdserver: too many operations in txn request",
  );
  assert.match(await callStatus(session, "Put", body), /^3 quorate: a request can have at most/u);
  assert.equal(decode.mock.callCount(), 0);
  const inner = { success: times(64, () => ({ requestRange: { key } })) };
  const nested = Txn.request.frame({ success: times(64, () => ({ requestTxn: inner })) });
  assert.equal(await callStatus(session, "Txn", nested), "0");
});

budgetTest(
  "etcd API: once a call is cancelled, its memory no longer counts against the user's memory budget",
  async (t) => {
    const session = await openSession(t, ANONYMOUS);
    const holder = createClient(t);
    await holder.call("Lock", { name: key });
    const watch = rawCall(session, Watch.path, { token: tokens.alice }).resume();
    watch.write(Buffer.concat(times(100, () => Watch.request.frame({ createRequest: { key } }))));
    const lock = rawCall(session, Lock.path, { token: tokens.bob }).end(
      Lock.request.frame({ name: key }),
    );
    const half = rawCall(session, Put.path, { token: tokens.bob });
    half.write(prefixOf(MIB));
    const keepAlives = rawCall(session, METHODS.LeaseKeepAlive.path, {
      token: tokens.bob,
    }).resume();
    keepAlives.write(
      Buffer.concat(times(100, () => METHODS.LeaseKeepAlive.request.frame({ id: "9" }))),
    );
    await until("the watches", () => server.status().watches === 102, 5);
    await until("the request", () => (usageOf("user bob")?.requests ?? 0) > MIB, 5);
    const [alice = assert.fail(), bob = assert.fail()] = [
      usageOf("user alice"),
      usageOf("user bob"),
    ];
    assert.ok(alice.watches > 200_000 && alice.waiters === 0 && alice.connections > 90_000);
    assert.ok(bob.waiters > 16_000 && bob.watches === 0);
    for (const call of [watch, lock, half, keepAlives]) call.destroy(new Error("cancelled"));
    const { usage } = budget.authenticatedPool;
    await until("the calls' memory", () => usage.total === usage.connections, 5);
    assert.ok(bob.total < FLOW_CONTROL_WINDOWS.wideBytes + 4096 && !session.destroyed);
  },
);

budgetTest(
  "a large gzip request counts against the memory budget until it is decompressed, even if the client disconnects",
  async (t) => {
    const zlib = process.getBuiltinModule("node:zlib");
    const session = await openSession(t, ADMIN);
    const body = zipped(Put.request.frame({ key, value: randomBytes(MIB / 4) }).subarray(5));
    const gunzip = t.mock.method(zlib, "gunzip", () => undefined, { times: 1 });
    rawCall(session, Put.path, { "grpc-encoding": "gzip" }).end(body);
    await until("the inflation", () => gunzip.mock.callCount() === 1, 5);
    session.destroy();
    await until("the disconnect", () => budget.authenticatedPool.usage.connections === 0, 5);
    assert.ok(budget.usedBytes > MIB);
    Reflect.apply(zlib.gunzip, zlib, gunzip.mock.calls[0]?.arguments ?? []);
    const next = await openSession(t, ADMIN);
    assert.equal(await callStatus(next, "Put", body), "0");
    assert.match(
      await callStatus(next, "Put", body.fill(0, body.length - 8)),
      /^13 .*not valid gzip/u,
    );
  },
);

budgetTest("large writes from many connections wait for memory, and all succeed", async (t) => {
  const clients = times(24, () => createClient(t));
  const value = Buffer.alloc(MIB);
  const { evictions } = budget;
  await Promise.all(clients.map((client) => client.call("Put", { key, value })));
  assert.equal(budget.evictions, evictions);
  await clients[0]?.call("DeleteRange", { key });
});

budgetTest(
  "when one connection's calls buffer more data than the memory budget allows, only that connection is closed",
  async (t) => {
    const [session, other] = [await openSession(t, ADMIN), createClient(t, tokens.bob)];
    await other.call("Put", { key });
    const closed = new Promise((resolve) => session.once("close", resolve));
    const calls: ClientHttp2Stream[] = times(800, () => rawCall(session, Put.path));
    await pinged(session);
    const half = Buffer.concat([prefixOf(2 * MIB), Buffer.alloc(64_000)]);
    for (const call of calls) call.write(half);
    await closed;
    await other.call("Put", { key });
  },
);

budgetTest(
  "with the memory budget full, puts fail but lease renewals, deletes and watch cancellations succeed",
  async (t) => {
    const client = createClient(t, tokens.alice);
    const { id } = await client.call("LeaseGrant", { ttl: 600 });
    const watch = client.stream("Watch");
    watch.send({ createRequest: { key: Buffer.from("quiet") } });
    const watchId = (await watch.next())?.watchId ?? assert.fail();
    // Unfinished requests use up the connection's allowance, and accepted writes the rest of its user's share.
    const unfinished = times(3, () => client.stream("Put"));
    await client.call("Put", { key });
    const filler = budget.openAccount({ kind: "privileged", name: "user alice" }, () => undefined);
    t.after(() => filler.close());
    t.after(() => filler.release("pending", filler.usage.pending));
    filler.charge(
      "pending",
      budget.authenticatedPool.capacityBytes - budget.authenticatedPool.usage.total - 2 * MIB,
    );
    const full = { code: Code.resourceExhausted, message: /memory budget of 48 MiB has no room/u };
    await assert.rejects(client.call("Put", { key }), full);
    await assert.rejects(client.call("Txn", { success: [{ requestPut: { key } }] }), full);
    await createClient(t, tokens.alice).call("DeleteRange", {
      key: Buffer.from("on a new connection"),
    });
    const keepAlives = client.stream("LeaseKeepAlive");
    keepAlives.send({ id });
    assert.equal((await keepAlives.next())?.ttl, 600);
    assert.equal((await client.call("DeleteRange", { key })).deleted, 1);
    await client.call("Txn", { success: [{ requestDeleteRange: { key } }] });
    await client.call("LeaseRevoke", { id });
    watch.send({ cancelRequest: { watchId } });
    assert.equal((await watch.next())?.canceled, true);
    filler.release("pending", filler.usage.pending);
    for (const call of [...unfinished, watch, keepAlives]) call.cancel();
    await client.call("Put", { key });
  },
);

budgetTest(
  "replies queued for an anonymous client do not count against the memory budget for logged-in users",
  async (t) => {
    const session = await openSession(t, ANONYMOUS, { initialWindowSize: 0 });
    const requests = Buffer.concat(
      times(6000, () => Watch.request.frame({ createRequest: { key } })),
    );
    const charged = t.mock.method(budget.authenticatedPool, "addUsage");
    for (let count = 0; count < 16; count++) rawCall(session, Watch.path).write(requests);
    const { usage, capacityBytes } = budget.unauthenticatedPool;
    await until("unread refusals", () => usage.replies > MIB && usage.requests > MIB / 2, 5);
    await pinged(session);
    assert.ok(usage.total < capacityBytes / 2);
    assert.equal(charged.mock.callCount(), 0);
  },
);

budgetTest(
  "an unauthenticated client that floods the node with tiny frames is disconnected",
  async (t) => {
    const { hostname: host, port } = new URL(`https://${endpoint}`);
    // Otherwise its deadline would close it.
    t.mock.method(LoginDeadlines.prototype, "add", () => undefined);
    const socket = connectTls({ ...ANONYMOUS, host, port: Number(port) }).on(
      "error",
      () => undefined,
    );
    t.after(() => socket.destroy());
    const closed = new Promise((resolve) => socket.resume().once("close", resolve));
    const frame = (type: number, flags: number, stream: number, ...body: number[]): Buffer =>
      Buffer.of(0, 0, body.length, type, flags, 0, 0, 0, stream, ...body);
    // POST, https, the authority x and the path /v3/watch, and then spaces.
    const headers = [0x83, 0x87, 1, 1, 0x78, 4, 9, ...Buffer.from("/v3/watch")];
    const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    socket.write(Buffer.concat([preface, frame(4, 0, 0), frame(1, 4, 1, ...headers)]));
    await until("the call", () => budget.unauthenticatedPool.usage.watches > 0, 5);
    socket.write(Buffer.concat(times(20_000, () => frame(0, 0, 1, 0x20))));
    await closed;
  },
);

budgetTest(
  "a flood of HTTP/2 window updates or empty HTTP/1 lines closes the connection",
  async (t) => {
    const { hostname: host, port } = new URL(`https://${endpoint}`);
    t.mock.method(LoginDeadlines.prototype, "add", () => undefined);
    const http2 = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");
    const windowUpdate = Buffer.of(0, 0, 4, 8, 0, 0, 0, 0, 0, 0, 0, 0, 1);
    for (const [tls, start, flood] of [
      [ANONYMOUS, http2, Buffer.alloc(13 * 20_000, windowUpdate)],
      [ADMIN, http2, Buffer.alloc(13 * MIB, windowUpdate)],
      [ANONYMOUS, "GET /livez HTTP/1.1\r\n\r\n", Buffer.alloc(MIB, "\r\n")],
    ] as const) {
      const socket = connectTls({ ...tls, host, port: Number(port) }).on("error", () => undefined);
      t.after(() => socket.destroy());
      socket.write(start);
      await once(socket, "data");
      socket.resume().write(flood);
      await until("the disconnect", () => socket.destroyed, 10);
    }
  },
);

budgetTest(
  "when a large put has an invalid token, it fails with an auth error and the connection stays open, over both gRPC and JSON",
  async (t) => {
    const added = t.mock.method(LoginDeadlines.prototype, "add");
    const session = await openSession(t, ANONYMOUS);
    const body = Put.request.frame({ key, value: Buffer.alloc(MIB) });
    const statuses = await Promise.all(times(100, () => callStatus(session, "Put", body, "a.b.c")));
    assert.deepEqual(new Set(statuses), new Set(["16 etcdserver: invalid auth token"]));
    const agent = new Agent({ ...ANONYMOUS, keepAlive: true, maxSockets: 1 });
    t.after(() => agent.destroy());
    for (const headers of [{ authorization: "a.b.c" }, {}, { origin: "x" }, {}]) {
      const request = post(`https://${endpoint}/v3/kv/put`, { method: "POST", agent, headers });
      const [response] = await once(request.end(Buffer.alloc(2 * MIB, " ")), "response");
      assert.match((await response.toArray()).join(""), /auth token|user name|web pages/u);
    }
    const connections = new Set(added.mock.calls.map((call) => call.arguments[0] as ApiConnection));
    const checks = [...connections].map(
      ({ overheadMeter }) => t.mock.method(overheadMeter, "measureExcessBytes").mock,
    );
    await until("the next poll", () => checks.every((check) => check.callCount() > 0), 5);
    assert.deepEqual(
      [...connections].map(({ isClosed }) => isClosed),
      [false, false],
    );
  },
);

budgetTest(
  "a node that is low on memory sends GOAWAY to an idle unauthenticated connection, but not to one that is logging in",
  async (t) => {
    const hashes = t.mock.method(HashQueue.prototype, "add", () => undefined);
    const credentials = METHODS.Authenticate.request.frame({ name: "alice", password: "secret" });
    const login = callStatus(await openSession(t, ANONYMOUS), "Authenticate", credentials);
    await until("the login", () => hashes.mock.callCount() === 1, 5);
    const unused = await openSession(t, ANONYMOUS);
    const goaway = once(unused, "goaway");
    const [host = assert.fail()] = budget.unauthenticatedPool.users.values();
    const filler = budget.openAccount(host.owner, () => undefined);
    t.after(() => filler.close());
    filler.charge(
      "connections",
      (5 / 8) * budget.unauthenticatedPool.capacityBytes - host.usage.connections,
    );
    const admitOrEvictOthers = t.mock.method(LoginDeadlines.prototype, "admitOrEvictOthers");
    const displaces = async (): Promise<boolean> => {
      admitOrEvictOthers.mock.resetCalls();
      const late = await openSession(t, ANONYMOUS);
      // Only a call takes another connection's place. Otherwise reconnecting clients would never rest.
      assert.equal(admitOrEvictOthers.mock.callCount(), 0);
      assert.equal(await callStatus(late, "Put", Put.request.frame({ key }), tokens.bob), "0");
      late.destroy();
      await until("its close", () => usageOf("user bob") === undefined, 5);
      return admitOrEvictOthers.mock.calls[0]?.result === true;
    };
    await until("the end of the unused connection's grace period", displaces, 200);
    assert.deepEqual((await goaway).slice(0, 2), [0, 0]);
    const { this: queue, arguments: job } = hashes.mock.calls[0] ?? assert.fail();
    hashes.mock.restore();
    (queue as HashQueue).add(...(job as Parameters<HashQueue["add"]>));
    assert.equal(await login, "0");
  },
);

budgetTest(
  "a connection counts as unauthenticated until it logs in, and again once its user is deleted",
  async (t) => {
    const token = await addUser("carol");
    const added = t.mock.method(LoginDeadlines.prototype, "add");
    const removed = t.mock.method(LoginDeadlines.prototype, "remove");
    const session = await openSession(t, ANONYMOUS);
    const connection = added.mock.calls[0]?.arguments[0] ?? assert.fail();
    assert.ok(budget.unauthenticatedPool.usage.connections > 90_000);
    assert.equal(await callStatus(session, "Put", Put.request.frame({ key }), token), "0");
    assert.ok(removed.mock.calls.some((call) => call.arguments[0] === connection));
    assert.ok((usageOf("user carol")?.connections ?? 0) > 90_000);
    added.mock.resetCalls();
    await createClient(t).call("UserDelete", { name: "carol" });
    assert.equal(usageOf("user carol"), undefined);
    assert.equal(added.mock.calls[0]?.arguments[0], connection);
    const goaway = once(session, "goaway");
    connection.requestReconnect();
    assert.equal((await goaway)[0], 0);
  },
);

budgetTest(
  "when a health probe's connection passes the login deadline, the node answers the next request and then closes the connection",
  async (t) => {
    const added = t.mock.method(LoginDeadlines.prototype, "add");
    const agent = new Agent({ ...ANONYMOUS, keepAlive: true });
    t.after(() => agent.destroy());
    const probe = (): Promise<unknown> =>
      new Promise((resolve, reject) => {
        const request = get(`https://${endpoint}/livez`, { agent }, (response) => {
          response
            .resume()
            .on("end", () => resolve([request.reusedSocket, response.headers.connection]));
        }).on("error", reject);
      });
    assert.deepEqual(await probe(), [false, "keep-alive"]);
    added.mock.calls[0]?.arguments[0]?.requestReconnect();
    assert.deepEqual(await probe(), [true, "close"]);
    assert.deepEqual(await probe(), [false, "keep-alive"]);
  },
);
