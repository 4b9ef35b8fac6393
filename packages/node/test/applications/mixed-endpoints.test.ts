import assert from "node:assert/strict";
import { Deployment } from "../../../sim/src/applications/deployment.ts";
import { type Scene, test } from "./scene.ts";

const MIXED = { code: "mixedClusters", outcome: "notApplied", message: /other:7001/u };

async function twoClusters(scene: Scene, clusterId = "main") {
  const main = await scene.cluster();
  const other = await scene.cluster({ name: "other", hosts: ["other"], clusterId });
  return { main, other, endpoints: [...other.endpoints, ...main.endpoints] };
}

for (const clusterId of ["main", "other"]) {
  test(`endpoints: a client's calls fail while its endpoints span two clusters (second cluster's name: ${clusterId})`, async (scene) => {
    const { main, other, endpoints } = await twoClusters(scene, clusterId);
    const { client } = scene.program("app", { endpoints });
    // The wrong cluster replies first.
    await scene.until(client.status("other:7001"));
    const calls: (() => Promise<unknown>)[] = [
      () => client.put("k", "1"),
      () => client.get("k", { consistency: "stale" }),
      () => client.watch("k").opened,
      () => client.lock("job"),
      () => client.mirror({ prefix: "k" }),
      () => client.moveLeader(),
      () => client.saveBackup(() => assert.fail()),
    ];
    for (const call of calls) await assert.rejects(scene.until(call()), MIXED);
    other.stop();
    await scene.runFor(3000);
    await scene.until(client.put("k", "2"));
    assert.deepEqual([main.lineage.revision, other.lineage.revision], [1, 0]);
  });
}

test("a client detects that its endpoints reach two clusters with the same name, even if one member has never started", async (scene) => {
  const main = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
  for (const server of main.servers.slice(1)) server.start();
  await scene.cluster({ name: "other", hosts: ["other"], clusterId: "main" });
  await scene.until(scene.program("right", { endpoints: main.endpoints }).client.put("k", "1"));
  const { client } = scene.program("wrong", { endpoints: ["n2:7001", "other:7001"] });
  await assert.rejects(scene.until(client.get("k")), MIXED);
});

test("client: when the endpoints span two clusters, uses the cluster given by the clusterId option and warns about the other", async (scene) => {
  const { main, endpoints } = await twoClusters(scene, "other");
  const { client, warnings } = scene.program("app", { endpoints, clusterId: "main" });
  await scene.until(client.put("k", "1"));
  assert.equal(main.lineage.revision, 1);
  assert.match(warnings.join(), /other at other:7001/u);
});

test("endpoints: a connected client warns but keeps working when it discovers that one endpoint belongs to another cluster", async (scene) => {
  const { main, other, endpoints } = await twoClusters(scene);
  const { client, name, warnings } = scene.program("app", { endpoints });
  const join = scene.partition(name, other.hosts);
  await scene.until(client.put("k", "1"), 200);
  await scene.until(client.put("k", "2"), 50);
  await scene.runFor(2000);
  assert.equal(warnings.length, 0);
  join();
  await scene.runFor(12_000);
  await scene.until(client.put("k", "3"));
  assert.deepEqual([main.lineage.revision, warnings.length], [3, 1]);
  assert.match(warnings.join(), /versus main at other:7001\); using the one at n\d:7001/u);
});

test("client: warns if the only node that responds seems to belong to a different cluster", async (scene) => {
  const { main, endpoints } = await twoClusters(scene);
  const right = scene.program("right", { endpoints: main.endpoints });
  scene.partition(right.name, main.hosts.slice(1));
  await scene.until(right.client.get("k"));
  assert.deepEqual(right.warnings, []);
  main.stop();
  const { client, warnings } = scene.program("wrong", { endpoints });
  await scene.until(client.get("k"));
  assert.match(warnings.join(), /cluster at other:7001, but n1:7001.* are not its members/u);
});

for (const clusterId of ["main", "other"]) {
  test(`endpoints: the client ignores a stray node of another cluster (${clusterId}) at a member's address`, async (scene) => {
    const stray = await scene.cluster({ name: "stray", hosts: ["other", "gone", "n3"], clusterId });
    stray.stop();
    const main = await scene.cluster();
    main.servers[2]?.crash(true);
    stray.servers[2]?.start();
    await scene.runFor(2000);
    for (const first of ["n1:7001", "n3:7001"]) {
      const { client, warnings } = scene.program(`at-${first[1]}`, {
        endpoints: main.endpoints.toReversed(),
      });
      await scene.until(client.status(first));
      await scene.until(client.put("k", first));
      assert.match(warnings.join(), /n3:7001.*using the one at n[12]:7001/u);
    }
    assert.equal(main.lineage.revision, 2);

    stray.stop();
    stray.servers[0]?.start();
    await scene.runFor(2000);
    const { client } = scene.program("wrong", { endpoints: ["other:7001", ...main.endpoints] });
    await assert.rejects(scene.until(client.get("k")), MIXED);
  });
}

for (const at of [0, 1, 2]) {
  test(`endpoints: a new client writes to the current cluster although n${at + 1} runs with a previous cluster's data`, async (scene) => {
    const earlier = await scene.cluster({ name: "earlier", clusterId: "main" });
    earlier.stop();
    const main = await scene.cluster();
    main.servers[at]?.crash(true);
    earlier.servers[at]?.start();
    await scene.runFor(2000);
    for (let number = 1; number <= 8; number++) {
      const { client } = scene.program(`app${number}`, { endpoints: main.endpoints });
      await scene.until(client.put("k", "v"));
      assert.equal(main.lineage.revision, number);
    }
  });
}

test("client: detects that its endpoints span two clusters, even if the clusters share a member address", async (scene) => {
  const other = await scene.cluster({ name: "other", hosts: ["other", "second", "n3"] });
  other.servers[2]?.crash(true);
  const main = await scene.cluster();
  for (const server of main.servers.slice(0, 2)) server.crash(true);
  await scene.runFor(2000);
  const { client } = scene.program("app", { endpoints: [...main.endpoints, "other:7001"] });
  await assert.rejects(scene.until(client.put("k", "v")), MIXED);
});
