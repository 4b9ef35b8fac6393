/* A cluster has no origin while one of its founders has never started. */
import assert from "node:assert/strict";
import { Deployment } from "../../../sim/src/applications/deployment.ts";
import { type Scene, test } from "./scene.ts";

/** n1 has never started, and the client has met only the leader. */
async function setUp(scene: Scene) {
  const cluster = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
  /** Boots the nodes twice, since they tell more about their peers in their first boot. */
  async function start(hosts: readonly string[]): Promise<void> {
    for (let boots = 0; boots < 2; boots++) {
      cluster.stop();
      for (const server of cluster.servers) if (hosts.includes(server.host)) server.start();
      await scene.runFor(2000);
    }
  }
  await start(["n2", "n3"]);
  const met = cluster.leader?.host ?? assert.fail();
  const unmet = met === "n2" ? "n3" : "n2";
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  const join = scene.partition("app", [unmet]);
  await scene.until(client.put("k", "1"));
  return { cluster, client, start, met, unmet, join };
}

for (const hasOrigin of [false, true]) {
  const rebuilt = hasOrigin ? "all members now start" : "a different member is now missing";
  test(`client: detects that the cluster was re-created, even if one of the old cluster's initial members never started (${rebuilt})`, async (scene) => {
    const { cluster, client, start, met, unmet, join } = await setUp(scene);
    scene.partition("app", [met]);
    const joinFirst = scene.partition("app", ["n1"]);
    cluster.rebuildEmpty();
    await start(hasOrigin ? cluster.hosts : ["n1", unmet]);
    join();
    joinFirst();
    const put = client.put("k", "2", { timeoutMs: 30_000 });
    await assert.rejects(scene.until(put, 30_000), { code: "historyChanged" });
    assert.equal(cluster.lineage.revision, 0);
    assert.equal((await scene.until(client.put("k", "3"))).revision, 1);
  });
}

test("client: does not take a stranger with the same member list for the member that it has not met", async (scene) => {
  const { cluster, client, start, met, unmet, join } = await setUp(scene);
  // It has no leader, and so no epoch that would give it away.
  const strangers = new Deployment(scene, {
    name: "twin",
    hosts: cluster.hosts,
    clusterId: "main",
  });
  cluster.servers.find(({ host }) => host === unmet)?.crash();
  const joinPeers = scene.partition(unmet, [met]);
  strangers.servers.find(({ host }) => host === unmet)?.start();
  join();
  await assert.rejects(scene.until(client.get("k")));
  strangers.stop();
  joinPeers();
  await start([met, unmet]);
  scene.partition("app", [met]);
  assert.equal((await scene.until(client.get("k"))).found?.text(), "1");
});

test("client: when one initial member never started, the client can still fail over to a node that it has not yet contacted", async (scene) => {
  const { client, start, unmet, join } = await setUp(scene);
  await start(["n1", unmet]);
  join();
  assert.equal((await scene.until(client.put("k", "2"))).revision, 2);
});

test("client: can read from either running member of a new cluster whose third member never starts", async (scene) => {
  const cluster = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
  const joinPeers = scene.partition("n2", ["n3"]);
  for (const server of cluster.servers.slice(1)) server.start();
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  const put = client.put("k", "1");
  await scene.runFor(1000);
  joinPeers();
  await scene.until(put);
  for (const host of ["n2", "n3"]) {
    const join = scene.partition("app", [host]);
    assert.equal((await scene.until(client.get("k"))).found?.text(), "1");
    join();
  }
});
