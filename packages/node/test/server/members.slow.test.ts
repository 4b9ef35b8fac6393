import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { ChangeMembersReply, ErrorReply, MembersChange, NodeStatus } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { freePorts } from "@quorate/testkit/free-ports";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import type { NodeConfig } from "../../src/config/node-config.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { untilFirstEpoch, leaderOf, localConfigs, startOne } from "./local-servers.ts";
import { bytes, RawClient } from "./raw-client.ts";

interface Cluster {
  readonly configs: NodeConfig[];
  readonly servers: QuorateServer[];
  readonly leader: QuorateServer;
}

async function startCluster(t: TestContext): Promise<Cluster> {
  const configs = await localConfigs(t, 3);
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  await untilFirstEpoch(servers);
  return { configs, servers, leader: await leaderOf(servers) };
}

function configOf({ configs }: Cluster, server: QuorateServer): NodeConfig {
  const config = configs.find(({ nodeId }) => nodeId === server.status().nodeId);
  assert.ok(config !== undefined);
  return config;
}

/** A configuration for a node that waits to be added, beside those of `cluster`. */
async function joining({ configs }: Cluster, name: string): Promise<NodeConfig> {
  const [port] = await freePorts(1);
  const [first] = configs;
  assert.ok(first !== undefined);
  const address = `127.0.0.1:${port}`;
  return parseNodeConfig(
    {
      name,
      "data-dir": join(dirname(first.dataDirectory), name),
      "cluster-id": "test",
      "initial-cluster": `${name}=${address}`,
      join: true,
    },
    {},
  );
}

const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  "changeInProgress",
  "notReady",
  "noLeader",
  "notLeader",
]);

/** Retries while another change is in progress or the leader changes. */
async function change(
  t: TestContext,
  servers: readonly QuorateServer[],
  wanted: MembersChange,
  options: { readonly dryRun?: boolean; readonly force?: boolean } = {},
): Promise<ChangeMembersReply | ErrorReply> {
  return await eventually("the change to be decided", async () => {
    const leader = await leaderOf(servers);
    const client = await RawClient.connect(leader.listenAddress);
    t.after(() => client.close());
    const reply = await client.ask({
      type: "ChangeMembers",
      change: wanted,
      expectedConfigurationIndex: null,
      force: options.force ?? false,
      dryRun: options.dryRun ?? false,
    });
    if (reply.type === "ChangeMembersReply") return reply;
    assert.ok(reply.type === "ErrorReply");
    if (!TRANSIENT_CODES.has(reply.code)) return reply;
    await eventually("the members to settle", () =>
      isSettled(leader.status()) ? true : undefined,
    );
    return null;
  });
}

function isSettled({ members, configurationIndex, commitIndex }: NodeStatus): boolean {
  return configurationIndex <= commitIndex && members.every(({ role }) => role === "voter");
}

function votersOf(server: QuorateServer): string {
  const { members } = server.status();
  return members.flatMap(({ id, role }) => (role === "voter" ? [id] : [])).join(" ");
}

function addressOf(server: QuorateServer, id: string): string | undefined {
  return server.status().members.find((member) => member.id === id)?.address ?? undefined;
}

function refusalsOf(server: QuorateServer): string[] {
  return server.status().peers.flatMap(({ refusal }) => (refusal === null ? [] : [refusal]));
}

function followerOf({ servers, leader }: Cluster): QuorateServer {
  const follower = servers.find((server) => server !== leader);
  assert.ok(follower !== undefined);
  return follower;
}

// Rules: S24
test("members: a node with an empty directory is added, catches up and votes (Diss. §4.2.1)", async (t) => {
  const cluster = await startCluster(t);
  const config = await joining(cluster, "n4");
  const n4 = await startOne(t, config);
  const { advertiseAddress: address } = config;
  const reply = await change(t, cluster.servers, {
    kind: "add",
    id: "n4",
    address,
    asLearner: false,
  });
  assert.equal(reply.type, "ChangeMembersReply");
  await eventually("n4 to vote", () => (votersOf(n4) === "n1 n2 n3 n4" ? true : undefined));
  const client = await RawClient.connect(n4.listenAddress);
  const get = await client.ask({ type: "Get", key: bytes("k"), consistency: "linearizable" });
  assert.equal(get.type, "GetReply");
  client.close();
});

test("members: a server may be added before it is started", async (t) => {
  const cluster = await startCluster(t);
  const config = await joining(cluster, "n4");
  const { advertiseAddress: address } = config;
  const add = { kind: "add", id: "n4", address, asLearner: false } as const;
  const reply = await change(t, cluster.servers, add);
  assert.ok(reply.type === "ChangeMembersReply", JSON.stringify(reply));
  assert.match(reply.steps.join("\n"), /^wait for n4 to be started: /mu);
  const n4 = await startOne(t, config);
  await eventually("n4 to vote", () => (votersOf(n4) === "n1 n2 n3 n4" ? true : undefined));
});

test("members: a dry run lists the steps and the quorum before and after, and changes nothing", async (t) => {
  const cluster = await startCluster(t);
  const before = cluster.leader.status().configurationIndex;
  const id = followerOf(cluster).status().nodeId;
  const reply = await change(t, cluster.servers, { kind: "remove", id }, { dryRun: true });
  assert.ok(reply.type === "ChangeMembersReply");
  assert.deepEqual(
    [reply.steps[0], reply.steps[1], reply.steps.at(-1)],
    [
      `remove ${id} permanently, by joint consensus`,
      "votes before: 3 of 3 voters respond, the quorum is 2; 1 further failure is tolerated",
      "votes after: 2 of 2 voters respond, the quorum is 2; no further failure is tolerated",
    ],
  );
  assert.equal(cluster.leader.status().configurationIndex, before);
});

test("members: an invalid membership change is refused with the reason", async (t) => {
  const cluster = await startCluster(t);
  const messageOf = async (wanted: MembersChange): Promise<string> => {
    const reply = await change(t, cluster.servers, wanted);
    assert.ok(reply.type === "ErrorReply" && reply.code === "invalid", reply.type);
    return reply.message;
  };
  const address = "127.0.0.1:1";
  assert.equal(await messageOf({ kind: "remove", id: "n8" }), "n8 is not a member");
  assert.equal(await messageOf({ kind: "promote", id: "n1" }), "n1 is already a voter");
  const again = { kind: "add", id: "n1", address, asLearner: true } as const;
  assert.equal(await messageOf(again), "n1 is already a member");
  const everywhere = { kind: "updateAddress", id: "n2", address: "0.0.0.0:7001" } as const;
  assert.match(await messageOf(everywhere), /use the machine's address$/u);
  const taken = { kind: "add", id: "n8", address: cluster.leader.listenAddress } as const;
  assert.match(await messageOf({ ...taken, asLearner: true }), /is the address of n/u);
});

// Rules: S26
test("members: a removed node stops participating and refuses reads, and its id cannot be reused", async (t) => {
  const cluster = await startCluster(t);
  const removed = followerOf(cluster);
  const { nodeId: id, address } = removed.status();
  const stayers = cluster.servers.filter((server) => server !== removed);
  await change(t, stayers, { kind: "remove", id });
  await eventually("the removed node to retire", () =>
    removed.status().retired ? true : undefined,
  );
  const client = await RawClient.connect(removed.listenAddress);
  const get = await client.ask({ type: "Get", key: bytes("k"), consistency: "stale" });
  assert.ok(get.type === "ErrorReply");
  assert.equal(get.code, "notMember");
  client.close();
  const back = await change(t, stayers, { kind: "add", id, address, asLearner: false });
  assert.ok(back.type === "ErrorReply");
  assert.match(back.message, /was a member before, and names cannot be reused/u);
});

test("members: a node that was removed while down learns of its removal when it reconnects", async (t) => {
  const cluster = await startCluster(t);
  const removed = followerOf(cluster);
  const config = { ...configOf(cluster, removed), bootstrap: false };
  const { nodeId: id } = removed.status();
  await removed.stop();
  const stayers = cluster.servers.filter((server) => server !== removed);
  await change(t, stayers, { kind: "remove", id });
  const back = await startOne(t, config);
  await eventually("the node to retire", () => (back.status().retired ? true : undefined));
  const client = await RawClient.connect(back.listenAddress);
  const get = await client.ask({ type: "Get", key: bytes("k"), consistency: "stale" });
  client.close();
  assert.ok(get.type === "ErrorReply");
  assert.equal(get.code, "notMember");
});

test("members: a single replace request swaps a stopped member for a new node", async (t) => {
  const cluster = await startCluster(t);
  const gone = followerOf(cluster);
  const { nodeId: id } = gone.status();
  const rest = cluster.servers.filter((server) => server !== gone);
  await gone.stop();
  const config = await joining(cluster, "n4");
  const n4 = await startOne(t, config);
  const address = config.advertiseAddress;
  await change(t, rest, { kind: "replace", id, withId: "n4", address });
  const expected = [...rest.map((server) => server.status().nodeId), "n4"].join(" ");
  await eventually("the members to be as expected", () =>
    votersOf(n4) === expected ? true : undefined,
  );
});

test("identity: a node with a wiped directory is refused by all peers, and its status shows why (Diss. §3.8)", async (t) => {
  const cluster = await startCluster(t);
  const lost = followerOf(cluster);
  const config = configOf(cluster, lost);
  await lost.stop();
  rmSync(config.dataDirectory, { recursive: true });
  const wiped = await startOne(t, { ...config, bootstrap: true });
  await eventually("both others to refuse it", () =>
    refusalsOf(wiped).length === 2 ? true : undefined,
  );
  for (const refusal of refusalsOf(wiped)) {
    assert.match(refusal, new RegExp(`^${config.nodeId} has lost its data`, "u"));
    assert.match(refusal, new RegExp(`quorate member replace ${config.nodeId}`, "u"));
  }
  assert.equal(wiped.status().commitIndex, 0);
});

test("identity: a node that was restored from an older copy of its directory is refused", async (t) => {
  const cluster = await startCluster(t);
  const restored = followerOf(cluster);
  const config = { ...configOf(cluster, restored), bootstrap: false };
  const copy = `${config.dataDirectory}-copy`;
  await restored.stop();
  cpSync(config.dataDirectory, copy, { recursive: true });
  const later = await startOne(t, config);
  await eventually("a leader", () => (later.status().leaderId === null ? undefined : true));
  // A peer records a new start once it has received a Raft message from it, such as a read's.
  await using client = new QuorateClient({
    endpoints: [later.listenAddress],
    timeoutMs: GENEROUS_MS,
  });
  await client.get("key", { endpoint: later.listenAddress });
  await later.stop();
  rmSync(config.dataDirectory, { recursive: true });
  cpSync(copy, config.dataDirectory, { recursive: true });
  const old = await startOne(t, config);
  await eventually("both others to refuse it", () =>
    refusalsOf(old).length === 2 ? true : undefined,
  );
  for (const refusal of refusalsOf(old)) {
    assert.match(refusal, /has lost its data, was restored from an older copy/u);
  }
});

test("members: changing a stopped node's address requires the force option, and the node then rejoins at the new address", async (t) => {
  const cluster = await startCluster(t);
  const mover = followerOf(cluster);
  const before = configOf(cluster, mover);
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  await mover.stop();
  const rest = cluster.servers.filter((server) => server !== mover);
  const wanted = { kind: "updateAddress", id: before.nodeId, address } as const;
  const early = await change(t, rest, wanted);
  assert.ok(early.type === "ErrorReply");
  assert.match(early.message, /refuses connections; start n\d there first, or force the change/u);
  const reply = await change(t, rest, wanted, { force: true });
  assert.equal(reply.type, "ChangeMembersReply");
  const config = { ...before, listenAddress: address, advertiseAddress: address, bootstrap: false };
  const moved = await startOne(t, config);
  await eventually("a leader", () => (moved.status().leaderId === null ? undefined : true));
  assert.equal(addressOf(cluster.leader, before.nodeId), address);
});

test("members: the address of a node that has already moved can be updated without force", async (t) => {
  const cluster = await startCluster(t);
  const mover = followerOf(cluster);
  const before = configOf(cluster, mover);
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  await mover.stop();
  const config = { ...before, listenAddress: address, advertiseAddress: address, bootstrap: false };
  const moved = await startOne(t, config);
  await eventually("a leader", () => (moved.status().leaderId === null ? undefined : true));
  const servers = [...cluster.servers.filter((server) => server !== mover), moved];
  const reply = await change(t, servers, { kind: "updateAddress", id: before.nodeId, address });
  assert.equal(reply.type, "ChangeMembersReply");
  assert.equal(addressOf(await leaderOf(servers), before.nodeId), address);
});

test("members: after all nodes move, they find each other through an updated initial-cluster setting", async (t) => {
  const cluster = await startCluster(t);
  // After these changes the configuration holds the old addresses.
  for (const { nodeId: id, advertiseAddress } of cluster.configs) {
    const address = advertiseAddress.replace("127.0.0.1", "localhost");
    await change(t, cluster.servers, { kind: "updateAddress", id, address });
  }
  await Promise.all(cluster.servers.map((server) => server.stop()));
  const ports = await freePorts(3);
  const initialCluster = cluster.configs.map(({ nodeId: id }, offset) => ({
    id,
    address: `127.0.0.1:${ports[offset]}`,
  }));
  const moved = await Promise.all(
    cluster.configs.map((config, offset) => {
      const address = initialCluster[offset]?.address ?? "";
      const place = { listenAddress: address, advertiseAddress: address };
      return startOne(t, { ...config, ...place, initialCluster, bootstrap: false });
    }),
  );
  await leaderOf(moved);
});

// Rules: 63
test("members: a member cannot be given another member's address, even with force", async (t) => {
  const cluster = await startCluster(t);
  const [a, b] = cluster.servers.filter((server) => server !== cluster.leader);
  assert.ok(a !== undefined && b !== undefined);
  const { nodeId: id } = a.status();
  const { nodeId: other, address } = b.status();
  const wishes: MembersChange[] = [
    { kind: "updateAddress", id, address },
    // Another name for the same machine.
    { kind: "updateAddress", id, address: address.replace("127.0.0.1", "localhost") },
    { kind: "add", id: "n4", address: address.replace("127.0.0.1", "localhost"), asLearner: true },
  ];
  for (const wish of wishes) {
    for (const options of [{}, { force: true }, { dryRun: true }]) {
      const reply = await change(t, cluster.servers, wish, options);
      assert.ok(reply.type === "ErrorReply" && reply.code === "invalid", JSON.stringify(reply));
      assert.match(reply.message, new RegExp(`is ${other}, not n\\d; use the address`, "u"));
    }
  }
});

// Rules: 64
test("members: a member's wrong address can be corrected while another member is down", async (t) => {
  const cluster = await startCluster(t);
  const [down, wrong] = cluster.servers.filter((server) => server !== cluster.leader);
  assert.ok(down !== undefined && wrong !== undefined);
  const { nodeId: id, address: right } = wrong.status();
  await down.stop();
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const mistake = { kind: "updateAddress", id, address } as const;
  await change(t, [cluster.leader, wrong], mistake, { force: true });
  assert.equal(addressOf(cluster.leader, id), address);
  // The restarted leader knows only the wrong address, until the member connects to it.
  const config = { ...configOf(cluster, cluster.leader), bootstrap: false };
  await cluster.leader.stop();
  const again = await startOne(t, {
    ...config,
    initialCluster: config.initialCluster.map((member) =>
      member.id === id ? { id, address } : member,
    ),
  });
  const servers = [again, wrong];
  const reply = await change(t, servers, { ...mistake, address: right });
  assert.equal(reply.type, "ChangeMembersReply", JSON.stringify(reply));
  assert.equal(addressOf(await leaderOf(servers), id), right);
});

test("members: the leader reports a follower as lagging for as long as that follower's replies are lost", async (t) => {
  const configs = (await localConfigs(t, 3)).map((config) => ({ ...config, allowFaults: true }));
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  const { nodeId: id, address } = followerOf({
    configs,
    servers,
    leader: await leaderOf(servers),
  }).status();
  const isReported = (): boolean =>
    servers.some((server) =>
      server.status().peers.some((peer) => peer.id === id && peer.lagging === true),
    );
  await using client = new QuorateClient({ endpoints: [address], timeoutMs: 30_000 });
  const lost = configs
    .filter(({ nodeId }) => nodeId !== id)
    .map(({ nodeId: peer }) => ({ peer, direction: "to", dropRate: 1, delayMs: 0 }) as const);
  const isHeard = (): boolean =>
    servers.some((server) =>
      server.status().peers.some((peer) => peer.id === id && (peer.receivedPerSecond ?? 0) > 0),
    );
  await until("its replies to be counted", isHeard);
  await client.setFaults(address, lost, 600_000);
  await until("the lag to be reported", isReported);
  await until("its lost replies not to be counted", () => !isHeard());
  await client.setFaults(address, [], 0);
  await until("the follower to count again", () => !isReported());
});
