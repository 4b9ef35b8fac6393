import assert from "node:assert/strict";
import { checkBusyLockHolder } from "../../../sim/src/applications/busy-holder.ts";
import { test } from "./scene.ts";

for (const round of [1, 2, 3]) {
  test(`lock: a holder that blocks its event loop keeps the lock through a failover (run ${round})`, async (scene) => {
    const cluster = await scene.cluster();
    await checkBusyLockHolder(scene, cluster, (endpoints) => scene.program("busy", { endpoints }));
  });
}

test("lock: a holder keeps the lock even if each event loop turn takes a third of the TTL", async (scene) => {
  const cluster = await scene.cluster();
  const holder = scene.program("holder", { endpoints: cluster.endpoints });
  const lock = await scene.until(holder.client.lock("m", { ttlMs: 45_000 }));
  holder.blockEventLoop(14_900);
  await scene.runFor(150_000);
  assert.equal(lock.signal.reason, undefined);
});

test("lock: a waiter gets the lock even if the holder releases it just before the waiter starts watching", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("holder", { endpoints: cluster.endpoints });
  const waiter = scene.program("waiter", { endpoints: cluster.endpoints });
  // Stops the waiter before each reply on its way into the queue, however long the node takes.
  for (let replies = 0; replies < 10; replies += 1) {
    const lock = await scene.until(client.lock("m"));
    const waiting = waiter.client.lock("m");
    let resume = waiter.pause();
    for (let step = 0; step <= replies; step += 1) {
      resume();
      // Long enough to send the next request, but shorter than a round trip.
      await scene.runFor(0.05);
      resume = waiter.pause();
      await scene.runFor(100);
    }
    await scene.until(lock.release());
    resume();
    await scene.until((await scene.until(waiting, 1000)).release());
  }
});

test("lease: the TTL counts from when the keep-alive was sent, not from when the reply is read", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const holder = scene.program("holder", { endpoints: cluster.endpoints });
  const lease = await scene.until(holder.client.grantLease(3000));
  await scene.until(holder.client.put("k", "v", { lease }));
  // The keep-alive after 1 s arrives. Its reply is read 1.5 s late, and no later one arrives.
  await scene.runFor(900);
  scene.streams.block("n1", "holder");
  await scene.runFor(100);
  const resume = holder.pause();
  scene.streams.block("holder", "n1");
  scene.streams.unblock("n1", "holder");
  await scene.runFor(1500);
  resume();
  await scene.runFor(700);
  assert.equal(lease.signal.aborted, false, "the reply has renewed it");

  const { revision } = cluster.lineage;
  assert.ok(await scene.runUntil(() => cluster.lineage.revision > revision, 5000));
  assert.equal(lease.signal.aborted, true, "its key is gone");
});

test("lease: a machine suspended for longer than the TTL sees the lease as lost on waking", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const holder = scene.program("holder", { endpoints: cluster.endpoints });
  const lease = await scene.until(holder.client.grantLease(5000));
  const wake = holder.pause(true);
  await scene.runFor(6000);
  wake();
  assert.equal(lease.signal.aborted, true);
});

test("lock: a holder keeps the lock while other clients saturate a slow link with large values", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1", "n2"] });
  const connect = (name: string) =>
    scene.program(name, { endpoints: cluster.endpoints, timeoutMs: 60_000 }).client;
  const lock = await scene.until(connect("holder").lock("m", { ttlMs: 4000 }));
  // 4 Mbit/s towards the follower: all values together take 6 s.
  const follower = cluster.servers.find(({ isLeader }) => !isLeader);
  scene.streams.links.limit(follower?.host ?? "", { down: { bytesPerMs: 500, delayUs: 50_000 } });
  const writer = connect("writer");
  const puts = Array.from({ length: 12 }, (_, at) => writer.put(`k${at}`, Buffer.alloc(250_000)));
  const revisions = (await scene.until(Promise.all(puts), 30_000)).map(({ revision }) => revision);
  assert.equal(lock.signal.reason, undefined);
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
    "they keep their order",
  );
});

test("lock: a holder with a very slow event loop still reconnects and keeps the lock", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const holder = scene.program("holder", { endpoints: cluster.endpoints });
  const lock = await scene.until(holder.client.lock("m", { ttlMs: 45_000 }));
  holder.blockEventLoop(1500);
  cluster.stop();
  await scene.start(cluster);
  await scene.runFor(90_000);
  assert.equal(lock.signal.reason, undefined);
});
