import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import type { Deployment } from "../src/applications/deployment.ts";
import { beginOutage } from "../src/applications/outage.ts";
import { checkSickMembers, startCluster, startUsers } from "../src/applications/sick-members.ts";
import { runExclusively } from "../src/campaign/guarded-run.ts";
import { resultOrError, SimProgram } from "../src/clients/sim-program.ts";
import type { SimNode } from "../src/machine/sim-node.ts";
import { Testbed } from "../src/machine/testbed.ts";
import { BALANCER_HOST } from "../src/network/balanced-stack.ts";
import { simAddress } from "../src/network/sim-fabric.ts";

function simulate(title: string, run: (testbed: Testbed, t: TestContext) => Promise<void>): void {
  test(title, (t) => {
    const testbed = new Testbed(new SeededRandom(title));
    return runExclusively(testbed.promiseLoop, () => run(testbed, t));
  });
}

const FAULTS: Record<string, (testbed: Testbed, node: SimNode, hosts: readonly string[]) => void> =
  {
    "is cut off": (testbed, { host }, hosts) => testbed.partition(host, hosts),
    "has a hung disk": (_, node) => node.stallDisk(Infinity),
    "hears its peers late": ({ streams }, { host }, hosts) => {
      for (const peer of hosts) streams.degrade(peer, host, { dropChance: 0, delayUs: 2_500_000 });
    },
  };

for (const [fault, begin] of Object.entries(FAULTS)) {
  simulate(`every kind of request leaves a follower that ${fault}`, async (testbed) => {
    await checkSickMembers(testbed, (node, hosts) => {
      begin(testbed, node, hosts);
      return [fault];
    });
    assert.equal(testbed.coverage.count("sickMembersLeft"), 1);
  });
}

simulate("stale reads try a sick member again once a minute", async (testbed) => {
  const cluster = await startCluster(testbed, 3);
  const [follower] = followersOf(cluster);
  assert.ok(follower !== undefined);
  const program = new SimProgram("reader", testbed, testbed.random, {
    endpoints: cluster.endpoints,
  });
  let slowReads = 0;
  program.run(async () => {
    await program.client.put("key", "old");
    await program.client.status(simAddress(follower.host));
    testbed.partition(follower.host, cluster.hosts);
    await program.client.put("key", "new");
    for (;;) {
      const startMs = testbed.nowMs;
      await program.client.get("key", { consistency: "stale" });
      if (testbed.nowMs - startMs > 900) slowReads += 1;
      await program.sleep(500);
    }
  });
  await testbed.runFor(90_000);
  assert.equal(slowReads, 2);
});

simulate("a writer without a session leaves a follower that forwards too late", async (testbed) => {
  const cluster = await startCluster(testbed, 3);
  const [sick = "", healthy = ""] = followersOf(cluster).map(({ host }) => host);
  const picks = [sick];
  const program = new SimProgram("writer", testbed, testbed.random, {
    endpoints: [simAddress(BALANCER_HOST)],
    balancer: () => picks.pop() ?? healthy,
    sessions: false,
    timeoutMs: 1500,
  });
  const outcomes: string[] = [];
  program.run(async () => {
    await program.client.put("key", "old");
    testbed.streams.degrade(cluster.leader?.host ?? "", sick, { dropChance: 0, delayUs: 200_000 });
    testbed.streams.degrade(sick, cluster.leader?.host ?? "", {
      dropChance: 0,
      delayUs: 1_400_000,
    });
    while (outcomes.length < 2) {
      const result = await resultOrError(program.client.put("key", "new"));
      outcomes.push(result instanceof Error ? result.code : "ok");
      await program.sleep(100);
    }
  });
  await testbed.runFor(6000);
  assert.deepEqual(outcomes, ["timeout", "ok"]);
});

function followersOf({ servers }: Deployment): SimNode[] {
  return servers.filter(({ isLeader }) => !isLeader);
}

/** The most connections that any one program opens to the members while a fault lasts. */
async function mostConnections(
  testbed: Testbed,
  t: TestContext,
  durationMs: number,
  beginFault: (cluster: Deployment) => void,
): Promise<{ direct: number; balanced: number }> {
  const cluster = await startCluster(testbed, 3);
  const { users } = await startUsers(testbed, cluster, followersOf(cluster));
  const connect = t.mock.method(testbed.streams, "connect");
  beginFault(cluster);
  await testbed.runFor(durationMs);
  const dialers = connect.mock.calls
    .filter(({ arguments: [, , { host }] }) => cluster.hosts.includes(host))
    .map(({ arguments: [from] }) => from);
  const most = (route: string): number =>
    Math.max(
      ...users
        .filter(({ program }) => program.name.startsWith(route))
        .map(({ program }) => dialers.filter((from) => from === program.name).length),
    );
  return { direct: most("direct"), balanced: most("balanced") };
}

simulate("an election makes no client leave a healthy member", async (testbed, t) => {
  const { direct, balanced } = await mostConnections(testbed, t, 4000, ({ leader, hosts }) =>
    testbed.partition(leader?.host ?? "", hosts),
  );
  assert.equal(balanced, 0);
  assert.ok(direct <= 2, `${direct} connections`);
});

for (const kind of ["partition", "disksStalled"] as const) {
  simulate(
    `in an outage (${kind}), a client reconnects at most once a second`,
    async (testbed, t) => {
      const { direct, balanced } = await mostConnections(testbed, t, 8000, (cluster) =>
        beginOutage(testbed, cluster, kind),
      );
      assert.ok(balanced <= 8, `${balanced} connections`);
      assert.ok(direct <= 2, `${direct} connections`);
    },
  );
}
