import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { ClientReply } from "@quorate/wire";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import { ConnectionError } from "@quorate/wire/net";
import { helloFrom, startRecordingListener, rawServer } from "../../testkit/src/peers.ts";
import { steppedPlatform, steppedStack } from "../../testkit/src/manual-time.ts";
import { cluster, refusal } from "./scripted-node.ts";

function clientOf(
  t: TestContext,
  { endpoints }: { endpoints: readonly string[] },
  timeoutMs = 4000,
): QuorateClient {
  const client = new QuorateClient({ endpoints, timeoutMs, sessions: false }, steppedPlatform());
  t.after(() => client.close());
  return client;
}

async function start(t: TestContext, size?: number) {
  const group = await cluster(t, size);
  return { group, client: clientOf(t, group), leader: group.node(0) };
}

function textOf(result: { found: { value: Uint8Array } | null }): string | null {
  return result.found === null ? null : Buffer.from(result.found.value).toString();
}

test("get: 1,000 concurrent reads share one connection, and replies may arrive out of order", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  const waiting: ClientReply[] = [];
  node.react = (request, connection) => {
    const answer = group.answer(node, request);
    if (request.type !== "Get" || typeof answer === "string") return answer;
    waiting.push(answer);
    if (waiting.length === 1000) {
      for (const reply of waiting.toReversed()) connection.send(reply);
    }
    return "silence";
  };
  const client = clientOf(t, group);

  const results = await Promise.all(Array.from({ length: 1000 }, (_, i) => client.get(`key-${i}`)));

  for (const [i, result] of results.entries()) assert.equal(textOf(result), `key-${i}`);
  assert.equal(node.connections.length, 1);
});

test("get: is retried on another node if the connection breaks", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) => {
    if (request.type !== "Get") return group.answer(leader, request);
    group.leader = group.node(1);
    group.term += 1;
    return "drop";
  };
  assert.equal(textOf(await client.get("k")), "k");
  assert.equal(leader.count("Get"), 1);
});

test("get: is retried on another node within the timeout if the first node hangs", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) => {
    if (request.type !== "Get") return group.answer(leader, request);
    group.leader = group.node(1);
    group.term += 1;
    return "silence";
  };
  assert.equal(textOf(await client.get("k", { timeoutMs: 1200 })), "k");
});

test(
  "get: fails over from a frozen node quickly, even with an infinite timeout",
  { timeout: 30_000 },
  async (t) => {
    const group = await cluster(t);
    const client = clientOf(t, group);
    const frozen = group.node(0);
    await client.get("k");
    frozen.react = () => "silence";
    for (const key of ["a", "b", "c", "d"]) {
      // Its own timeout would make each read wait a minute before it tries another node.
      assert.equal(textOf(await client.get(key, { timeoutMs: Infinity })), key);
    }
  },
);

test("get: is not resent while a slow node still answers status requests", async (t) => {
  const { group, client } = await start(t);
  for (const node of group.nodes) {
    let held: (() => void) | null = null;
    node.react = (request, connection) => {
      const answer = group.answer(node, request);
      if (request.type === "Get") {
        held = () => typeof answer === "object" && connection.send(answer);
        return "silence";
      }
      if (request.type === "Status" && held !== null) steppedStack().after(500, held);
      return answer;
    };
  }
  assert.equal(textOf(await client.get("k", { timeoutMs: 60_000 })), "k");
  const asked = group.nodes.map((node) => node.count("Get"));
  assert.equal(
    asked.reduce((sum, count) => sum + count),
    1,
  );
});

test("get: is retried after leadershipLost, noLeader and stopping errors", async (t) => {
  const { group, client, leader } = await start(t);
  const codes = ["leadershipLost", "noLeader", "stopping"] as const;
  let turn = 0;
  leader.react = (request) => {
    const code = codes[turn];
    if (request.type !== "Get" || code === undefined) return group.answer(leader, request);
    turn += 1;
    return refusal(request.requestId, code, "unknown");
  };
  assert.equal(textOf(await client.get("k")), "k");
});

test("get: a read without a reply times out, and its outcome is reported as 'notApplied'", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  node.react = (request) => (request.type === "Get" ? "silence" : group.answer(node, request));
  const client = clientOf(t, group);
  await assert.rejects(client.get("k", { timeoutMs: 200 }), (error: unknown) => {
    assert.ok(error instanceof RequestError);
    assert.equal(error.code, "timeout");
    assert.equal(error.outcome, "notApplied");
    return true;
  });
});

// Rules: S33
test("get: without a leader, a stale read succeeds and a default read fails with a 'noLeader' error", async (t) => {
  const group = await cluster(t);
  group.leader = null;
  const client = clientOf(t, group);
  assert.equal(textOf(await client.get("k", { consistency: "stale" })), "k");
  await assert.rejects(client.get("k", { timeoutMs: 150 }), { code: "noLeader" });
});

test("get: with the endpoint option, only that node is contacted", async (t) => {
  const { group, client } = await start(t);
  const third = group.node(2);
  await client.get("k", { consistency: "stale", endpoint: third.address });
  assert.deepEqual(
    group.nodes.map((node) => node.count("Get")),
    [0, 0, 1],
  );
  await third.stop();
  await assert.rejects(client.get("k", { endpoint: third.address }), { code: "unreachable" });
});

test("get: the returned value has its own buffer and does not retain the receive buffer", async (t) => {
  const { client } = await start(t, 1);
  const { found } = await client.get("k");
  assert.ok(found !== null);
  assert.equal(found.value.buffer.byteLength, 1, "it does not hold what was read with it");
});

test("client: when a connection goes silent, the pending write fails with an unknown outcome and the client reconnects", async (t) => {
  const group = await cluster(t, 2);
  const client = clientOf(t, group, 6000);
  await client.get("k");
  const [connection] = group.node(0).connections;
  assert.ok(connection !== undefined);
  connection.lose({ sending: true, receiving: true });
  group.leader = group.node(1);
  group.term += 1;

  const write = client.put("k", "v");

  await assert.rejects(write, { code: "connectionLost", outcome: "unknown" });
  await client.put("k", "v");
});

test("status: is retried on a new connection if the old connection turns out to be broken", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  const client = clientOf(t, group);
  await client.status(node.address);
  const [before] = node.connections;
  node.react = (request, connection) => {
    if (connection !== before) return group.answer(node, request);
    connection.close();
    return "silence";
  };
  assert.equal((await client.status(node.address)).nodeId, "n1");
  assert.equal(node.connections.length, 2);
});

test("status: the error distinguishes a refused connection, a timeout and a refused handshake", async (t) => {
  const group = await cluster(t, 1);
  const client = clientOf(t, group, 200);
  const { address } = group.node(0);
  assert.equal((await client.status(address)).nodeId, "n1");

  await group.node(0).stop();
  const { address: mute } = await rawServer(t, (socket) => socket.resume());
  const full = await startRecordingListener(t, { connectionsMax: 0 });
  const expected = [
    [address, "refused"],
    [mute, "timeout"],
    [full.address, "helloRefused"],
  ] as const;
  for (const [endpoint, kind] of expected) {
    await assert.rejects(client.status(endpoint), (error: unknown) => {
      assert.ok(error instanceof RequestError);
      assert.equal(error.code, "unreachable");
      const [attempt] = error.attempts;
      assert.ok(attempt?.error instanceof ConnectionError);
      assert.equal(attempt.error.kind, kind);
      return true;
    });
  }
});

test("QuorateClient: clientName is sent in the handshake, truncated to 64 characters", async (t) => {
  const names: string[] = [];
  const server = await startRecordingListener(t, {
    accept: (hello) => {
      names.push(hello.from);
      return helloFrom("n1");
    },
  });
  const client = new QuorateClient(
    { endpoints: [server.address], timeoutMs: 100, clientName: "x".repeat(100) },
    steppedPlatform(),
  );
  t.after(() => client.close());
  await assert.rejects(client.status(server.address), { code: "timeout" });
  assert.deepEqual(names, ["x".repeat(64)]);
});
