import assert from "node:assert/strict";
import type { Deployment } from "../../../sim/src/applications/deployment.ts";
import { checkOutages } from "../../../sim/src/applications/outage-check.ts";
import { beginOutage, OUTAGE_KINDS } from "../../../sim/src/applications/outage.ts";
import { type Scene, test } from "./scene.ts";

/** Puts a key whose lease nobody renews. */
async function abandonKey(scene: Scene, cluster: Deployment, ttlMs: number) {
  const { client } = scene.program(`dead${scene.trace.count}`, { endpoints: cluster.endpoints });
  const lease = await scene.until(client.grantLease(ttlMs, { keepAlive: false }));
  await scene.until(client.put("dead", "", { lease }));
  const key = { client, lease, isGone: false };
  cluster.onChange = ({ type }) => (key.isGone ||= type === "delete");
  return key;
}

for (const kind of ["disksStalled", "followersStalled"] as const) {
  for (const durationMs of [5050, 5300, 5600, 5900]) {
    test(`outage (${kind}): ${durationMs} ms get a grace period although short outages have used up theirs`, async (scene) => {
      const cluster = await scene.cluster();
      for (const node of cluster.servers) node.crash();
      await scene.start(cluster);
      const start = (name: string) => scene.program(name, { endpoints: cluster.endpoints });
      const plan = { outages: [{ kind, durationMs }], gapMs: 0, hasFailover: false };
      await checkOutages(scene, cluster, start, plan);
    });
  }
}

for (const kind of OUTAGE_KINDS) {
  for (const hosts of [["n1"], ["n1", "n2", "n3"]]) {
    test(`outage (${kind}): leases that clients keep renewing stay alive through two outages of a ${hosts.length}-node cluster`, async (scene) => {
      const cluster = await scene.cluster({ hosts });
      const outage = { kind, durationMs: 8000 };
      const start = (name: string) => scene.program(name, { endpoints: cluster.endpoints });
      const plan = { outages: [outage, outage], gapMs: 1000, hasFailover: true };
      await checkOutages(scene, cluster, start, plan);
    });
  }

  test(`outage (${kind}): a lease that had one second left can still be renewed afterwards`, async (scene) => {
    const cluster = await scene.cluster();
    const { client, lease } = await abandonKey(scene, cluster, 5000);
    await scene.runFor(4000);
    const end = beginOutage(scene, cluster, kind);
    await scene.runFor(6000);
    end();
    // The next leader takes over the rest of the grace period.
    await scene.runFor(3000);
    cluster.leader?.crash(true);
    await scene.runFor(6000);
    assert.equal(await scene.until(client.keepLeaseAlive(lease.id)), 5000);
  });
}

test("a lease gets its grace period if a follower that was frozen under write load wins the election", async (scene) => {
  const cluster = await scene.cluster();
  const { client, lease } = await abandonKey(scene, cluster, 3000);
  const { leader } = cluster;
  await scene.runFor(1700);
  const end = beginOutage(scene, cluster, "followersFrozen");
  await assert.rejects(scene.until(client.put("late", "", { timeoutMs: 1000 })));
  await scene.runFor(3000);
  end();
  await scene.runFor(10);
  leader?.crash(true);
  await scene.runFor(3000);
  assert.equal(await scene.until(client.keepLeaseAlive(lease.id)), 3000);
});

test("a lease that nobody renews expires on time, even if each new leader had been cut off until its election", async (scene) => {
  const cluster = await scene.cluster();
  const key = await abandonKey(scene, cluster, 15_000);
  for (let round = 0; round < 3; round++) {
    const { leader, servers, hosts } = cluster;
    const heal = scene.partition(servers.find((server) => server !== leader)?.host ?? "", hosts);
    await scene.runFor(5200);
    heal();
    await scene.runFor(500);
    leader?.crash(true);
    await scene.runFor(400);
    cluster.start();
  }
  assert.ok(key.isGone);
});

test("even a brief quorum loss does not count against a lease's TTL", async (scene) => {
  const cluster = await scene.cluster();
  const { client, lease } = await abandonKey(scene, cluster, 2000);
  await scene.runFor(660);
  for (const server of cluster.servers) if (!server.isLeader) server.crash(true);
  await scene.runFor(1300);
  cluster.start();
  await scene.runFor(2000);
  assert.equal(await scene.until(client.keepLeaseAlive(lease.id)), 2000);
});

for (const hasPower of [true, false]) {
  const how = hasPower ? "is killed" : "loses power";
  test(`a lease that nobody renews expires on time, even if each new leader ${how} soon after its election`, async (scene) => {
    const cluster = await scene.cluster();
    const key = await abandonKey(scene, cluster, 5000);
    const startMs = scene.nowMs;
    while (!key.isGone) {
      assert.ok(scene.nowMs - startMs < 7000);
      cluster.leader?.crash(hasPower);
      await scene.until(key.client.get("dead"));
      cluster.start();
      await scene.runFor(400);
    }
    assert.ok(scene.nowMs - startMs > 4900);
  });
}

test("an abandoned lease still expires when the disk stalls repeatedly", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const key = await abandonKey(scene, cluster, 5000);
  for (let stalls = 0; !key.isGone; stalls++) {
    assert.ok(stalls < 12);
    // A stall counts only from the next entry, so a shorter one may be no outage at all.
    cluster.leader?.stallDisk(4000);
    await scene.runFor(4100);
  }
});

test("a lease granted just after a cluster restart expires on time if no leases existed during the restart", async (scene) => {
  const cluster = await scene.cluster();
  await abandonKey(scene, cluster, 2000);
  await scene.runFor(3000);
  cluster.stop();
  cluster.start();
  const key = await abandonKey(scene, cluster, 2000);
  assert.ok(await scene.runUntil(() => key.isGone, 2500));
});

test("a write succeeds exactly once through an outage longer than its session's TTL", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  await scene.until(client.put("k", "1"));
  const end = beginOutage(scene, cluster, "disksStalled");
  const put = client.put("k", "2", { timeoutMs: 200_000 });
  await scene.runFor(10);
  // The reply is lost, so only the session knows that the write took effect.
  const join = scene.partition("app", cluster.hosts);
  await scene.runFor(100_000);
  end();
  await scene.runFor(3000);
  join();
  assert.equal((await scene.until(put)).revision, 2);
});

test("a waiting client gets a lock as soon as the cluster restarts, if the holder lost the lock during the outage", async (scene) => {
  const cluster = await scene.cluster();
  const client = (name: string) => scene.program(name, { endpoints: cluster.endpoints }).client;
  const lock = await scene.until(client("holder").lock("m", { ttlMs: 3000 }));
  const waiting = client("waiter").lock("m", { ttlMs: 3000 });
  await scene.runFor(500);
  cluster.stop();
  await scene.runFor(3000);
  assert.ok(lock.signal.aborted);
  await scene.runFor(20_000);
  await scene.start(cluster);
  // The waiter has lost its lease too, and queues again behind both old keys.
  assert.ok((await scene.until(waiting, 1000)).token > lock.token);
});

test("a lock survives an outage that is shorter than its TTL", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("holder", { endpoints: cluster.endpoints });
  const lock = await scene.until(client.lock("m", { ttlMs: 10_000 }));
  cluster.stop();
  await scene.runFor(8000);
  cluster.start();
  await scene.runFor(30_000);
  assert.equal(lock.signal.aborted, false);
});

test("a lease's signal aborts in its last millisecond, which the leader's rounding may take away", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  await scene.until(client.put("connected", ""));
  const endMs = scene.nowMs + 2000;
  const lease = await scene.until(client.grantLease(2000, { keepAlive: false }));
  await scene.runFor(endMs - 2 - scene.nowMs);
  assert.equal(lease.signal.aborted, false);
  await scene.runFor(1.5);
  assert.equal(lease.signal.aborted, true);
});
