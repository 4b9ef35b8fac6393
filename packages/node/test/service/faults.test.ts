import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import type { LinkFault, NodeId } from "@quorate/wire";
import { eventually, until } from "@quorate/testkit/eventually";
import type { QuorateServer } from "../../src/server/server.ts";
import { leaderOf, localConfigs, startOne, startServers } from "../server/local-servers.ts";
import { RawClient } from "../server/raw-client.ts";

function cut(peer: NodeId): LinkFault[] {
  return (["to", "from"] as const).map((direction) => ({
    peer,
    direction,
    dropRate: 1,
    delayMs: 0,
  }));
}

function refusedAs(code: string) {
  return (error: unknown): boolean => error instanceof RequestError && error.code === code;
}

test("SetFaults: a node started without --allow-faults refuses the request and changes nothing", async (t) => {
  const [server] = await startServers(t, 1);
  const client = new QuorateClient({ endpoints: [server.listenAddress] });
  t.after(() => client.close());
  await assert.rejects(
    client.setFaults(server.listenAddress, cut("n2"), 1000),
    refusedAs("faultsNotAllowed"),
  );
  assert.equal(server.status().faultsAllowed, false);
  assert.deepEqual(server.status().faults, []);
});

test("SetFaults: a partitioned leader is replaced, and rejoins when the faults expire (Raft §5.2)", async (t) => {
  const configs = await localConfigs(t, 3);
  const servers: QuorateServer[] = await Promise.all(
    configs.map((config) => startOne(t, { ...config, allowFaults: true })),
  );
  const old = await leaderOf(servers);
  const others = servers.filter((server) => server !== old);
  const client = new QuorateClient({ endpoints: servers.map((server) => server.listenAddress) });
  t.after(() => client.close());
  const rules = others.flatMap((server) => cut(server.status().nodeId));
  assert.equal(await client.setFaults(old.listenAddress, rules, 2500), 2500);
  assert.deepEqual(old.status().faults, rules);
  const next = await leaderOf(others);
  assert.ok(next !== old);
  assert.ok(next.status().currentTerm > old.status().currentTerm);
  // It steps down where no quorum answers it.
  await eventually("the old leader to step down", () =>
    old.status().role === "leader" ? undefined : true,
  );
  await eventually("the faults to expire", () =>
    old.status().faults.length === 0 ? true : undefined,
  );
  await leaderOf(servers);
});

test("SetFaults: a request with an invalid rule or TTL is refused as a whole", async (t) => {
  const [config] = await localConfigs(t, 1);
  const server = await startOne(t, { ...config, allowFaults: true });
  // The client library would refuse some of them by itself.
  const client = await RawClient.connect(server.listenAddress);
  t.after(() => client.close());
  const [to] = cut("n2");
  assert.ok(to !== undefined);
  for (const [rules, ttlMs] of [
    [cut("n1"), 1000],
    [[to, to], 1000],
    [cut("n2"), 0],
    [cut("n2"), 86_400_001],
    [[{ ...to, delayMs: 60_001 }], 1000],
    [Array.from({ length: 257 }, (_, n) => ({ ...to, peer: `p${n}` })), 1000],
  ] as const) {
    const reply = await client.ask({ type: "SetFaults", rules, ttlMs });
    assert.equal(reply.type === "ErrorReply" && reply.code, "invalid");
  }
  assert.deepEqual(server.status().faults, []);
  const reply = await client.ask({ type: "SetFaults", rules: [], ttlMs: 0 });
  assert.equal(reply.type === "SetFaultsReply" && reply.ttlMs, 0);
});

test("ExpireTimer: the request makes a follower start an election, requires --allow-faults, and is refused by a leader", async (t) => {
  for (const allowFaults of [false, true]) {
    // A sole voter would campaign by itself.
    const settings = { allowFaults, electionTimeoutMs: 60_000 };
    const configs = await localConfigs(t, 2);
    const servers = await Promise.all(configs.map((one) => startOne(t, { ...one, ...settings })));
    const server = servers[0] ?? assert.fail();
    const client = new QuorateClient({ endpoints: [server.listenAddress] });
    t.after(() => client.close());
    const node = client.inspect(server.listenAddress);
    if (allowFaults) {
      await until("a connection", () =>
        servers.every((one) => one.status().peers[0]?.connected === true),
      );
      await node.expireTimer();
      assert.equal(await leaderOf(servers), server);
    }
    await assert.rejects(
      node.expireTimer(),
      refusedAs(allowFaults ? "invalid" : "faultsNotAllowed"),
    );
  }
});
