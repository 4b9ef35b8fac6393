import assert from "node:assert/strict";
import { type Scene, test } from "./scene.ts";

/** A program that uses only n1, and so gets everything over one connection. */
async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const { client: writer } = scene.program("writer", { endpoints: cluster.endpoints });
  const { client } = scene.program("app", { endpoints: ["n1:7001"] });
  const join = scene.partition("app", ["n2", "n3"]);
  await scene.until(writer.put("flags/a", "kept"));

  /** What `act` causes is undone, and n1's replies are held up until `release`. */
  async function rollBack(act: () => Promise<unknown>) {
    await scene.runFor(200);
    const disks = cluster.snapshotDisks();
    const held = scene.streams.holdConnections("app");
    await scene.until(act());
    await scene.runFor(100);
    cluster.restore(disks);
    await scene.start(cluster);
    return async () => {
      for (const connection of held) connection.release();
      await scene.runFor(100);
    };
  }
  async function meetOther() {
    join();
    await scene.until(client.status("n2:7001"));
  }
  const fresh = () => scene.program("fresh", { endpoints: cluster.endpoints }).client;
  return { writer, client, rollBack, meetOther, fresh };
}

for (const order of ["before", "after"]) {
  test(`a client-side cache discards a rolled-back write if the write reaches the cache ${order} the client detects the rollback`, async (scene) => {
    const { writer, client, rollBack, meetOther, fresh } = await setUp(scene);
    const mirror = await scene.until(client.mirror({ prefix: "flags/" }));
    const release = await rollBack(() => writer.put("flags/a", "undone"));
    if (order === "after") await meetOther();
    await release();
    assert.equal(mirror.get("flags/a")?.text(), order === "before" ? "undone" : "kept");
    if (order === "before") await meetOther();

    const other = fresh();
    for (const key of ["flags/b", "flags/c"]) await scene.until(other.put(key, "new"));
    await scene.runFor(8000);
    const entries = mirror.entries().map(({ key, value }) => `${key}=${value.text()}`);
    assert.deepEqual(entries, ["flags/a=kept", "flags/b=new", "flags/c=new"]);
  });
}

test("a waiting client does not acquire a lock if the cluster is rolled back to before the holder released it", async (scene) => {
  const { writer, client, rollBack, meetOther } = await setUp(scene);
  const held = await scene.until(writer.lock("m", { ttlMs: 600_000 }));
  const waited = assert.rejects(client.lock("m", { ttlMs: 600_000, timeoutMs: 20_000 }), {
    code: "timeout",
  });
  await scene.runFor(2000);
  const release = await rollBack(() => held.release());
  await meetOther();
  await release();
  await scene.until(waited, 20_000);
});

test("the client resends a write if the cluster is rolled back before the acknowledgement arrives", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("app", { endpoints: ["n1:7001"] });
  await scene.until(client.put("k", "1"));
  const disks = cluster.snapshotDisks();
  cluster.leader?.stallDisk(50);
  const put = client.put("k", "2", { timeoutMs: 20_000 });
  await scene.runFor(20);
  const held = scene.streams.holdConnections("app");
  await scene.runFor(100);
  assert.equal(cluster.lineage.revision, 2);
  cluster.restore(disks);
  await scene.start(cluster);
  // A second address of the same node.
  await scene.until(client.status("n1.other:7001"));
  for (const connection of held) connection.release();
  assert.equal((await scene.until(put)).revision, 2);
  assert.equal((await scene.until(client.get("k"))).found?.text(), "2");
});

for (const hosts of [["n1"], ["n1", "n2", "n3"]]) {
  test(`a client detects that a ${hosts.length}-node cluster was rolled back, even if a new write reuses the lost write's revision number`, async (scene) => {
    const cluster = await scene.cluster({ hosts });
    const { endpoints } = cluster;
    const { client } = scene.program("app", { endpoints });
    for (let round = 0; round < 5; round++) {
      await scene.until(client.put("k", "kept"));
      const disks = cluster.snapshotDisks();
      await scene.until(client.put("k", "undone"));
      const join = scene.partition("app", hosts);
      cluster.restore(disks);
      // This write reuses the undone revision as soon as there is a leader.
      const eager = scene.program(`eager${round}`, { endpoints, sessions: false }).client;
      const put = eager.put("other", "");
      cluster.start();
      await scene.until(put);
      await eager.close();
      await scene.runFor(100);
      join();
      await assert.rejects(scene.until(client.get("k")), { code: "historyChanged" });
    }
  });
}
