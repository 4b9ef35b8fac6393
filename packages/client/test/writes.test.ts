import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import {
  type ClientErrorCode,
  QuorateClient,
  type QuorateClientOptions,
  RequestError,
} from "@quorate/client/lib";
import type { ClientReply } from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";
import { rawServer } from "../../testkit/src/peers.ts";
import { steppedPlatform } from "../../testkit/src/manual-time.ts";
import { systemPlatform } from "../src/runtime/client-platform.ts";
import { cluster, refusal, type ScriptedCluster } from "./scripted-node.ts";

function clientOf(
  t: TestContext,
  { endpoints }: { endpoints: readonly string[] },
  options: Partial<QuorateClientOptions> = {},
  platform = steppedPlatform(),
): QuorateClient {
  const client = new QuorateClient(
    { endpoints, timeoutMs: 4000, sessions: false, ...options },
    platform,
  );
  t.after(() => client.close());
  return client;
}

async function start(t: TestContext, size?: number) {
  const group = await cluster(t, size);
  return { group, client: clientOf(t, group), leader: group.node(0) };
}

async function failureOf(promise: Promise<unknown>): Promise<RequestError> {
  const error: unknown = await promise.then(
    () => assert.fail("it was fulfilled"),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof RequestError, String(error));
  return error;
}

function assertFailed(error: RequestError, code: ClientErrorCode, outcome: string): void {
  assert.equal(`${error.code}, ${error.outcome}`, `${code}, ${outcome}`, error.message);
}

function putCounts(group: ScriptedCluster): number[] {
  return group.nodes.map((node) => node.count("Put"));
}

// Rules: S27, S31
test("put: finds the leader through a follower's endpoint, and sends later writes there directly", async (t) => {
  const group = await cluster(t);
  group.leader = group.node(2);
  const client = clientOf(t, { endpoints: [group.node(0).address] });

  const result = await client.put("k", "v");
  await client.put("k", "v");

  assert.deepEqual(result, { index: 1, term: 3, revision: 1, created: true });
  assert.deepEqual(putCounts(group), [0, 0, 2]);
  assert.deepEqual(client.endpoints, group.endpoints);
});

// Rules: S27
test("put: follows a former leader's redirect to the new leader", async (t) => {
  const { group, client } = await start(t);
  await client.put("k", "1");
  const asked = group.node(1).count("Status");
  group.leader = group.node(1);

  await client.put("k", "2");

  assert.deepEqual(putCounts(group), [2, 1, 0]);
  assert.equal(group.node(1).count("Status"), asked, "no search was needed");
});

test("put: the client writes to a restarted node only after that node reaches the last revision the client saw", async (t) => {
  const group = await cluster(t);
  const restarted = group.node(1);
  for (const node of group.nodes) node.hello = { epochs: [{ number: 1, id: 7, revision: 0 }] };
  const client = clientOf(t, group);
  await client.put("k", "1");
  await client.status(restarted.address);
  await restarted.stop();
  restarted.hello = { ...restarted.hello, bootId: "next", bootNumber: 100 };
  restarted.requests.length = 0;
  restarted.react = (request) => {
    if (request.type !== "Status") return group.answer(restarted, request);
    const revision = restarted.count("Status") < 2 ? 0 : 1;
    const status = { ...group.statusOf(restarted), revision };
    return { type: "StatusReply", requestId: request.requestId, status };
  };
  await restarted.start();
  await client.status(restarted.address);
  group.leader = restarted;

  await client.put("k", "2");

  assert.deepEqual(
    restarted.requests.map(({ type }) => type),
    ["Status", "Status", "Put"],
  );
});

test("put: breaks a redirect loop between two nodes by asking for their status", async (t) => {
  const group = await cluster(t, 2);
  const [first, second] = [group.node(0), group.node(1)];
  const client = clientOf(t, group);
  let isSettled = false;
  for (const [node, other] of [
    [first, second],
    [second, first],
  ] as const) {
    node.react = (request) => {
      if (request.type === "Status") isSettled ||= first.count("Put") + second.count("Put") >= 2;
      const hint = { leaderId: other.id, leaderAddress: other.address };
      return request.type === "Put" && !isSettled
        ? { ...refusal(request.requestId, "notLeader"), ...hint }
        : group.answer(node, request);
    };
  }
  await client.put("k", "v");
});

test("put without a session: if the leader dies, the outcome is unknown and the write is not resent", async (t) => {
  const { group, client } = await start(t);
  await client.put("k", "1");
  const leader = group.node(0);
  leader.react = (request) => (request.type === "Put" ? "drop" : group.answer(leader, request));
  group.leader = group.node(1);
  group.term += 1;

  const error = await failureOf(client.put("k", "2"));

  assertFailed(error, "connectionLost", "unknown");
  assert.equal(error.attempts.at(-1)?.endpoint, leader.address);
  assert.equal(error.attempts.at(-1)?.nodeId, "n1");
  assert.deepEqual(putCounts(group), [2, 0, 0]);
  await client.put("k", "3");
  assert.deepEqual(putCounts(group), [2, 1, 0]);
});

// Rules: S27
test("put: skips a node that refuses connections", async (t) => {
  const group = await cluster(t);
  group.leader = group.node(2);
  await group.node(0).stop();
  const client = clientOf(t, group);
  await client.put("k", "v");
  assert.deepEqual(putCounts(group), [0, 0, 1]);
});

test("put: is not delayed by a node that hangs before the handshake", async (t) => {
  const group = await cluster(t);
  const { address: mute } = await rawServer(t, (socket) => socket.resume());
  const platform = steppedPlatform();
  const client = clientOf(t, { endpoints: [mute, ...group.endpoints] }, {}, platform);
  await client.put("k", "v");
  assert.ok(platform.stack.nowMs() < 500);
});

test("put: waits through an election, and is applied once", async (t) => {
  const { group, client } = await start(t);
  await client.put("k", "1");
  const former = group.node(0);
  group.leader = null;
  await former.stop();

  const pending = client.put("k", "2");
  await group.node(2).next("Status");
  await group.node(2).next("Status");
  group.leader = group.node(2);
  group.term += 1;
  await pending;

  assert.deepEqual(putCounts(group), [1, 0, 1]);
});

test("put: retries after 10 ms if the node is down, and after 3 ms if there is no leader", async (t) => {
  const group = await cluster(t, 2);
  group.leader = null;
  await group.node(0).stop();
  const firstPauseMs = (endpoint: string): Promise<number> =>
    new Promise((resolve) => {
      const after: typeof systemPlatform.stack.after = (delayMs, then) => {
        if (delayMs < 100) resolve(delayMs);
        return systemPlatform.stack.after(delayMs, then);
      };
      const stack = { ...systemPlatform.stack, after, nowMs: () => 0 };
      const platform = { ...systemPlatform, stack, random: () => 0 };
      const client = new QuorateClient({ endpoints: [endpoint], sessions: false }, platform);
      t.after(() => client.close());
      client.put("k", "v").catch(() => undefined);
    });

  assert.equal(await firstPauseMs(group.node(0).address), 10);
  group.members = [group.node(1)];
  assert.equal(await firstPauseMs(group.node(1).address), 3);
});

test("put: waits for a leader with one long-poll status request instead of repeated polls", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  group.leader = null;
  const held = Promise.withResolvers<() => void>();
  node.react = (request, connection) => {
    if (request.type !== "Status" || request.leadWaitMs === undefined) {
      return group.answer(node, request);
    }
    held.resolve(() => connection.send(group.answer(node, request) as ClientReply));
    return "silence";
  };
  const client = new QuorateClient(
    { endpoints: group.endpoints, sessions: false },
    steppedPlatform(),
  );
  t.after(() => client.close());

  const put = client.put("k", "v");
  const answer = await held.promise;
  group.leader = node;
  answer();
  await put;

  assert.deepEqual(
    node.requests.map((request) => (request.type === "Status" ? request.leadWaitMs : request.type)),
    [undefined, 50, "Put"],
  );
});

test("put: while 200 writes wait for a leader, the client sends only a few status requests to find that leader", async (t) => {
  const group = await cluster(t);
  group.leader = null;
  const client = clientOf(t, group);

  const pending = Array.from({ length: 200 }, () => client.put("k", "v"));
  await group.node(0).next("Status");
  await group.node(0).next("Status");
  group.leader = group.node(0);
  await Promise.all(pending);

  assert.ok(group.node(0).count("Status") < 10);
  assert.deepEqual(putCounts(group), [200, 0, 0]);
});

// Rules: S33
test("put: without a leader, fails with a 'noLeader' error that says the write was not applied and names the unreachable nodes", async (t) => {
  const group = await cluster(t);
  group.leader = null;
  const client = clientOf(t, { endpoints: [group.node(0).address] }, { timeoutMs: 250 });
  await client.status(group.node(0).address);
  await group.node(1).stop();
  await group.node(2).stop();

  const error = await failureOf(client.put("k", "v"));

  assertFailed(error, "noLeader", "notApplied");
  const found = error.attempts.map(({ nodeId, error: { code } }) => `${nodeId} ${code}`);
  assert.deepEqual(found.toSorted(), ["n1 noLeader", "n2 refused", "n3 refused"]);
  assert.match(error.message, /n2 \(127\.0\.0\.1:\d+\): connection refused/u);
});

test("put: if no endpoint accepts a connection, fails with an 'unreachable' error that says the write was not applied", async (t) => {
  const group = await cluster(t, 2);
  for (const node of group.nodes) await node.stop();
  const client = clientOf(t, group, { timeoutMs: 150 });
  const error = await failureOf(client.put("k", "v"));
  assertFailed(error, "unreachable", "notApplied");
  assert.deepEqual(
    error.attempts.map(({ endpoint }) => endpoint).toSorted(),
    group.endpoints.toSorted(),
  );
  for (const attempt of error.attempts) assert.ok(attempt.error instanceof ConnectionError);
});

test("put: times out with an unknown outcome if the leader never replies", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) => (request.type === "Put" ? "silence" : group.answer(leader, request));

  const error = await failureOf(client.put("k", "v", { timeoutMs: 150 }));

  assertFailed(error, "timeout", "unknown");
  assert.deepEqual(putCounts(group), [1, 0, 0]);
});

test("put without a session: is retried after a transient error only if the write was definitely not applied", async (t) => {
  const { group, client, leader } = await start(t);
  for (const code of ["proposalDropped", "overloaded", "transferring", "stopping"] as const) {
    let refusals = 2;
    leader.react = (request) => {
      if (request.type !== "Put" || refusals === 0) return group.answer(leader, request);
      refusals -= 1;
      return refusal(request.requestId, code);
    };
    await client.put("k", code);
  }
  assert.deepEqual(putCounts(group), [12, 0, 0]);

  leader.react = (request) =>
    request.type === "Put"
      ? refusal(request.requestId, "leadershipLost", "unknown")
      : group.answer(leader, request);
  assertFailed(await failureOf(client.put("k", "v")), "leadershipLost", "unknown");
  assert.deepEqual(putCounts(group), [13, 0, 0]);
});

test("put: a permanent error such as tooLarge is returned without a retry", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) =>
    request.type === "Put" ? refusal(request.requestId, "tooLarge") : group.answer(leader, request);
  assertFailed(await failureOf(client.put("k", "v")), "tooLarge", "notApplied");
  assert.deepEqual(putCounts(group), [1, 0, 0]);
});

test("put: a reply of the wrong type causes a 'connectionLost' error with an unknown outcome", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = ({ type, requestId }) =>
    type === "Put"
      ? { type: "MoveLeaderReply", requestId, leaderId: "n1", term: 1 }
      : { type: "StatusReply", requestId, status: group.statusOf(leader) };
  assertFailed(await failureOf(client.put("k", "v")), "connectionLost", "unknown");
});

test("put: is not sent to a node that claims leadership in an earlier term", async (t) => {
  const group = await cluster(t);
  const [stale, current] = [group.node(0), group.node(1)];
  group.leader = current;
  group.term = 8;
  const staleStatus = { ...group.statusOf(stale), role: "leader", currentTerm: 7 } as const;
  stale.react = (request) =>
    request.type === "Status"
      ? { type: "StatusReply", requestId: request.requestId, status: staleStatus }
      : "silence";
  const client = clientOf(t, group);
  await client.status(group.node(2).address);
  await client.status(stale.address);

  await client.put("k", "v");

  assert.deepEqual(putCounts(group), [0, 1, 0]);
});

test("put: keys and values outside the size limits are rejected without connecting", async (t) => {
  const { group, client } = await start(t, 1);
  assertFailed(await failureOf(client.put("", "v")), "invalid", "notApplied");
  const longKey = new Uint8Array(4097).fill(1);
  assertFailed(await failureOf(client.put(longKey, "v")), "tooLarge", "notApplied");
  const longValue = new Uint8Array(1536 * 1024 + 1);
  assertFailed(await failureOf(client.put("k", longValue)), "tooLarge", "notApplied");
  assertFailed(await failureOf(client.moveLeader("no such/name")), "invalid", "notApplied");
  assert.equal(group.node(0).connections.length, 0);
});

test("put: an aborted write has an unknown outcome if it was already sent, and is otherwise reported as not applied", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) => (request.type === "Put" ? "silence" : group.answer(leader, request));
  const sent = new AbortController();
  const arrived = leader.next("Put");
  const pending = client.put("k", "v", { signal: sent.signal });
  await arrived;
  sent.abort();
  assertFailed(await failureOf(pending), "canceled", "unknown");

  const aborted = client.put("k", "v", { signal: AbortSignal.abort() });
  assertFailed(await failureOf(aborted), "canceled", "notApplied");
  assert.deepEqual(putCounts(group), [1, 0, 0]);
});

test("client.close: rejects new calls, and fails in-flight writes with the outcome 'unknown' and reads with 'notApplied'", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) =>
    request.type === "Status" ? group.answer(leader, request) : "silence";
  const arrived = leader.next("Put");
  const write = client.put("k", "v");
  const read = client.get("k");
  await arrived;
  const failures = Promise.all([failureOf(write), failureOf(read)]);

  await client.close();

  const [writeFailure, readFailure] = await failures;
  assertFailed(writeFailure, "closed", "unknown");
  assertFailed(readFailure, "closed", "notApplied");
  assertFailed(await failureOf(client.put("k", "v")), "closed", "notApplied");
});

test("client.close: a write that is still waiting for a leader fails, and is reported as not applied", async (t) => {
  const group = await cluster(t);
  group.leader = null;
  const client = clientOf(t, group);
  const waiting = failureOf(client.put("k", "v"));
  await group.node(0).next("Status");
  await client.close();
  assertFailed(await waiting, "closed", "notApplied");
});

test("put: fails with a 'tooManyOutstanding' error when 4,096 calls are already pending", async (t) => {
  const group = await cluster(t, 1);
  group.node(0).react = (request) =>
    request.type === "Status" ? group.answer(group.node(0), request) : "silence";
  const client = clientOf(t, group);
  const outcomes = Promise.allSettled(Array.from({ length: 4096 }, () => client.put("k", "v")));
  assertFailed(await failureOf(client.put("k", "v")), "tooManyOutstanding", "notApplied");
  await client.close();
  const settled = await outcomes;
  assert.ok(settled.every(({ status }) => status === "rejected"));
});

test("moveLeader: is sent to the leader, and returns the new leader and term", async (t) => {
  const { group, client } = await start(t);
  assert.deepEqual(await client.moveLeader("n2"), { leaderId: "n2", term: 4 });
  assert.equal(group.node(0).count("MoveLeader"), 1);
});

test("put: a write that times out in the client's send queue is reported as not applied", async (t) => {
  const group = await cluster(t, 1);
  const client = clientOf(t, group, { timeoutMs: 1500 });
  await client.put("k", "v");
  const [connection] = group.node(0).connections;
  assert.ok(connection !== undefined);
  connection.pauseReading();
  const failures = await Promise.all(
    Array.from({ length: 60 }, () => failureOf(client.put("k", new Uint8Array(1_000_000)))),
  );
  const outcomes = failures.map(({ outcome }) => outcome);
  assert.equal(outcomes[0], "unknown", "the node may have it");
  assert.equal(outcomes.at(-1), "notApplied", "it never left");
  assert.match(failures.at(-1)?.message ?? "", /it did not read the request in time/u);
  assert.ok(failures.every(({ code }) => code === "timeout"));
  connection.resumeReading();
  await client.put("k", new Uint8Array(1_000_000));
  const received = group.node(0).count("Put") - 2;
  assert.equal(received, outcomes.filter((outcome) => outcome === "unknown").length);
});
