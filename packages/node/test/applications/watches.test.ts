import assert from "node:assert/strict";
import { type Scene, test } from "./scene.ts";

test("watch: fails over from a member that responds but has stopped applying entries", async (scene) => {
  const cluster = await scene.cluster();
  const stuck = cluster.servers.find(({ isLeader }) => !isLeader);
  assert.ok(stuck !== undefined);
  const { client } = scene.program("app", { endpoints: [`${stuck.host}:7001`] });
  const watch = client.watch("k");
  await scene.until(watch.opened);

  // It still hears from the leader, and so believes that all is well.
  stuck.data.disk.trouble.isFull = true;
  const writer = scene.program("writer", { endpoints: cluster.endpoints }).client;
  for (let count = 0; count < 100; count++) await scene.until(writer.put("other", "v"));
  const { revision } = await scene.until(writer.put("k", "v"));
  assert.equal((await scene.until(watch.next(), 6500)).value?.revision, revision);
});

for (const hosts of [["n1"], ["n1", "n2", "n3"]]) {
  test(`watch: an idle watch survives a compaction and a restart of a ${hosts.length}-node cluster`, async (scene) => {
    const cluster = await scene.cluster({ hosts });
    const watch = scene.program("app", { endpoints: cluster.endpoints }).client.watch("idle");
    await scene.until(watch.opened);
    const writer = scene.program("writer", { endpoints: cluster.endpoints }).client;
    for (const _ of ["once", "again"]) {
      for (let count = 0; count < 3; count++) await scene.until(writer.put("other", "v"));
      await scene.until(writer.compact(cluster.lineage.revision));
      await scene.runFor(60);
      cluster.stop();
      await scene.start(cluster);
      await scene.runFor(1500);
    }
    const { revision } = await scene.until(writer.put("idle", "v"));
    assert.equal((await scene.until(watch.next())).value?.revision, revision);
  });
}

test("watch: reconnects to its restarted node if no other node is reachable", async (scene) => {
  const cluster = await scene.cluster();
  const near = cluster.servers.find(({ isLeader }) => !isLeader);
  assert.ok(near !== undefined);
  scene.partition(
    "app",
    cluster.hosts.filter((host) => host !== near.host),
  );
  const watch = scene.program("app", { endpoints: [`${near.host}:7001`] }).client.watch("k");
  await scene.until(watch.opened);
  near.crash(true);
  await scene.runFor(100);
  near.start();
  const writer = scene.program("writer", { endpoints: cluster.endpoints }).client;
  const { revision } = await scene.until(writer.put("k", "v"));
  assert.equal((await scene.until(watch.next())).value?.revision, revision);
});

/** The program "app" reaches only two followers: `near`, and `isolated`, which has no leader. */
async function clusterWithTwoReachableNodes(scene: Scene) {
  const cluster = await scene.cluster({ hosts: ["n1", "n2", "n3", "n4", "n5"] });
  const [near, isolated] = cluster.servers.filter(({ isLeader }) => !isLeader);
  assert.ok(near !== undefined && isolated !== undefined);
  const majority = cluster.hosts.filter((host) => host !== near.host && host !== isolated.host);
  scene.partition("app", majority);
  scene.partition(isolated.host, [near.host, ...majority]);
  return { cluster, near, isolated, majority };
}

test("watch: reconnects to its restarted node if the only other reachable node has no leader", async (scene) => {
  const { cluster, near } = await clusterWithTwoReachableNodes(scene);
  const watch = scene.program("app", { endpoints: [`${near.host}:7001`] }).client.watch("k");
  await scene.until(watch.opened);
  await scene.runFor(2000);
  near.crash(true);
  await scene.runFor(100);
  near.start();
  const writer = scene.program("writer", { endpoints: cluster.endpoints }).client;
  const { revision } = await scene.until(writer.put("k", "v"));
  assert.equal((await scene.until(watch.next())).value?.revision, revision);
});

test("watch: when a client has several watches on the same keys, they all use one node, and that node sends each value only once", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  await scene.until(client.put("connected", ""));
  await scene.runFor(100);
  const watches = Array.from({ length: 6 }, () => client.watch({ prefix: "k" }));
  await scene.until(Promise.all(watches.map(({ opened }) => opened)));
  const sentBytes = (): number =>
    cluster.hosts.reduce((sum, host) => sum + scene.streams.links.sentBytes(host), 0);
  const before = sentBytes();
  await scene.until(client.put("k", Buffer.alloc(10_000)));
  await scene.until(Promise.all(watches.map((watch) => watch.next())));
  // Once to each follower, and once to the client.
  assert.equal(Math.floor((sentBytes() - before) / 10_000), 3);
});

test("a client returns to a node that has failed a read, if the only other reachable node has no leader", async (scene) => {
  const { near, isolated, majority } = await clusterWithTwoReachableNodes(scene);
  const { client } = scene.program("app", { endpoints: [near.address, isolated.address] });
  await scene.runFor(2000);
  await scene.until(client.get("k"));
  const join = scene.partition(near.host, majority);
  await assert.rejects(scene.until(client.get("k")));
  join();
  await scene.runFor(2000);
  await scene.until(client.put("k", "v"), 3000);
});
