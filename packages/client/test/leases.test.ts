import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import type { ClientRequest } from "@quorate/wire";
import { type ClientPlatform, type Lease, QuorateClient, RequestError } from "@quorate/client/lib";
import { steppedStack } from "../../testkit/src/manual-time.ts";
import { cluster, type Reaction, refusal, type ScriptedCluster } from "./scripted-node.ts";

const TTL_MS = 60_000;

interface LeaseFixture {
  readonly group: ScriptedCluster;
  readonly client: QuorateClient;
  /** Time passes for the client, as if its process had been stopped. */
  readonly stop: (forMs: number) => void;
}

/** Nodes that grant leases for `ttlMs`, and answer keep-alives with `keep`. */
async function setUp(
  t: TestContext,
  ttlMs: number,
  keep: (requestId: number, leaseId: string) => Reaction = () => "silence",
): Promise<LeaseFixture> {
  const group = await cluster(t);
  const react = (request: ClientRequest): Reaction | null => {
    const { requestId, type } = request;
    if (type === "LeaseKeepAlive") return keep(requestId, request.leaseId);
    if (type !== "LeaseGrant" && type !== "LeaseRevoke") return null;
    const { leaseId } = request;
    return { type: "LeaseReply", requestId, revision: 7, leaseId, ttlMs };
  };
  for (const node of group.nodes) {
    node.react = (request) => react(request) ?? group.answer(node, request);
  }
  let stoppedMs = 0;
  const stack = steppedStack();
  const platform: ClientPlatform = {
    stack: { ...stack, nowMs: () => stack.nowMs() + stoppedMs },
    random: () => 0.5,
    newBootId: () => "b1",
  };
  const client = new QuorateClient({ endpoints: group.endpoints, timeoutMs: 20_000 }, platform);
  t.after(() => client.close());
  return { group, client, stop: (forMs) => (stoppedMs += forMs) };
}

async function awaitLoss({ signal }: Lease): Promise<string> {
  if (!signal.aborted) await once(signal, "abort");
  const reason: unknown = signal.reason;
  assert.ok(reason instanceof RequestError);
  return reason.code;
}

test("lease: the client never has more than one keep-alive in flight", async (t) => {
  let unanswered = 0;
  let answered = 0;
  const { client } = await setUp(t, 1500, (requestId, leaseId) => {
    unanswered += 1;
    assert.equal(unanswered, 1);
    setImmediate(() => (unanswered -= 1));
    answered += 1;
    const ttlMs = answered > 4 ? 0 : TTL_MS;
    return { type: "LeaseReply", requestId, revision: 7, leaseId, ttlMs };
  });
  const lease = await client.grantLease(1500);
  assert.match(lease.id, /^[1-7][0-9a-f]{15}$/u);
  assert.equal(await awaitLoss(lease), "leaseNotFound");
  assert.equal(answered, 5);
});

test("lease: counts as lost after its TTL if keep-alives get no reply", async (t) => {
  const { client, group } = await setUp(t, 200);
  const lease = await client.grantLease(200);
  assert.equal(await awaitLoss(lease), "leaseNotFound");
  assert.ok(group.node(0).count("LeaseKeepAlive") > 0);
});

test("lease: when the client's process was paused for a whole TTL, lease.signal is aborted as soon as the process resumes", async (t) => {
  const { client, stop } = await setUp(t, TTL_MS);
  const lease = await client.grantLease(TTL_MS);
  stop(TTL_MS / 2);
  assert.equal(lease.signal.aborted, false);
  stop(TTL_MS / 2);
  assert.equal(lease.signal.aborted, true);
});

test("lease: the TTL counts from the first grant attempt, not from a retry", async (t) => {
  const { client, group, stop } = await setUp(t, TTL_MS);
  const [leader] = group.nodes;
  assert.ok(leader !== undefined);
  const answer = leader.react;
  leader.react = (request, connection) => {
    if (request.type !== "LeaseGrant" || leader.count("LeaseGrant") > 1) {
      return answer(request, connection);
    }
    stop(TTL_MS);
    return refusal(request.requestId, "leadershipLost", "unknown");
  };
  const lease = await client.grantLease(TTL_MS);
  assert.equal(lease.signal.aborted, true);
});

test("lease: a revoke that failed can be repeated", async (t) => {
  const { client, group } = await setUp(t, TTL_MS);
  const lease = await client.grantLease(TTL_MS);
  await assert.rejects(lease.revoke({ signal: AbortSignal.abort() }));
  await Promise.all([lease.revoke(), lease.revoke()]);
  assert.equal(group.node(0).count("LeaseRevoke"), 1);
});

test("lease: once a lease is revoked, the AbortSignal fires, and disposing of the lease sends no second request", async (t) => {
  const { client, group } = await setUp(t, TTL_MS);
  const lease = await client.grantLease(TTL_MS);
  const revoked = lease.revoke();
  assert.equal(await awaitLoss(lease), "leaseNotFound");
  await revoked;
  await lease[Symbol.asyncDispose]();
  assert.equal(group.node(0).count("LeaseRevoke"), 1);

  const { react } = group.node(0);
  group.node(0).react = (request, connection) =>
    request.type === "LeaseRevoke"
      ? refusal(request.requestId, "leaseNotFound")
      : react(request, connection);
  await client.revokeLease(lease);
  await assert.rejects(client.revokeLease("0x1"), { code: "invalid" });
});

test("lease: is reported as lost when the client closes, or when the TTL runs out with keep-alives disabled", async (t) => {
  const { client, group } = await setUp(t, 150);
  const lease = await client.grantLease(150, { keepAlive: false });
  assert.equal(await awaitLoss(lease), "leaseNotFound");
  assert.equal(group.node(0).count("LeaseKeepAlive"), 0);
  const other = await client.grantLease(TTL_MS);
  await client.close();
  assert.equal(await awaitLoss(other), "closed");
  for (const ttlMs of [0, -1, Number.NaN, Infinity, "10"]) {
    await assert.rejects(client.grantLease(ttlMs as number), { code: "invalid" });
  }
});
