import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { ClientReply, WireMessage } from "@quorate/wire";
import { CLIENT_REQUESTS, HISTORY_CAPABILITY } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { dial, parseAddress, systemStack } from "@quorate/wire/net";
import { eventually } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import type { QuorateServer } from "../../src/server/server.ts";
import type { Request } from "../limits/limits-node.ts";
import { SAMPLES } from "../limits/request-samples.ts";
import { untilFirstEpoch, leaderOf, localConfigs, startOne } from "./local-servers.ts";
import { bytes, clientHello, numbered, RawClient } from "./raw-client.ts";

const TIMEOUT_MS = 20_000;

async function startCluster(t: TestContext) {
  const configs = await localConfigs(t, 3);
  const servers = await Promise.all(
    configs.map((one) => startOne(t, { ...one, allowFaults: true })),
  );
  await untilFirstEpoch(servers);
  const leader = await leaderOf(servers);
  const [follower, other] = servers.filter((server) => server !== leader);
  assert.ok(follower !== undefined && other !== undefined);
  await eventually("a connection to the leader", () =>
    follower.status().peers.every(({ connected }) => connected) ? true : undefined,
  );
  return { servers, leader, follower, other };
}

async function rawClient(
  t: TestContext,
  server: QuorateServer,
  forwards = true,
): Promise<RawClient> {
  const client = await RawClient.connect(server.listenAddress);
  t.after(() => client.close());
  if (forwards) client.send({ type: "EnableForwarding" });
  return client;
}

/** Makes `server` lose everything that it exchanges with `peer`, on its peer connections. */
async function cut(
  t: TestContext,
  server: QuorateServer,
  peers: readonly QuorateServer[],
): Promise<void> {
  const rules = peers.flatMap((peer) =>
    (["to", "from"] as const).map((direction) => ({
      peer: peer.status().nodeId,
      direction,
      dropRate: 1,
      delayMs: 0,
    })),
  );
  const reply = await (await rawClient(t, server)).ask({ type: "SetFaults", rules, ttlMs: 60_000 });
  assert.equal(reply.type, "SetFaultsReply");
}

/** A client whose one endpoint leads to `pick()`, and that reaches other addresses only while `isOpen()`. */
async function balancedClient(
  t: TestContext,
  pick: () => QuorateServer,
  isOpen = (): boolean => false,
) {
  const [closedPort] = await freePorts(1);
  const stack = {
    ...systemStack,
    connect: (address: { host: string; port: number }) => {
      const isBalancer = address.port === 1;
      const blocked = isOpen() ? address : { host: "127.0.0.1", port: closedPort };
      return systemStack.connect(
        (isBalancer ? parseAddress(pick().listenAddress) : null) ?? blocked,
        undefined,
      );
    },
  };
  const platform = { stack, random: Math.random, newBootId: () => "balanced" };
  const client = new QuorateClient({ endpoints: ["127.0.0.1:1"], timeoutMs: TIMEOUT_MS }, platform);
  t.after(() => client.close());
  return client;
}

const put = (value: string) => ({ type: "Put", key: bytes("k"), value: bytes(value) }) as const;
const failureOf = (reply: ClientReply) =>
  reply.type === "ErrorReply" ? [reply.code, reply.outcome] : reply.type;

test("forwarding: a follower redirects writes until the client enables forwarding, then forwards them in order", async (t) => {
  const { leader, follower } = await startCluster(t);
  const client = await rawClient(t, follower, false);
  assert.deepEqual(failureOf(await client.ask(put("refused"))), ["notLeader", "notApplied"]);

  client.send({ type: "EnableForwarding" });
  const ids = Array.from({ length: 600 }, (_, at) => client.send(put(`${at}`)));
  await client.until(() => (client.replies.length > ids.length ? true : undefined));

  const revisions = new Map(
    client.replies.map((reply) => [reply.requestId, "revision" in reply && reply.revision]),
  );
  assert.deepEqual(
    ids.map((id) => revisions.get(id)),
    ids.map((_, at) => at + 1),
  );
  assert.equal(leader.status().revision, 600);
});

test("forwarding: every leader-only request gets the same reply type from a follower as from the leader", async (t) => {
  const outcomes = async (at: "leader" | "follower") => {
    const client = await rawClient(t, (await startCluster(t))[at]);
    const types = Object.entries(CLIENT_REQUESTS)
      .flatMap(([type, { answeredBy }]) => (answeredBy === "leader" ? [type] : []))
      .filter((type) => type !== "MoveLeader");
    const found = [];
    for (const type of [...types, "MoveLeader"]) {
      const fields =
        type === "MoveLeader" ? { target: null } : SAMPLES[type as keyof typeof SAMPLES];
      found.push([type, failureOf(await client.ask({ type, ...fields } as Request))]);
    }
    return found;
  };
  assert.deepEqual(await outcomes("follower"), await outcomes("leader"));
});

test("forwarding: a follower sends the client a HistoryUpdate message before relaying the leader's first reply", async (t) => {
  const { follower } = await startCluster(t);
  const received: WireMessage["type"][] = [];
  const connection = await dial({
    address: follower.listenAddress,
    hello: clientHello({ capabilities: [HISTORY_CAPABILITY] }),
    connectTimeoutMs: TIMEOUT_MS,
    handlers: { onMessage: ({ type }) => void received.push(type), onBatchEnd() {}, onClose() {} },
  }).connected;
  t.after(() => connection.close());
  connection.send({ type: "EnableForwarding", requestId: 1 });
  connection.send(numbered(put("1"), 2));
  await eventually("the reply", () => received.find((type) => type === "PutReply"));
  assert.deepEqual(received, ["HistoryUpdate", "PutReply"]);
});

test("forwarding: a follower that is cut off from the leader forwards nothing", async (t) => {
  const { leader, follower, other } = await startCluster(t);
  const client = await rawClient(t, follower);
  assert.equal((await client.ask(put("1"))).type, "PutReply");
  await cut(t, follower, [leader, other]);
  assert.deepEqual(failureOf(await client.ask(put("2"))), ["noLeader", "notApplied"]);
  assert.equal(leader.status().revision, 1);
});

test("forwarding: a follower closes its forwarding connection to the leader when the client disconnects", async (t) => {
  const { leader, follower } = await startCluster(t);
  const client = await rawClient(t, follower);
  await client.ask(put("1"));
  await eventually("one client", () =>
    leader.status().clientConnections === 1 ? true : undefined,
  );
  client.close();
  await eventually("no client", () => (leader.status().clientConnections === 0 ? true : undefined));
});

test("forwarding: a client behind a load balancer keeps writing and holds its lock when the leader stops", async (t) => {
  const { leader, follower, other } = await startCluster(t);
  const client = await balancedClient(t, () => follower);
  await client.put("a", "1");
  await using lock = await client.lock("job");
  const member = other.status().nodeId;
  assert.equal((await client.status("127.0.0.1:1", { member })).nodeId, member);
  await assert.rejects(client.status("127.0.0.1:1", { member: "n9" }), {
    code: "invalid",
    message: "n9 is not a member of this cluster",
  });

  await leader.stop();
  await client.put("a", "2");
  assert.equal((await client.get("a")).found?.version, 2);
  assert.equal(lock.signal.aborted, false);
});

test("forwarding: when a node behind a load balancer stops, the client retries its read through the load balancer", async (t) => {
  const { leader, follower, other } = await startCluster(t);
  const choices = [follower];
  const client = await balancedClient(t, () => choices.shift() ?? other);
  await client.put("a", "1");
  // The node cannot serve this read before it stops.
  await cut(t, follower, [leader, other]);
  const read = client.get("a");
  await follower.stop();
  assert.equal((await read).found?.version, 1);
});

test("forwarding: a client reconnects through the load balancer when its node is partitioned", async (t) => {
  const { leader, follower, other } = await startCluster(t);
  const choices = [follower];
  const client = await balancedClient(t, () => choices.shift() ?? other);
  await client.put("a", "1");
  await cut(t, follower, [leader, other]);
  await client.put("a", "2");
  assert.equal((await client.get("a")).found?.version, 2);
});

test("forwarding: a client sends directly to the leader once the leader becomes reachable", async (t) => {
  const { leader, follower, other } = await startCluster(t);
  let isOpen = false;
  const client = await balancedClient(
    t,
    () => follower,
    () => isOpen,
  );
  await client.put("a", "1");
  isOpen = true;
  // Any connection to the leader will do; without this call the client redials within five seconds.
  await client.status(leader.listenAddress);
  await cut(t, follower, [leader, other]);
  const { requestsFailed } = follower.status();
  await client.put("a", "2");
  assert.equal(follower.status().requestsFailed, requestsFailed);
});
