/*
 * Counts the round trips that docs/internals/profiling.md lists for a new client. The simulator has no
 * TLS handshake, so these are the counts without TLS.
 */
import assert from "node:assert/strict";
import { test } from "node:test";

import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { SeededRandom } from "@quorate/wire/random";
import { Deployment } from "../src/applications/deployment.ts";
import { resultOrError, SimProgram } from "../src/clients/sim-program.ts";
import { Testbed } from "../src/machine/testbed.ts";
import { simAddress } from "../src/network/sim-fabric.ts";
import { HEALTHY_STREAMS } from "../src/network/stream-faults.ts";

const ROUND_TRIP_MS = 100;
const ONE_WAY_US = (1000 * ROUND_TRIP_MS) / 2;
const FAR_APART = { ...HEALTHY_STREAMS, latencyMinUs: ONE_WAY_US };

type Request = (client: QuorateClient) => Promise<unknown>;
const put: Request = (client) => client.put("k", "v");
const get: Request = (client) => client.get("k");

async function start(testbed = new Testbed(new SeededRandom("1")), hosts = ["n1", "n2", "n3"]) {
  const cluster = new Deployment(testbed, { name: hosts.join(""), clusterId: "main", hosts });
  cluster.start();
  await testbed.runUntil(() => cluster.leader !== null, 5000);
  await testbed.runFor(1000);
  const leader = cluster.leader?.host ?? assert.fail("there is no leader");
  const followers = hosts.filter((host) => host !== leader);
  return {
    testbed,
    given: {
      "the leader": [leader],
      "a follower": followers.slice(0, 1),
      "all members": [...followers, leader],
    },
    sessions: () => cluster.leader?.status()?.sessions,
    total: (counter: "readsServed" | "requestsFailed") =>
      cluster.servers.reduce((sum, node) => sum + (node.status()?.[counter] ?? NaN), 0),
  };
}

/** Makes the requests in turn on a new client, and returns the round trips that each took. */
async function count(testbed: Testbed, hosts: string[], ...requests: Request[]): Promise<number[]> {
  const endpoints = hosts.map(simAddress);
  const program = new SimProgram("app", testbed, testbed.random.fork("app"), { endpoints });
  const counts: number[] = [];
  program.run(async () => {
    for (const request of requests) {
      const startMs = testbed.nowMs;
      await request(program.client);
      counts.push(Math.round((testbed.nowMs - startMs) / ROUND_TRIP_MS));
    }
  });
  assert.ok(await testbed.runUntil(() => counts.length === requests.length, 5000));
  // Let any stray request arrive.
  await testbed.runFor(5 * ROUND_TRIP_MS);
  return counts;
}

for (const [hosts, trips] of [
  ["the leader", 6],
  ["all members", 6],
  ["a follower", 10],
] as const) {
  test(`given ${hosts}, a distant client's first put takes ${trips} round trips and one session, and its next put takes 2`, async () => {
    const { testbed, given, sessions } = await start();
    testbed.streams.faults = FAR_APART;
    assert.deepEqual(await count(testbed, given[hosts], put, put), [trips, 2]);
    assert.equal(sessions(), 1);
  });
}

for (const [hosts, trips] of [
  ["the leader", 4],
  ["a follower", 5],
] as const) {
  test(`given ${hosts}, a distant client's first get takes ${trips} round trips`, async () => {
    const { testbed, given, total } = await start();
    testbed.streams.faults = FAR_APART;
    assert.deepEqual(await count(testbed, given[hosts], get), [trips]);
    assert.equal(total("readsServed"), 1);
  });
}

test("given all members, a distant client's first get is served only once", async () => {
  const { testbed, given, total } = await start();
  testbed.streams.faults = FAR_APART;
  await count(testbed, given["all members"], get);
  assert.equal(total("readsServed"), 1);
});

for (const [hosts, trips] of [
  ["all members", 3],
  ["a follower", 4],
] as const) {
  test(`given ${hosts} of a distant cluster whose members are close together, a first put takes ${trips} round trips after TCP's`, async () => {
    const { testbed, given, sessions } = await start();
    // This delay does not apply to TCP's handshake.
    const link = { bytesPerMs: 100_000, delayUs: ONE_WAY_US };
    testbed.streams.links.limit("app", { up: link, down: link });
    assert.deepEqual(await count(testbed, given[hosts], put), [trips]);
    assert.equal(sessions(), 1);
  });
}

test("a nearby client's first put makes no follower refuse a request", async () => {
  const { testbed, given, total } = await start();
  await count(testbed, given["all members"], put);
  assert.equal(total("requestsFailed"), 0);
});

test("a distant client whose endpoints lead to two clusters opens a session in neither", async () => {
  const one = await start();
  const { testbed } = one;
  const other = await start(testbed, ["m1", "m2", "m3"]);
  testbed.streams.faults = FAR_APART;
  const leaders = [one, other].flatMap(({ given }) => given["the leader"]);
  await count(testbed, leaders, async (client) => {
    const error = await resultOrError(put(client));
    assert.equal(error instanceof RequestError && error.code, "mixedClusters");
  });
  assert.deepEqual([one.sessions(), other.sessions()], [0, 0]);
});
