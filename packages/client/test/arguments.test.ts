import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { runInNewContext } from "node:vm";

import type { ClientRequest } from "@quorate/wire";
import {
  ALL_KEYS,
  type ByteSource,
  json,
  op,
  QuorateClient,
  RequestError,
} from "@quorate/client/lib";
import { cluster, type ScriptedCluster } from "./scripted-node.ts";

interface Fixture {
  readonly client: QuorateClient;
  readonly nodes: ScriptedCluster;
}

async function setUp(t: TestContext, sessions = false): Promise<Fixture> {
  const nodes = await cluster(t, 1);
  const client = new QuorateClient({ endpoints: nodes.endpoints, sessions });
  t.after(() => client.close());
  return { client, nodes };
}

/** What a program written in JavaScript may pass, whatever the types say. */
function untyped(client: QuorateClient): Record<string, (...args: unknown[]) => unknown> {
  return client as unknown as Record<string, (...args: unknown[]) => unknown>;
}

async function refusalOf(call: () => unknown): Promise<RequestError> {
  try {
    await call();
  } catch (error) {
    assert.ok(error instanceof RequestError, String(error));
    assert.deepEqual([error.code, error.outcome], ["invalid", "notApplied"], error.message);
    return error;
  }
  assert.fail("it was taken");
}

function newestPut({ nodes }: Fixture): Extract<ClientRequest, { type: "Put" }> {
  const put = nodes.node(0).requests.findLast(({ type }) => type === "Put");
  assert.ok(put?.type === "Put");
  return put;
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

test("put: for a typed array or DataView, only the bytes in the view are sent, not the whole underlying buffer", async (t) => {
  const group = await setUp(t);
  const memory = Uint8Array.from([9, 1, 2, 3, 4, 5, 6, 7]).buffer;
  const shared = new SharedArrayBuffer(2);
  new Uint8Array(shared).set([1, 2]);
  const resizable = new ArrayBuffer(2, { maxByteLength: 8 });
  const sources: [ByteSource, string][] = [
    [new Uint16Array(memory, 2, 2), "02030405"],
    [new Float64Array(1), "0000000000000000"],
    [new DataView(memory, 1, 2), "0102"],
    [Buffer.from([0, 255]), "00ff"],
    [memory, "0901020304050607"],
    [shared, "0102"],
    [new Uint8Array(shared, 1), "02"],
    [resizable, "0000"],
    [new Uint8Array(resizable), "0000"],
    [runInNewContext("new Uint16Array([1])") as Uint16Array, "0100"],
    ["ü", "c3bc"],
  ];

  for (const [source, expected] of sources) {
    await group.client.put(source, source);
    const { key, value } = newestPut(group);
    assert.deepEqual([hex(key), hex(value)], [expected, expected]);
  }
  await group.client.put("k", new Uint8Array(0));
  assert.equal(newestPut(group).value.byteLength, 0);
});

test("put copies its arguments, so changing them after the call does not affect the request", async (t) => {
  const group = await setUp(t);
  const bytes = Buffer.alloc(100_000, 1);
  const options = { ifRevision: 1 };

  const written = group.client.put(bytes.subarray(0, 4), bytes, options);
  bytes.fill(2);
  options.ifRevision = 2;
  await written;

  const { key, value, ifRevision } = newestPut(group);
  assert.deepEqual([hex(key), ifRevision], ["01010101", 1]);
  assert.ok(value.every((byte) => byte === 1));
});

test("a key or value of the wrong type or with a detached buffer is rejected, naming the argument", async (t) => {
  const { client, nodes } = await setUp(t);
  const gone = new Uint8Array(4);
  structuredClone(gone.buffer, { transfer: [gone.buffer] });
  const buffer = new ArrayBuffer(8, { maxByteLength: 8 });
  const cut = [new Uint16Array(buffer, 4, 2), new DataView(buffer, 4, 4)];
  buffer.resize(2);

  const wrong = [null, undefined, 5, 5n, true, {}, [1, 2], new Date(0), Symbol("k"), () => "k"];
  for (const source of [...wrong, gone, gone.buffer, ...cut, "\ud800", "a\udc00b"]) {
    for (const [name, call] of [
      ["key", () => untyped(client)["get"]?.call(client, source)],
      ["key", () => untyped(client)["delete"]?.call(client, source)],
      ["key", () => untyped(client)["put"]?.call(client, source, "v")],
      ["value", () => untyped(client)["put"]?.call(client, "k", source)],
    ] as const) {
      const { message } = await refusalOf(call);
      assert.match(message, new RegExp(`^${name}: expected .+, was given .+$`, "u"));
    }
  }
  assert.match((await refusalOf(() => client.get(""))).message, /1 to 4096 bytes/u);
  assert.deepEqual(nodes.node(0).requests, []);
});

test("client.apply: an oversized command fails with a 'tooLarge' error that states the size limit", async (t) => {
  const { client } = await setUp(t);
  await assert.rejects(client.apply(new Uint8Array(1536 * 1024 + 1)), {
    code: "tooLarge",
    message: "a command has at most 1572864 bytes, this one has 1572865",
  });
});

test("invalid options are rejected before anything is sent, and the connection stays usable", async (t) => {
  const { client, nodes } = await setUp(t);
  await client.put("k", "v");
  const sent = nodes.node(0).requests.length;
  const endpoint = nodes.node(0).address;
  const calls = untyped(client);
  const handlers = { onState: () => undefined };
  const rule = { peer: "n2", direction: "to", dropRate: 1, delayMs: 0 };

  for (const [name, method, ...args] of [
    ["ifRevision", "put", "k", "v", { ifRevision: Number.NaN }],
    ["ifRevision", "put", "k", "v", { ifRevision: 1.5 }],
    ["ifRevision", "put", "k", "v", { ifRevision: -1 }],
    ["ifRevision", "put", "k", "v", { ifRevision: 2 ** 53 }],
    ["ifRevision", "delete", "k", { ifRevision: "12" }],
    ["ifRevision", "put", "k", "v", { ifRevision: undefined }],
    ["ifRevision", "delete", "k", { ifRevision: undefined, prevKv: true }],
    ["options", "deleteRange", "k", { ifRevision: undefined }],
    ["options", "increment", "k", { ifRevision: undefined }],
    ["transaction.compare", "txn", { compare: undefined, success: [op.put("k", "v")] }],
    [
      "expectedConfigurationIndex",
      "changeMembers",
      { kind: "remove", id: "n1" },
      { expectedConfigurationIndex: undefined },
    ],
    ["maxStalenessMs", "get", "k", { maxStalenessMs: -1 }],
    ["maxStalenessMs", "get", "k", { maxStalenessMs: "5s" }],
    ["consistency", "get", "k", { consistency: "eventual" }],
    ["endpoint", "get", "k", { endpoint: "n1" }],
    ["timeoutMs", "get", "k", { timeoutMs: 0 }],
    ["timeoutMs", "put", "k", "v", { timeoutMs: -5 }],
    ["timeoutMs", "status", endpoint, { timeoutMs: Number.NaN }],
    ["timeoutMs", "status", endpoint, { timeoutMs: "100" }],
    ["signal", "get", "k", { signal: new AbortController() }],
    ["signal", "get", "k", { signal: true }],
    ["options", "get", "k", { timeoutMS: 5 }],
    ["options", "get", "k", { timeout: 5 }],
    ["options", "put", "k", "v", { ifRevison: 60 }],
    ["options", "delete", "k", { ifRevisoin: 60 }],
    ["options", "delete", "k", { revision: 60 }],
    ["options", "put", "k", "v", { dryRun: true }],
    ["options", "get", "k", 100],
    ["endpoint", "status", undefined],
    ["endpoint", "members", "http://127.0.0.1:7001"],
    ["target", "moveLeader", "n 1"],
    ["target", "moveLeader", 1],
    ["change", "changeMembers", null],
    ["change.kind", "changeMembers", { kind: "delete", id: "n1" }],
    ["change.id", "changeMembers", { kind: "remove" }],
    ["change.withId", "changeMembers", { kind: "replace", id: "n1", address: endpoint }],
    ["change.address", "changeMembers", { kind: "add", id: "n4", address: "127.0.0.1" }],
    [
      "change.asLearner",
      "changeMembers",
      { kind: "add", id: "n4", address: endpoint, asLearner: 1 },
    ],
    ["force", "changeMembers", { kind: "remove", id: "n1" }, { force: "no" }],
    [
      "expectedConfigurationIndex",
      "changeMembers",
      { kind: "remove", id: "n1" },
      { expectedConfigurationIndex: -1 },
    ],
    ["rules", "setFaults", endpoint, "n2", 1000],
    ["rules[0].peer", "setFaults", endpoint, [{}], 1000],
    ["rules[0].direction", "setFaults", endpoint, [{ ...rule, direction: "both" }], 1000],
    ["rules[0].dropRate", "setFaults", endpoint, [{ ...rule, dropRate: 100 }], 1000],
    ["rules[0].delayMs", "setFaults", endpoint, [{ ...rule, delayMs: Infinity }], 1000],
    ["ttlMs", "setFaults", endpoint, [rule], Infinity],
    ["handlers", "subscribe", endpoint],
    ["handlers.onDelta", "subscribe", endpoint, handlers],
  ] as const) {
    const { message } = await refusalOf(() => calls[method]?.apply(client, [...args]));
    assert.ok(message.startsWith(`${name}: expected `), `${method}: ${message}`);
  }

  assert.equal(nodes.node(0).requests.length, sent, "nothing was sent");
  await client.put("k", "v");
  assert.equal(nodes.node(0).connections.length, 1, "the connection is the same");
});

test("subscribe rejects invalid options when it is called", async (t) => {
  const { client, nodes } = await setUp(t);
  const ignore = (): void => undefined;
  const handlers = {
    onState: ignore,
    onDelta: ignore,
    onEvents: ignore,
    onTick: ignore,
    onGap: ignore,
    onDisconnect: ignore,
  };
  const { address } = nodes.node(0);
  for (const [name, options] of [
    ["stateRateMaxHz", { stateRateMaxHz: 51 }],
    ["eventBacklogMax", { eventBacklogMax: -1 }],
    ["resume", { resume: { bootId: "", sequence: 1 } }],
    ["resume.sequence", { resume: { bootId: "b", sequence: 1.5 } }],
  ] as const) {
    const { message } = await refusalOf(() => client.subscribe(address, handlers, options));
    assert.ok(message.startsWith(`${name}: expected `), message);
  }

  await client.close();
  assert.throws(
    () => client.subscribe(address, handlers),
    (error) => error instanceof RequestError && error.code === "closed",
  );
});

test("the client treats a null option as unset, and lets put() and get() share one options object", async (t) => {
  const { client, nodes } = await setUp(t);
  const shared = { timeoutMs: 5000, consistency: "stale", maxStalenessMs: Infinity } as const;
  await client.put("k", "v", shared);
  await client.get("k", shared);
  const calls = untyped(client);
  await calls["put"]?.call(client, "k", "v", { timeoutMs: null, signal: null, ifRevision: null });
  await calls["get"]?.call(client, "k", { ifRevision: undefined });
  await calls["put"]?.call(client, "k", "v", null);

  const reads = nodes.node(0).requests.filter(({ type }) => type === "Get");
  assert.deepEqual(
    reads.map((read) => read.type === "Get" && [read.consistency, read.maxStalenessMs]),
    [
      ["stale", null],
      ["linearizable", null],
    ],
  );
});

test("unrelated application fields in an options object are ignored", async (t) => {
  const { nodes } = await setUp(t);
  const settings = { endpoints: [nodes.node(0).address], name: "billing", retries: 3, ttl: 60 };
  const client = new QuorateClient(settings);
  t.after(() => client.close());
  const request = { timeoutMs: 5000, traceId: "4711", force: true };
  await client.put("k", "v", request);
  assert.equal((await client.get("k", request)).revision, 1);
});

test("endpoints are trimmed, and a malformed endpoint is rejected with a hint", async () => {
  const client = new QuorateClient({
    endpoints: new Set([" 127.0.0.1:7001\r", "[::1]:7002", "db-1.example:7003", ""]) as never,
  });
  assert.deepEqual(client.endpoints, ["127.0.0.1:7001", "[::1]:7002", "db-1.example:7003"]);
  await client.close();

  for (const [endpoint, hint] of [
    ["127.0.0.1", "as in 127.0.0.1:7001"],
    ["::1", "as in [::1]:7001"],
    ["http://127.0.0.1:7001", "no URL"],
    ["a:7001,b:7001", "one in each entry of the list"],
    ["a:70010", "host:port"],
    ["a:0", "host:port"],
    ["a/b:7001", "host:port"],
    ["\u001b[2J:7001", "\\u001b[2J:7001"],
    [7001, "7001"],
  ] as const) {
    const create = (): unknown => new QuorateClient({ endpoints: ["a:1", endpoint as string] });
    const { message } = await refusalOf(create);
    assert.ok(message.startsWith("endpoints[1]: expected host:port"), message);
    assert.ok(message.includes(hint), message);
  }
  for (const options of [undefined, {}, { endpoints: "127.0.0.1:7001" }, { endpoint: ["a:1"] }]) {
    await refusalOf(() => new QuorateClient(options as never));
  }
});

test("a client created without endpoints cannot write until it learns of a node through a status(address) call", async (t) => {
  const { nodes } = await setUp(t);
  const client = new QuorateClient({ endpoints: [] });
  t.after(() => client.close());
  assert.match(
    (await refusalOf(() => client.put("k", "v"))).message,
    /^endpoints: expected at least/u,
  );
  assert.equal((await client.status(nodes.node(0).address)).nodeId, "n1");
  await client.put("k", "v");
});

for (const timeoutMs of [Infinity, 30 * 24 * 3_600_000]) {
  test(`a write with timeoutMs ${timeoutMs} waits for a late reply instead of timing out`, async (t) => {
    const { client, nodes } = await setUp(t, true);
    const node = nodes.node(0);
    await client.put("k", "v");
    const late = Promise.withResolvers<void>();
    node.react = (request, connection) => {
      if (request.type !== "Put") return nodes.answer(node, request);
      void late.promise.then(() => connection.send(nodes.answer(node, request) as never));
      return "silence";
    };

    const written = client.put("k", "v", { timeoutMs });
    await assert.rejects(client.put("k", "v", { timeoutMs: 20 }), { code: "timeout" });
    late.resolve();

    assert.equal((await written).created, true);
  });
}

test("a call that deletes, reverts or exposes a range refuses an end without a value, and an empty start", async (t) => {
  const { client, nodes } = await setUp(t);
  const unset = [undefined, null].flatMap((none) => [
    { from: "a", to: none },
    { from: none, to: "b" },
  ]) as never[];
  const empty = ["", new Uint8Array(0)].flatMap((none) => [
    { prefix: none },
    { from: none },
    { from: none, to: "b" },
  ]);
  for (const keys of [...unset, ...empty]) {
    for (const call of [
      () => client.deleteRange(keys),
      () => client.namespace("shop/").deleteRange(keys),
      () => op.deleteRange(keys),
      () => client.revert(keys, { to: new Date(1) }),
      () => client.auth.change([{ kind: "grantPermission", role: "r", type: "read", keys }]),
    ]) {
      assert.match((await refusalOf(call)).message, /for an open range, leave out|pass ALL_KEYS/u);
    }
    assert.equal(op.list(keys).operation.kind, "range");
  }
  await refusalOf(() => client.deleteRange({ from: "a", before: "b" } as never));
  assert.deepEqual(nodes.node(0).requests, []);
  for (const keys of [ALL_KEYS, { from: "a" }, { to: "b" }, { prefix: "a", to: undefined }]) {
    assert.equal(op.deleteRange(keys).operation.kind, "deleteRange");
  }
});

test("json() refuses an instance whose state is all private, but no empty or plain object", () => {
  class Account {
    readonly #balance = 1;
    get balance(): number {
      return this.#balance;
    }
  }
  class Point {
    x = 1;
  }
  assert.throws(() => json({ hidden: new Account() }), { code: "invalid" });
  const plain = [{}, Object.create(null), runInNewContext("({})"), new Point()];
  assert.equal(json(plain), '[{},{},{},{"x":1}]');
});
