import assert from "node:assert/strict";
import { ListCluster } from "../state-machines/list-cluster.ts";
import { test } from "./scene.ts";

test("stale reads: a limit that no member can meet gets a linearizable read", async (scene) => {
  const cluster = new ListCluster(scene);
  await scene.start(cluster);
  await cluster.apply("ring", "a");
  const { client, list } = cluster;
  for (const endpoint of cluster.endpoints) {
    const tight = { endpoint, maxStalenessMs: 0, timeoutMs: 2000 };
    assert.notEqual((await scene.until(client.get("list/a", tight))).found, null);
    assert.equal((await scene.until(client.list({ prefix: "list/" }, tight))).kvs.length, 1);
    assert.deepEqual(await scene.until(list.query("items", undefined, tight)), ["a"]);
  }
  const { host, address: endpoint } = cluster.leader ?? assert.fail();
  scene.partition(host, cluster.hosts);
  const tight = { endpoint, maxStalenessMs: 0, timeoutMs: 2000 };
  await assert.rejects(scene.until(client.get("list/a", tight)));
  await assert.rejects(scene.until(list.query("items", undefined, tight)));
  await scene.until(client.get("list/a", { endpoint, maxStalenessMs: 60_000 }));
});

for (const sizeBytes of [1, 900_000]) {
  test(`stale reads: a restarted member does not miss the keys of a command, with values of ${sizeBytes} bytes`, async (scene) => {
    const cluster = new ListCluster(scene);
    await scene.start(cluster);
    await cluster.act(["put", "list/old", "1"]);
    await scene.runFor(3000);
    await cluster.act(["put", "list/new", "x".repeat(sizeBytes)]);
    const leader = cluster.leader ?? assert.fail();
    for (const server of cluster.servers) server.crash();
    cluster.node(leader.host).start();
    await scene.runFor(1000);
    const { client } = scene.program("reader", { endpoints: [leader.address], timeoutMs: 2000 });
    const stale = { consistency: "stale" } as const;
    await assert.rejects(scene.until(client.get("list/new", stale)), { code: "behind" });
    await assert.rejects(scene.until(client.list({ prefix: "list/" }, stale)), { code: "behind" });
    assert.equal((await scene.until(client.get("list/old", stale))).found?.text(), "1");
  });
}
