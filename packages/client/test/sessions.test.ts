import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { ClientReply, ClientRequest, SessionOperation, SessionReply } from "@quorate/wire";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import { steppedPlatform, steppedStack } from "../../testkit/src/manual-time.ts";
import { systemPlatform } from "../src/runtime/client-platform.ts";
import { cluster, refusal, type ScriptedCluster, type ScriptedNode } from "./scripted-node.ts";

/**
 * The timeout is so long that no request is resent for lack of a reply, however slow the machine
 * is.
 */
function clientOf(t: TestContext, { endpoints }: ScriptedCluster): QuorateClient {
  const client = new QuorateClient({ endpoints, timeoutMs: 60_000 }, steppedPlatform());
  t.after(() => client.close());
  return client;
}

async function start(t: TestContext, size?: number) {
  const group = await cluster(t, size);
  return { group, client: clientOf(t, group), leader: group.node(0) };
}

/** The session fields of every put, node by node, in order of arrival. */
function putsOf(group: ScriptedCluster): (SessionOperation | null)[] {
  return group.nodes
    .flatMap((node): readonly ClientRequest[] => node.requests)
    .flatMap((request) => (request.type === "Put" ? [request.session] : []));
}

/** Answers the first put at `node` with `react`, and everything else as usual. */
function onFirstPut(
  group: ScriptedCluster,
  node: ScriptedNode,
  react: (requestId: number) => ReturnType<ScriptedNode["react"]>,
): void {
  let met = false;
  node.react = (request) => {
    if (request.type !== "Put" || met) return group.answer(node, request);
    met = true;
    return react(request.requestId);
  };
}

test("session: the first write opens a session, and writes get consecutive serial numbers (Diss. §6.3)", async (t) => {
  const { group, client } = await start(t);
  await client.put("k", "1");
  await client.put("k", "2");
  await Promise.all([client.put("k", "3"), client.put("k", "4")]);
  assert.deepEqual(putsOf(group), [
    { sessionId: 1, serial: 1, ackedBelow: 1 },
    { sessionId: 1, serial: 2, ackedBelow: 2 },
    { sessionId: 1, serial: 3, ackedBelow: 3 },
    { sessionId: 1, serial: 4, ackedBelow: 3 },
  ]);
});

for (const [code, reason] of [
  ["storageFull", "storeQuota"],
  ["overloaded", "tooManyLeases"],
] as const) {
  test(`a refusal for ${reason} reaches the caller at once, but ${code} without it is retried`, async (t) => {
    const { group, client, leader } = await start(t);
    onFirstPut(group, leader, (requestId) => ({ ...refusal(requestId, code), reason }));
    await assert.rejects(client.put("k", "v"), { code, reason, outcome: "notApplied" });
    onFirstPut(group, leader, (requestId) => refusal(requestId, code));
    await client.put("k", "v");
    assert.equal(putsOf(group).length, 3);
  });
}

test("a write in doubt is retried at a full store, to learn its outcome", async (t) => {
  const { group, client, leader } = await start(t);
  onFirstPut(group, leader, (requestId) => {
    onFirstPut(group, leader, (id) => ({ ...refusal(id, "storageFull"), reason: "storeQuota" }));
    return refusal(requestId, "overloaded", "unknown");
  });
  assert.equal((await client.put("k", "v")).revision, 1);
  assert.equal(putsOf(group).length, 3);
});

// Rules: S8c
test("session: if the leader dies, a pending write is resent to the new leader with the same serial number", async (t) => {
  const { group, client } = await start(t);
  onFirstPut(group, group.node(0), () => {
    group.leader = group.node(1);
    return "drop";
  });
  const result = await client.put("k", "v");
  assert.equal(result.revision, 1);
  const operation = { sessionId: 1, serial: 1, ackedBelow: 1 };
  assert.deepEqual(putsOf(group), [operation, operation]);
});

test(
  "session: if the leader freezes, a pending write is resent as soon as there is a new leader",
  { timeout: 30_000 },
  async (t) => {
    const group = await cluster(t);
    const client = clientOf(t, group);
    const frozen = group.node(0);
    await client.put("k", "1");
    frozen.react = (request) => {
      if (request.type === "Put") {
        group.leader = group.node(1);
        group.term += 1;
      }
      return "silence";
    };
    // Its own timeout would make it wait a minute before it tries another node.
    await client.put("k", "2", { timeoutMs: Infinity });
    assert.deepEqual([frozen.count("Put"), group.node(1).count("Put")], [2, 1]);
  },
);

test("session: a write is not resent while a slow leader still reports that it leads", async (t) => {
  const { group, client } = await start(t);
  const slow = group.node(0);
  let held: (() => void) | null = null;
  slow.react = (request, connection) => {
    const answer = group.answer(slow, request);
    if (request.type === "Put") {
      held = () => typeof answer === "object" && connection.send(answer);
      return "silence";
    }
    if (request.type === "Status" && held !== null) steppedStack().after(50, held);
    return answer;
  };
  await client.put("k", "v");
  assert.deepEqual([slow.count("Put"), group.node(1).count("Put")], [1, 0]);
});

test("session: while a write is pending, the client keeps rechecking who leads, and resends the write to a new leader", async (t) => {
  const group = await cluster(t);
  const client = new QuorateClient(
    { endpoints: group.endpoints, timeoutMs: Infinity },
    steppedPlatform(),
  );
  t.after(() => client.close());
  const cutOff = group.node(0);
  cutOff.react = (request) => {
    if (request.type === "Put") return "silence";
    if (request.type === "Status" && cutOff.count("Put") > 0) {
      steppedStack().after(30, () => Object.assign(group, { leader: group.node(1), term: 4 }));
    }
    return group.answer(cutOff, request);
  };
  // Without another status check it would wait for a minute.
  await client.put("k", "v", { signal: AbortSignal.timeout(20_000) });
  assert.equal(group.node(1).count("Put"), 1);
});

test("session: a write is retried after an error with an unknown outcome", async (t) => {
  const { group, client } = await start(t);
  onFirstPut(group, group.node(0), (requestId) => refusal(requestId, "leadershipLost", "unknown"));
  await client.put("k", "v");
  assert.equal(putsOf(group).length, 2);
});

test("session: if a write's first attempt finds the session expired, the write is retried in a new session", async (t) => {
  const { group, client } = await start(t);
  onFirstPut(group, group.node(0), (requestId) => refusal(requestId, "sessionExpired"));
  await client.put("k", "v");
  assert.deepEqual(putsOf(group), [
    { sessionId: 1, serial: 1, ackedBelow: 1 },
    { sessionId: 2, serial: 1, ackedBelow: 1 },
  ]);
});

test("session: when the session expires after a write may have been applied, the write fails with an unknown outcome", async (t) => {
  const { group, client } = await start(t);
  group.node(0).react = (request) => {
    if (request.type !== "Put") return group.answer(group.node(0), request);
    const isFirst = group.node(0).count("Put") === 1;
    return isFirst
      ? refusal(request.requestId, "leadershipLost", "unknown")
      : refusal(request.requestId, "sessionExpired");
  };
  await assert.rejects(
    client.put("k", "v"),
    (error) =>
      error instanceof RequestError &&
      error.code === "sessionExpired" &&
      error.outcome === "unknown",
  );
  assert.equal(putsOf(group).length, 2);
});

/** The leader keeps its answers to puts until the returned function is called. */
function holdPuts(group: ScriptedCluster, other = group.answer.bind(group)): () => void {
  const leader = group.node(0);
  const held: (() => void)[] = [];
  leader.react = (request, connection) => {
    if (request.type !== "Put") return other(leader, request);
    held.push(() => connection.send(group.answer(leader, request) as never));
    return "silence";
  };
  return () => {
    leader.react = (request) =>
      request.type === "Put" ? group.answer(leader, request) : other(leader, request);
    for (const answer of held) answer();
  };
}

function putMany(client: QuorateClient, count: number): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, at) => client.put(`k${at}`, "v")));
}

async function untilCount(node: ScriptedNode, type: ClientRequest["type"], count: number) {
  while (node.count(type) < count) await node.next(type);
}

const sessionsOf = (node: ScriptedNode, type: "KeepSession" | "CloseSession"): number[] =>
  node.requests.flatMap((request) => (request.type === type ? [request.sessionId] : []));

test("session: at most 6 sessions with 64 writes each are in flight, and writes are sent in call order", async (t) => {
  const { group, client, leader } = await start(t);
  const answerPuts = holdPuts(group);
  const puts = putMany(client, 600);
  await untilCount(leader, "Put", 384);
  await client.status(leader.address);
  assert.deepEqual(
    putsOf(group).map((operation) => [operation?.sessionId, operation?.serial]),
    Array.from({ length: 384 }, (_, at) => [1 + Math.floor(at / 64), 1 + (at % 64)]),
  );
  answerPuts();
  await puts;
  assert.deepEqual(
    leader.requests.flatMap((request) =>
      request.type === "Put" ? [Buffer.from(request.key).toString()] : [],
    ),
    Array.from({ length: 600 }, (_, at) => `k${at}`),
  );
  assert.equal(group.sessionId, 6);
  await client.close();
  await untilCount(leader, "CloseSession", 6);
});

test("session: writes go on although a held write has stopped the window of many sessions", async (t) => {
  const { group, client, leader } = await start(t, 1);
  leader.react = (request) =>
    request.type === "Put" && Buffer.from(request.key).toString() === "held"
      ? "silence"
      : group.answer(leader, request);
  for (let held = 0; held < 10; held++) {
    client.put("held", "v").catch(() => undefined);
    await putMany(client, 63);
  }
  assert.equal(group.sessionId, 10);
});

test("session: if the client cannot open a second session for a burst of writes, it sends them all in the first session", async (t) => {
  const { group, client } = await start(t);
  const answerPuts = holdPuts(group, (node, request) =>
    request.type === "OpenSession" && group.sessionId > 0
      ? refusal(request.requestId, "invalid")
      : group.answer(node, request),
  );
  const puts = putMany(client, 70);
  await untilCount(group.node(0), "OpenSession", 2);
  answerPuts();
  await puts;
  assert.deepEqual(
    putsOf(group).map((operation) => operation?.serial),
    Array.from({ length: 70 }, (_, at) => 1 + at),
  );
});

test("session: cancelling a write that is waiting for a second session also cancels the attempt to open that session", async (t) => {
  const { group, client, leader } = await start(t, 1);
  await client.put("k", "v");
  holdPuts(group, (node, request) =>
    request.type === "OpenSession" ? "silence" : group.answer(node, request),
  );
  putMany(client, 64).catch(() => undefined);
  for (const openings of [2, 3]) {
    const caller = new AbortController();
    const put = client.put("late", "v", { signal: caller.signal });
    await client.status(leader.address);
    assert.equal(leader.count("OpenSession"), openings);
    caller.abort();
    await assert.rejects(put, { code: "canceled", outcome: "notApplied" });
    await client.status(leader.address);
  }
});

test("session: the client opens a second session for a burst of writes, and closes that session when the writes finish", async (t) => {
  const { group, client, leader } = await start(t);
  const answerPuts = holdPuts(group, (node, request) => {
    const reply = group.answer(node, request);
    return request.type === "OpenSession" ? { ...(reply as SessionReply), ttlMs: 30 } : reply;
  });
  const puts = putMany(client, 65);
  while (sessionsOf(leader, "KeepSession").filter((id) => id === 2).length < 3) {
    await leader.next("KeepSession");
  }
  assert.equal(leader.count("CloseSession"), 0);
  answerPuts();
  await puts;
  await untilCount(leader, "CloseSession", 1);
  const keptBefore = leader.count("KeepSession");
  await untilCount(leader, "KeepSession", keptBefore + 3);
  assert.deepEqual(sessionsOf(leader, "KeepSession").slice(-2), [1, 1]);
  assert.deepEqual(sessionsOf(leader, "CloseSession"), [2]);
});

test("session: no keep-alive is scheduled for a session that opens just as the client closes", async (t) => {
  const group = await cluster(t, 1);
  const delaysMs: number[] = [];
  const after: typeof systemPlatform.stack.after = (delayMs, then) => {
    delaysMs.push(delayMs);
    return systemPlatform.stack.after(delayMs, then);
  };
  const platform = { ...systemPlatform, stack: { ...systemPlatform.stack, after } };
  const client = new QuorateClient({ endpoints: group.endpoints, timeoutMs: 60_000 }, platform);
  const leader = group.node(0);
  let opened: ClientReply | null = null;
  leader.react = (request, connection) => {
    const reply = group.answer(leader, request) as ClientReply;
    if (request.type === "OpenSession") opened = { ...(reply as SessionReply), ttlMs: 3 * 7777 };
    else connection.send(reply);
    // In one write with the answer to the get, and behind it.
    return request.type === "Get" && opened !== null ? opened : "silence";
  };
  const put = client.put("k", "v");
  await leader.next("OpenSession");
  await Promise.all([
    client.get("k").then(() => client.close()),
    assert.rejects(put, { code: "closed" }),
  ]);
  assert.equal(delaysMs.includes(7777), false);
});

test("session: when a session expires, its queued writes are sent in other sessions", async (t) => {
  const { group, client, leader } = await start(t);
  leader.react = (request) =>
    request.type === "Put" && request.session?.sessionId === 1
      ? refusal(request.requestId, "sessionExpired")
      : group.answer(leader, request);
  await putMany(client, 70);
  const served = putsOf(group)
    .filter((operation) => operation?.sessionId !== 1)
    .map((operation) => `${operation?.sessionId}/${operation?.serial}`);
  assert.deepEqual([served.length, new Set(served).size], [70, 70]);
});

test("session: cancelling one write while the session opens does not fail the other waiting writes", async (t) => {
  const { group, client, leader } = await start(t, 1);
  const late = Promise.withResolvers<void>();
  leader.react = (request, connection) => {
    if (request.type !== "OpenSession") return group.answer(leader, request);
    void late.promise.then(() => connection.send(group.answer(leader, request) as never));
    return "silence";
  };
  const caller = new AbortController();
  const asked = leader.next("OpenSession");
  const canceled = client.put("k", "1", { signal: caller.signal });
  const patient = client.put("k", "2");
  await asked;
  caller.abort();

  await assert.rejects(canceled, { code: "canceled", outcome: "notApplied" });
  const hasty = client.put("k", "3", { timeoutMs: 10 });
  await assert.rejects(hasty, { code: "timeout", outcome: "notApplied" });
  await assert.rejects(client.put("k", "4", { signal: caller.signal }), { code: "canceled" });
  late.resolve();
  await patient;
  assert.equal(putsOf(group).length, 1);
  assert.equal(leader.count("OpenSession"), 1);
});

test("session: if a write is cancelled while it waits for a session to open, the next write still succeeds", async (t) => {
  const { group, client, leader } = await start(t, 1);
  leader.react = (request) =>
    request.type === "OpenSession" ? "silence" : group.answer(leader, request);
  const caller = new AbortController();
  const asked = leader.next("OpenSession");
  const givenUp = client.put("k", "1", { signal: caller.signal });
  await asked;
  caller.abort();
  await assert.rejects(givenUp, { outcome: "notApplied" });
  leader.react = (request) => group.answer(leader, request);
  await client.put("k", "2");
  assert.equal(group.sessionId, 1);
});

test("session: closing the client closes its session", async (t) => {
  const { group, client } = await start(t);
  await client.put("k", "v");
  const closing = group.node(0).next("CloseSession");
  await client.close();
  await closing;
});

// Rules: 52
test("reads: a stale read on any node carries the client's last seen revision as minRevision", async (t) => {
  const { group, client } = await start(t);
  group.revision = 41;
  await client.put("k", "v");
  await client.get("k", { consistency: "stale", endpoint: group.node(2).address });
  const last = group.node(2).requests.at(-1);
  assert.ok(last?.type === "Get");
  assert.equal(last.minRevision, 42);
});

test("reads: the client tries another node if a node returns a 'behind' or 'tooStale' error", async (t) => {
  const { group, client } = await start(t);
  for (const node of group.nodes.slice(1)) {
    node.react = (request) =>
      request.type === "Get"
        ? refusal(request.requestId, node === group.node(1) ? "behind" : "tooStale")
        : group.answer(node, request);
  }
  for (let round = 0; round < 4; round += 1) await client.get("k", { maxStalenessMs: 100 });
  assert.equal(group.node(0).count("Get"), 4);
});
