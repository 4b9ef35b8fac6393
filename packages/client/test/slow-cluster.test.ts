import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient, RequestError, type RequestOptions } from "@quorate/client/lib";
import { steppedPlatform } from "../../testkit/src/manual-time.ts";
import { cluster, refusal } from "./scripted-node.ts";

const CALLS: Record<string, (client: QuorateClient, options: RequestOptions) => Promise<unknown>> =
  {
    get: (client, options) => client.get("k", options),
    put: (client, options) => client.put("k", "v", options),
    "put with a TTL": (client, options) => client.put("k", "v", { ...options, ttlMs: 5000 }),
    "put in a namespace": (client, options) => client.namespace("a/").put("k", "v", options),
    grantLease: (client, options) => client.grantLease(5000, options),
    update: (client, options) => client.json().update("k", () => "v", options),
    transact: (client, options) => client.transact((tx) => tx.get("k"), options),
    mirror: (client, options) => client.mirror("k", options),
    register: (client, options) => client.register("k", "v", options),
    revert: (client, options) => client.revert("k", { ...options, toRevision: 1 }),
  };

for (const [title, isSlow, ofClient, ofCall, seconds] of [
  ["the default timeout is 5 s on an ordinary cluster", false, {}, {}, 5],
  ["the default timeout is 50 s on a --slow cluster", true, {}, {}, 50],
  ["a --slow cluster does not change an explicit client timeout", true, { timeoutMs: 5000 }, {}, 5],
  ["a --slow cluster does not change an explicit call timeout", true, {}, { timeoutMs: 5000 }, 5],
] as const) {
  test(`${title}, before and after the first handshake`, async (t) => {
    const node = (await cluster(t, 1)).node(0);
    node.hello = isSlow ? { isSlow } : {};
    node.react = () => "silence";
    const platform = steppedPlatform(100);
    const nowMs = (): number => platform.stack.nowMs();
    await using client = new QuorateClient({ endpoints: [node.address], ...ofClient }, platform);
    for (const round of ["first", "second"]) {
      const beganMs = nowMs();
      const ends = Object.entries(CALLS).map(async ([name, call]) => {
        await assert.rejects(call(client, ofCall), RequestError);
        assert.equal(Math.floor((nowMs() - beganMs) / 1000), seconds, `the ${round} ${name}`);
      });
      await Promise.all(ends);
    }
  });
}

test("session: when the cluster runs with --slow, the client waits for the reply to OpenSession instead of resending the request", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  node.hello = { isSlow: true };
  node.react = (request) =>
    request.type === "OpenSession" ? "silence" : group.answer(node, request);
  await using client = new QuorateClient(
    { endpoints: group.endpoints, timeoutMs: 1000 },
    steppedPlatform(10),
  );
  await assert.rejects(client.put("k", "v", { timeoutMs: 4000 }), RequestError);
  assert.equal(node.count("OpenSession"), 1);
});

for (const [title, isSlow, isInteractive, puts] of [
  [
    "an interactive client of a slow cluster sends its write once, without a session",
    true,
    true,
    1,
  ],
  ["another client of a slow cluster sends no write", true, false, 0],
  ["an interactive client of an ordinary cluster sends no write", false, true, 0],
] as const) {
  test(`if the leader commits no session, ${title}`, async (t) => {
    const group = await cluster(t, 1);
    const node = group.node(0);
    node.hello = isSlow ? { isSlow } : {};
    node.react = (request) => (request.type === "Status" ? group.answer(node, request) : "silence");
    const platform = { ...steppedPlatform(100), isInteractive };
    await using client = new QuorateClient({ endpoints: group.endpoints }, platform);
    await assert.rejects(client.put("k", "v"), { outcome: puts > 0 ? "unknown" : "notApplied" });
    assert.equal(node.count("Put"), puts);
  });
}

for (const sessions of [true, false]) {
  test(`an interactive client of a slow cluster ${sessions ? "retries an overwritten write in its session" : "reports an overwritten write that has no session"}`, async (t) => {
    const group = await cluster(t, 1);
    const node = group.node(0);
    node.hello = { isSlow: true };
    node.react = (request) =>
      request.type === "Put" && node.count("Put") === 1
        ? refusal(request.requestId, "proposalDropped")
        : group.answer(node, request);
    const platform = { ...steppedPlatform(10), isInteractive: true };
    await using client = new QuorateClient({ endpoints: group.endpoints, sessions }, platform);
    const put = client.put("k", "v");
    await (sessions
      ? put
      : assert.rejects(put, { code: "proposalDropped", outcome: "notApplied" }));
    assert.equal(node.count("Put"), sessions ? 2 : 1);
  });
}

test("a write to a slow cluster with two leaders goes to the later one", async (t) => {
  const group = await cluster(t);
  for (const node of group.nodes) node.hello = { isSlow: true };
  const old = group.node(0);
  const status = group.statusOf(old);
  old.react = ({ type, requestId }) =>
    type === "Status" ? { type: "StatusReply", requestId, status } : "silence";
  Object.assign(group, { leader: group.node(1), term: 4 });
  await using client = new QuorateClient(
    { endpoints: [old.address], sessions: false },
    steppedPlatform(),
  );
  assert.equal((await client.put("k", "v", { timeoutMs: 1000 })).term, 4);
});

test("a read leaves the follower of a slow cluster's old leader for the later leader", async (t) => {
  const group = await cluster(t, 5);
  for (const node of group.nodes) node.hello = { isSlow: true };
  for (const node of group.nodes.slice(0, 2)) {
    const status = group.statusOf(node);
    node.react = ({ type, requestId }) =>
      type === "Status" ? { type: "StatusReply", requestId, status } : "silence";
  }
  Object.assign(group, { leader: group.node(2), term: 4 });
  await using client = new QuorateClient(
    { endpoints: [group.node(1).address] },
    steppedPlatform(10),
  );
  await client.get("k", { timeoutMs: 9000 });
  assert.equal(group.node(1).count("Get"), 1);
  assert.equal(group.node(2).count("Get"), 1);
});

test("a read is not resent to a slow cluster's node that is silent for two seconds", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  node.hello = { isSlow: true };
  const platform = steppedPlatform(10);
  node.react = (request, connection) => {
    const reply = group.answer(node, request);
    if (node.count("Get") === 0 || typeof reply === "string") return reply;
    platform.stack.after(2000, () => connection.send(reply));
    return "silence";
  };
  await using client = new QuorateClient({ endpoints: group.endpoints }, platform);
  await client.get("k");
  assert.equal(node.count("Get"), 1);
});
