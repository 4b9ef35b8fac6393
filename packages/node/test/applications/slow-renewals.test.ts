/* Leases whose keep-alives are answered late. */
import assert from "node:assert/strict";
import { type Scene, test } from "./scene.ts";

async function start(scene: Scene, ttlMs: number) {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  const lease = await scene.until(client.namespace("app/").grantLease(ttlMs));
  return { cluster, client, lease };
}

for (const [ttlMs, delayMs] of [
  [3000, 800],
  [3000, 1400],
  [10_000, 2000],
] as const) {
  test(`a lease of ${ttlMs} ms is kept while every reply takes ${delayMs} ms`, async (scene) => {
    const { cluster, lease } = await start(scene, ttlMs);
    const fault = { dropChance: 0, delayUs: delayMs * 1000 };
    for (const host of cluster.hosts) scene.streams.degrade(host, "app", fault);
    await scene.runFor(10 * ttlMs);
    assert.equal(lease.signal.reason, undefined);
  });
}

test("a late reply renews a lease from when its own attempt was sent", async (scene) => {
  const { cluster, lease } = await start(scene, 3000);
  // The first keep-alive is sent after 1000 ms, and the second after 1500 ms. Both wait for the disks.
  await scene.runFor(900);
  for (const node of cluster.servers) node.stallDisk(900);
  await scene.runFor(1000);
  scene.partition("app", cluster.hosts);
  await scene.runFor(2000);
  assert.equal(lease.signal.aborted, false);
  await scene.runFor(100);
  assert.equal(lease.signal.aborted, true);
});
