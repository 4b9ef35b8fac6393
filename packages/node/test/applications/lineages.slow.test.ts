import assert from "node:assert/strict";
import { Deployment } from "../../../sim/src/applications/deployment.ts";
import { test } from "./scene.ts";

const HISTORY_CHANGED = { code: "historyChanged" };

for (const clusterId of ["other", "main"]) {
  test(`cluster identity: a client does not fail over to another cluster named ${clusterId}`, async (scene) => {
    const cluster = await scene.cluster();
    const other = await scene.cluster({ name: "other", hosts: ["other"], clusterId });
    const endpoints = [...cluster.endpoints, ...other.endpoints];
    const { client, name } = scene.program("app", { endpoints });
    const join = scene.partition(name, other.hosts);
    await scene.until(client.put("k", "1"));
    join();

    cluster.stop();
    await assert.rejects(scene.until(client.put("k", "2")), /other:7001.*cluster/u);
    await assert.rejects(scene.until(client.get("k")));
    assert.equal((await scene.until(client.status("other:7001"))).clusterId, clusterId);
    await scene.start(cluster);
    await scene.until(client.put("k", "3"));
    assert.equal(other.lineage.revision, 0);
  });
}

test("a client does not fail over to another cluster with the same name, even before its own cluster has a unique id", async (scene) => {
  // It has no origin until all members have been heard.
  const cluster = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
  for (const server of cluster.servers.slice(1)) server.start();
  const { client } = scene.program("app", { endpoints: ["n2:7001", "other:7001"] });
  await scene.until(client.delete("k"));
  const other = await scene.cluster({ name: "other", hosts: ["other"], clusterId: "main" });
  cluster.stop();
  await assert.rejects(scene.until(client.put("k", "2")));
  await assert.rejects(scene.until(client.get("k")), /lacks what this client has seen/u);
  await scene.start(cluster);
  await scene.until(client.put("k", "3"));
  assert.equal(other.lineage.revision, 0);
});

test("cluster identity: a client refuses a new cluster's node that reuses a member's name and address", async (scene) => {
  const cluster = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
  for (const server of cluster.servers.slice(1)) server.start();
  const { client } = scene.program("app", { endpoints: ["n2:7001"] });
  await scene.until(client.put("k", "1"));
  cluster.stop();
  // The client reaches the new n1 before that has a leader, and so before it has an origin.
  const stranger = new Deployment(scene, { name: "stranger", hosts: ["n1"], clusterId: "main" });
  stranger.start();
  for (const value of ["2", "3", "4"]) await assert.rejects(scene.until(client.put("k", value)));
  assert.equal(stranger.lineage.revision, 0);
  stranger.stop();
  await scene.start(cluster);
  await scene.until(client.put("k", "5"));
});

for (const hasMetFollower of [true, false]) {
  const first = hasMetFollower ? "follower" : "leader";
  test(`client: detects that the cluster was re-created when it contacts the node that used to be the ${first}`, async (scene) => {
    const cluster = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
    const startTwo = async (): Promise<string> => {
      for (const server of cluster.servers.slice(1)) server.start();
      await scene.runFor(2000);
      return cluster.servers[1]?.isLeader === true ? "n2" : "n3";
    };
    const leader = await startTwo();
    const follower = leader === "n2" ? "n3" : "n2";
    const { client } = scene.program("app", { endpoints: cluster.endpoints });
    // The search ends before the follower has replied.
    let join = scene.partition("app", [follower]);
    await scene.until(client.put("k", "1"));
    if (hasMetFollower) {
      join();
      await scene.runFor(2000);
      join = scene.partition("app", [leader]);
    }
    // The node that the client has never used must lead, or the write would not go there.
    do cluster.rebuildEmpty();
    while ((await startTwo()) !== follower);

    const refused = assert.rejects(client.put("k", "2", { timeoutMs: 30_000 }), HISTORY_CHANGED);
    await scene.runFor(3000);
    join();
    await scene.until(refused);
    assert.equal(cluster.lineage.revision, 0);
  });
}

test("cluster identity: with the clusterId option, a client uses only the cluster with that ID", async (scene) => {
  const cluster = await scene.cluster();
  const other = await scene.cluster({ name: "other", hosts: ["other"] });
  const endpoints = [...other.endpoints, ...cluster.endpoints];
  const { client } = scene.program("app", { endpoints, clusterId: "main" });
  await scene.until(client.put("k", "1"));
  assert.deepEqual([cluster.lineage.revision, other.lineage.revision], [1, 0]);

  cluster.stop();
  const successor = await scene.cluster({ name: "successor" });
  await assert.rejects(scene.until(client.put("k", "2")), /belongs to cluster successor/u);
  assert.equal(successor.lineage.revision, 0);
});

test("client: when another cluster's node takes over a member's address, writes skip that node and go to the remaining members", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints.slice(0, 1) });
  await scene.until(client.put("k", "1"));
  cluster.stop();
  const stranger = await scene.cluster({ name: "stranger", hosts: ["n1"], clusterId: "main" });
  await assert.rejects(scene.until(client.put("k", "2")), { outcome: "notApplied" });
  for (const server of cluster.servers.slice(1)) server.start();
  await scene.until(client.put("k", "3"));
  assert.equal(stranger.lineage.revision, 0);
});

test("after the cluster is re-created, an existing client gets one 'historyChanged' error and then works normally", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  await scene.until(client.put("k", "first"));
  // The client notices by a request, and then by itself.
  for (const idleMs of [0, 12_000]) {
    cluster.rebuildEmpty();
    await scene.start(cluster);
    await scene.runFor(idleMs);
    await assert.rejects(scene.until(client.put("k", "lost")), HISTORY_CHANGED);
    assert.equal((await scene.until(client.put("k", "again"))).revision, 1);
    assert.equal((await scene.until(client.get("k"))).found?.text(), "again");
  }
});

for (const restarts of [0, 3]) {
  test(`cluster identity: a restore ends a client's watches and locks, even if the cluster restarts ${restarts} times before the client reconnects`, async (scene) => {
    const cluster = await scene.cluster();
    const app = scene.program("app", { endpoints: cluster.endpoints });
    const lock = await scene.until(app.client.lock("m", { ttlMs: 600_000 }));
    const backup = cluster.stopAndBackUp();
    await scene.start(cluster);
    const watch = app.client.watch("k");
    await scene.until(watch.opened);
    await scene.until(app.client.put("k", "after the backup"));
    await scene.until(watch.next());

    // When the client returns, revisions and boot numbers have passed those that it knows.
    const join = scene.partition("app", cluster.hosts);
    cluster.restore(backup);
    for (let count = 0; count < restarts; count++) {
      await scene.start(cluster);
      cluster.stop();
    }
    await scene.start(cluster);
    const { client } = scene.program("writer", { endpoints: cluster.endpoints });
    for (const value of ["a", "b", "c"]) await scene.until(client.put("k", value));
    join();

    await assert.rejects(scene.until(watch.next()), HISTORY_CHANGED);
    assert.equal(lock.signal.reason.code, "leaseNotFound");
    assert.equal(lock.signal.reason.cause.code, "historyChanged");
    assert.equal((await scene.until(app.client.get("k"))).found?.text(), "c");
    await scene.until(app.client.put("k", "d"));
  });
}

for (const hosts of [["n1"], ["n1", "n2", "n3"]]) {
  test(`cluster identity: a write prepared before a restore is not applied to the restored ${hosts.length}-node cluster`, async (scene) => {
    const cluster = await scene.cluster({ hosts });
    const { client } = scene.program("app", { endpoints: cluster.endpoints });
    // The write races the new leader's first commit.
    for (let round = 0; round < 10; round++) {
      await scene.until(client.put("owner", "other"));
      const backup = cluster.stopAndBackUp();
      await scene.start(cluster);
      await scene.until(client.delete("owner"));
      const claim = client.transact(async (tx) => {
        if ((await tx.get("owner")).found === null) tx.put("owner", "app");
        cluster.restore(backup);
        // After one more boot, only the next epoch reveals the restore.
        cluster.start();
        cluster.stop();
        cluster.start();
      });
      await assert.rejects(scene.until(claim), HISTORY_CHANGED);
      assert.equal((await scene.until(client.get("owner"))).found?.text(), "other");
    }
  });
}

test("a client does not mistake restarts and failovers for a restored or re-created cluster", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  const watch = client.watch("k", { startRevision: 1 });
  for (let revision = 1; revision <= 6; revision++) {
    assert.equal((await scene.until(client.put("k", "v"))).revision, revision);
    assert.equal((await scene.until(watch.next())).value?.revision, revision);
    if (revision % 2 === 0) cluster.stop();
    else cluster.leader?.crash(true);
    await scene.start(cluster);
  }
});

test("a client can switch to another cluster if the first cluster it contacted has never elected a leader", async (scene) => {
  new Deployment(scene, { name: "main", hosts: ["lonely", "gone"] }).servers[0]?.start();
  const { client } = scene.program("app", { endpoints: ["lonely:7001", "n1:7001"] });
  await assert.rejects(scene.until(client.put("k", "1")), { outcome: "notApplied" });
  const cluster = await scene.cluster({ name: "real", clusterId: "main" });
  await scene.until(client.put("k", "2"));
  assert.equal(cluster.lineage.revision, 1);
});
