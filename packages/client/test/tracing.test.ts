import assert from "node:assert/strict";
import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";

import {
  type ConnectionMessage,
  op,
  QuorateClient,
  type QuorateClientOptions,
  type RequestEndMessage,
  type RequestRetryMessage,
} from "@quorate/client/lib";
import { createClusterKey, issueNodeCertificate } from "@quorate/wire/pki";
import { SeededRandom } from "@quorate/wire/random";
import { steppedPlatform, until } from "../../testkit/src/manual-time.ts";
import { cluster, refusal, ScriptedCluster, ScriptedNode } from "./scripted-node.ts";

interface Published {
  readonly channel: string;
  readonly message: Partial<Omit<RequestEndMessage & RequestRetryMessage, "code">> &
    Partial<Omit<ConnectionMessage, "code">> & { readonly code?: string | null };
  readonly caller: string | undefined;
}

const callers = new AsyncLocalStorage<string>();

/** Other tests of this process may have left clients, whose requests have no caller. */
function asCaller(run: (t: TestContext) => Promise<void>): (t: TestContext) => Promise<void> {
  return (t) => callers.run("test", run, t);
}

function record(t: TestContext): Published[] {
  const all: Published[] = [];
  for (const channel of ["request:start", "request:retry", "request:end", "connection"]) {
    const onMessage = (message: unknown): void => {
      const caller = callers.getStore();
      if (caller === undefined && channel !== "connection") return;
      all.push({ channel, message, caller } as Published);
    };
    subscribe(`quorate:${channel}`, onMessage);
    t.after(() => unsubscribe(`quorate:${channel}`, onMessage));
  }
  return all;
}

function clientOf(
  t: TestContext,
  { endpoints }: ScriptedCluster,
  options: QuorateClientOptions = {},
): QuorateClient {
  const client = new QuorateClient({ endpoints, timeoutMs: 4000, ...options }, steppedPlatform());
  t.after(() => client.close());
  return client;
}

test(
  "tracing: the start, retry and end events of a request share one trace object and run in the caller's async context",
  asCaller(async (t) => {
    const group = await cluster(t);
    const client = clientOf(t, group);
    await client.put("warm", "up");
    const published = record(t);
    group.leader = group.node(1);
    await Promise.all(["ann", "bob"].map((name) => callers.run(name, () => client.put(name, "1"))));
    for (const name of ["ann", "bob"]) {
      const own = published.filter(
        ({ caller, message }) => caller === name && "request" in message,
      );
      const [start, retry, end] = own.map(({ message }) => message);
      assert.deepEqual(
        own.map(({ channel }) => channel),
        ["request:start", "request:retry", "request:end"],
      );
      const request = { operation: "put" };
      assert.deepEqual(retry, { request, endpoint: group.node(0).address, code: "notLeader" });
      assert.deepEqual({ ...end, durationMs: 0 }, { request, durationMs: 0, error: null });
      assert.ok(start?.request === end?.request && start?.request === retry.request);
    }
  }),
);

test(
  "tracing: a write that is resent in a new session publishes a retry event",
  asCaller(async (t) => {
    const group = await cluster(t, 1);
    const client = clientOf(t, group);
    await client.put("warm", "up");
    const published = record(t);
    const node = group.node(0);
    let refusals = 0;
    node.react = (request) =>
      request.type === "Put" && (refusals += 1) === 1
        ? refusal(request.requestId, "sessionExpired")
        : group.answer(node, request);
    await client.put("key", "1");
    assert.deepEqual(
      published.flatMap(({ channel, message }) => (channel === "request:retry" ? [message] : [])),
      [{ request: { operation: "put" }, endpoint: node.address, code: "sessionExpired" }],
    );
  }),
);

test(
  "client tracing: when a node stops, trace events report each connection state change and the error codes of the failed writes",
  asCaller(async (t) => {
    const group = await cluster(t, 1);
    const client = clientOf(t, group, { clientName: "billing" });
    const published = record(t);
    const states = (): unknown[] =>
      published.flatMap(({ message }) => (message.clientName === "billing" ? [message.state] : []));
    await client.get("key");
    await group.node(0).stop();
    await until("the disconnection", () => states().length >= 2);
    await assert.rejects(client.put("key", "1", { timeoutMs: 500 }));
    await until("the failed attempt", () => states().length >= 3);
    await group.node(0).start();
    await client.get("key");
    await client.close();
    await assert.rejects(client.put("key", "1"));
    await until("the close", () => states().length >= 5);
    const again = ["connected", "disconnected"];
    assert.deepEqual(states(), ["connected", "disconnected", "unreachable", ...again]);
    const ends = published.filter(
      ({ channel, message }) => channel === "request:end" && message.request?.operation === "put",
    );
    assert.deepEqual(
      ends.map(({ message }) => message.error),
      ["unreachable", "closed"].map((code) => ({ code, outcome: "notApplied" })),
    );
  }),
);

test(
  "tracing: subscribers are called asynchronously, and nothing is traced without a subscriber",
  asCaller(async (t) => {
    const client = clientOf(t, await cluster(t, 1));
    const types: string[] = [];
    const hook = createHook({ init: (_id, type) => void types.push(type) }).enable();
    t.after(() => hook.disable());
    await client.put("key", "1");
    assert.ok(!types.includes("QuorateRequest"));
    const published = record(t);
    const put = client.put("key", "2");
    assert.ok(types.includes("QuorateRequest"));
    assert.equal(published.length, 0);
    await put;
    assert.equal(published.filter(({ channel }) => channel === "request:end").length, 1);
  }),
);

const SECRET = "s3cr3t";
const CALLS: readonly ((client: QuorateClient, secret: string) => Promise<unknown>)[] = [
  (client, secret) => client.put(secret, secret),
  (client, secret) => client.put(secret, secret, { ttlMs: 5000 }),
  (client, secret) => client.get(secret),
  (client, secret) => client.delete(secret),
  (client, secret) => client.list({ prefix: secret }),
  (client, secret) => client.txn({ success: [op.put(secret, secret)] }),
  (client, secret) => client.json().get(secret),
  (client, secret) => client.namespace(secret).put(secret, secret),
  (client, secret) => client.apply(secret),
  (client, secret) => client.campaign(secret, secret, { timeoutMs: 50 }),
  (client, secret) => client.auth.addUser(secret, { password: secret }),
  (client, secret) => client.auth.setPassword(secret, secret),
  (client, secret) => client.status(`ann:${secret}@127.0.0.1:1`),
];

/** Fails unless the value is frozen plain data, so that nothing can hide in it or be changed through it. */
function assertPlain(value: unknown): void {
  if (value === null || typeof value === "string" || typeof value === "number") return;
  assert.ok(Object.getPrototypeOf(value) === Object.prototype && Object.isFrozen(value));
  for (const key of Reflect.ownKeys(value as object)) {
    assertPlain(Reflect.get(value as object, key));
  }
}

test(
  "tracing: events never contain a key, value or credential, even if the node's errors include them",
  asCaller(async (t) => {
    const random = new SeededRandom("tracing");
    const clusterKey = await createClusterKey("c1");
    const material = await issueNodeCertificate(clusterKey, { name: "n1" });
    const node = new ScriptedNode("n1");
    const group = new ScriptedCluster([node]);
    node.security = { clusterId: "c1", material: () => material };
    node.react = (request, connection) => {
      const { requestId, type } = request;
      const codes = ["overloaded", "invalid", "permissionDenied", "unauthenticated"] as const;
      if (random.chance(0.05)) connection.close();
      if (random.chance(0.2)) return { ...refusal(requestId, random.pick(codes)), message: SECRET };
      if (type === "Authenticate") return { type: "AuthenticateReply", requestId };
      return group.answer(node, request);
    };
    await node.start();
    t.after(() => node.stop());
    const published = record(t);
    for (let round = 0; round < 2; round += 1) {
      const login = { tls: { ca: clusterKey.ca }, user: SECRET, password: SECRET };
      const client = clientOf(t, group, { ...login, timeoutMs: 150, sessions: round % 2 === 0 });
      await Promise.allSettled(
        Array.from({ length: 100 }, () => random.pick(CALLS)(client, SECRET + random.below(100))),
      );
      await client.close();
    }
    const requestsOf = (name: string): unknown[] =>
      published.flatMap(({ channel, message }) => (channel === name ? [message.request] : []));
    const started = requestsOf("request:start");
    await until("every end", () => started.every((one) => requestsOf("request:end").includes(one)));
    assert.ok(started.length > 100);
    assert.equal(new Set(requestsOf("request:end")).size, requestsOf("request:end").length);
    for (const { message } of published) {
      assertPlain(message);
      assert.doesNotMatch(inspect(message, { depth: Infinity }), /s3cr3t|CERTIFICATE/u);
    }
  }),
);
