import assert from "node:assert/strict";
import type { Deployment } from "../../../sim/src/applications/deployment.ts";
import { resultOrError } from "../../../sim/src/clients/sim-program.ts";
import { FrontEnd } from "../../../sim/src/etcd/front-end.ts";
import { SimCall } from "../../../sim/src/etcd/sim-call.ts";
import { type Scene, test } from "./scene.ts";

/** 8 Mbit/s, which carries 500 kB/s to each of two followers. */
const THIN = { bytesPerMs: 1000, delayUs: 1000 };

/** Offers 1 MB/s of puts without waiting for replies. */
function startLoad(scene: Scene, cluster: Deployment, valueBytes: number): void {
  const writers = 16;
  for (let at = 0; at < writers; at++) {
    const program = scene.program(`writer${at}`, { endpoints: cluster.endpoints });
    const value = Buffer.alloc(valueBytes);
    program.run(async () => {
      for (;;) {
        void resultOrError(program.client.put(`key${at}`, value));
        await program.sleep((writers * valueBytes) / 1000);
      }
    });
  }
}

for (const valueBytes of [2000, 12_000, 40_000]) {
  test(`thin line: under a load of ${valueBytes}-byte puts, a lock stays held and the leader can be moved`, async (scene) => {
    const cluster = await scene.cluster();
    const { client } = scene.program("operator", { endpoints: cluster.endpoints });
    const lock = await scene.until(client.lock("m"));
    const { leader } = cluster;
    startLoad(scene, cluster, valueBytes);
    await scene.runFor(500);
    scene.streams.links.limit(leader?.host ?? "", { up: THIN });
    await scene.runFor(15_000);
    assert.equal(cluster.leader, leader);
    const { leaderId } = await scene.until(client.moveLeader());
    assert.notEqual(leaderId, leader?.id);
    assert.equal(lock.signal.reason, undefined);
  });
}

test("thin line: a small write does not queue behind other connections' large writes", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("small", { endpoints: cluster.endpoints });
  await scene.until(client.put("key", "old"));
  scene.streams.links.limit(cluster.leader?.host ?? "", { up: THIN });
  startLoad(scene, cluster, 300_000);
  await scene.runFor(6000);
  // One large write is in the log, for 0.6 s. A turn after all 16 writers would take 10 s.
  for (let count = 0; count < 3; count++) await scene.until(client.put("key", "new"), 2000);
});

for (const via of ["the leader", "a follower"]) {
  test(`thin line: the leader can be moved under puts through etcd's API on ${via}`, async (scene) => {
    const cluster = await scene.cluster({
      etcd: { sessionTtlMs: 60_000, onServing: () => undefined },
    });
    const { client } = scene.program("operator", { endpoints: cluster.endpoints });
    const { leader } = cluster;
    const follower = cluster.servers.find((node) => node !== leader) ?? assert.fail();
    const node = (via === "the leader" ? leader : follower)?.servingNode ?? assert.fail();
    const connection = new FrontEnd(node).connect("writer");
    const request = { key: Buffer.from("key"), value: Buffer.alloc(12_000) };
    const put = (): void => {
      void new SimCall(connection, 30_000).unary("Put", request);
      scene.after(12, put);
    };
    scene.streams.links.limit(leader?.host ?? "", { up: THIN });
    put();
    await scene.runFor(15_000);
    assert.equal(cluster.leader, leader);
    assert.ok((await scene.until(client.list("key"))).revision > 300);
    // Either follower may get less of the line and fall behind, and is then refused as a target.
    assert.notEqual((await scene.until(client.moveLeader())).leaderId, leader?.id);
  });
}
