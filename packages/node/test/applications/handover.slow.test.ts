import assert from "node:assert/strict";
import type { Lock, QuorateClient } from "@quorate/client/lib";
import type { Deployment } from "../../../sim/src/applications/deployment.ts";
import { type Scene, test } from "./scene.ts";

function connect(scene: Scene, { endpoints }: Deployment, name: string): QuorateClient {
  return scene.program(name, { endpoints }).client;
}

/** The key of the newest contender for the lock "m". */
async function newestKey(scene: Scene, client: QuorateClient): Promise<Uint8Array> {
  const { kvs } = await scene.until(
    client.list({ prefix: "m/" }, { order: "descend", sortBy: "create" }),
  );
  assert.ok(kvs[0] !== undefined);
  return kvs[0].key;
}

test("lock: a waiter acquires a released lock as soon as the leader's watch event arrives, without another round trip", async (scene) => {
  const cluster = await scene.cluster();
  const [holder, waiter] = [connect(scene, cluster, "holder"), connect(scene, cluster, "waiter")];
  for (let round = 0; round < 3; round++) {
    const lock = await scene.until(holder.lock("m"));
    const waiting = waiter.lock("m");
    await scene.runFor(100);
    const followers = cluster.servers.filter(({ isLeader }) => !isLeader).map(({ host }) => host);
    const join = scene.partition("waiter", followers);
    scene.streams.block("waiter", cluster.leader?.host ?? "");
    await scene.until(lock.release());
    const taken = await scene.until(waiting, 100);
    assert.ok(taken.token > lock.token);
    join();
    scene.streams.unblockAll();
    await scene.until(taken.release());
  }
});

for (const order of ["before", "after"] as const) {
  test(`lock: a waiter does not acquire the lock if its own key was deleted just ${order} the holder released the lock`, async (scene) => {
    const cluster = await scene.cluster({ hosts: ["n1"] });
    const holder = connect(scene, cluster, "holder");
    const waiter = scene.program("waiter", { endpoints: cluster.endpoints });
    const lock = await scene.until(holder.lock("m"));
    const refused = assert.rejects(waiter.client.lock("m"), { code: "leaseNotFound" });
    await scene.runFor(20);
    const resume = waiter.pause();
    const key = await newestKey(scene, holder);
    assert.notDeepEqual(Buffer.from(key), Buffer.from(lock.key));
    const steps = [() => holder.delete(key), () => lock.release()];
    for (const step of order === "before" ? steps : steps.toReversed()) {
      await scene.until<unknown>(step());
    }
    await scene.until(holder.lock("m"));
    resume();
    await scene.until(refused);
  });
}

test("lock: after waiting for a lock, the new holder notices if its lock key is deleted", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const holder = connect(scene, cluster, "holder");
  const lock = await scene.until(holder.lock("m"));
  const waiting = connect(scene, cluster, "waiter").lock("m", { ttlMs: 600_000 });
  await scene.runFor(40);
  const sentBefore = scene.streams.links.sentBytes("waiter");
  await scene.runFor(100);
  assert.equal(scene.streams.links.sentBytes("waiter"), sentBefore);
  await scene.until(lock.release());
  const taken = await scene.until(waiting);
  await scene.until(holder.delete(taken.key));
  assert.ok(await scene.runUntil(() => taken.signal.aborted, 100));
});

test("lock: a lock() call far back in the queue fails immediately when another client deletes its lock key", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const [front, back] = [connect(scene, cluster, "front"), connect(scene, cluster, "back")];
  await scene.until(front.lock("m"));
  for (let count = 0; count < 10; count++) front.lock("m").catch(() => undefined);
  await scene.runFor(100);
  const waiters = [];
  // The second one joins a client that already watches single keys.
  for (const _ of ["first", "second"]) {
    const refused = assert.rejects(back.lock("m", { ttlMs: 600_000 }), { code: "leaseNotFound" });
    await scene.runFor(100);
    waiters.push({ refused, key: await newestKey(scene, front) });
  }
  for (const { refused, key } of waiters.toReversed()) {
    await scene.until(front.delete(key));
    await scene.until(refused, 100);
  }
});

test("lock: a holder that used tryLock is notified when its key is deleted", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const client = connect(scene, cluster, "holder");
  const lock = await scene.until(client.tryLock("m", { ttlMs: 600_000 }));
  assert.ok(lock !== null);
  await scene.until(client.delete(lock.key));
  assert.ok(await scene.runUntil(() => lock.signal.aborted, 100));
});

test("lock: waiters in a long queue are served in order, and those far back send no requests when the lock is released", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const first = await scene.until(connect(scene, cluster, "first").lock("m"));
  const waits: Promise<Lock>[] = [];
  for (let at = 0; at < 14; at++) {
    waits.push(connect(scene, cluster, `c${at}`).lock("m", { ttlMs: 600_000 }));
    await scene.runFor(20);
  }
  await scene.runFor(100);
  const sentBefore = scene.streams.links.sentBytes("c13");
  let held = first;
  for (const [at, wait] of waits.entries()) {
    if (at === 6) {
      const sentBytes = scene.streams.links.sentBytes("c13") - sentBefore;
      assert.ok(sentBytes < 100, `the last waiter has sent ${sentBytes} bytes`);
    }
    await scene.until(held.release());
    const next = await scene.until(wait, 100);
    assert.ok(next.token > held.token);
    held = next;
  }
});

test("lock: when earlier waiters cancel, the next waiter still waits until the holder releases the lock", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const crowd = connect(scene, cluster, "crowd");
  const lock = await scene.until(crowd.lock("m"));
  const giveUp = new AbortController();
  const canceled = Array.from({ length: 8 }, () =>
    assert.rejects(crowd.lock("m", { signal: giveUp.signal }), { code: "canceled" }),
  );
  await scene.runFor(100);
  const waiting = connect(scene, cluster, "last").lock("m");
  await scene.runFor(100);
  giveUp.abort();
  await scene.until(Promise.all(canceled));
  await assert.rejects(scene.until(waiting, 200), /not settled/u);
  await scene.until(lock.release());
  await scene.until(waiting, 100);
});

test("lock: application data stored under the lock's prefix is not sent to waiters", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const holder = connect(scene, cluster, "holder");
  const lock = await scene.until(holder.lock("m"));
  const waiting = connect(scene, cluster, "waiter").lock("m");
  await scene.runFor(100);
  const sentBefore = scene.streams.links.sentBytes("n1");
  for (let at = 0; at < 20; at++) await scene.until(holder.put("m/data", Buffer.alloc(50_000)));
  const sentBytes = scene.streams.links.sentBytes("n1") - sentBefore;
  assert.ok(sentBytes < 200_000, `the node has sent ${sentBytes} bytes`);
  await scene.until(lock.release());
  await scene.until(waiting, 100);
});

test("lock: a waiter connected to a partitioned leader acquires the lock soon after the failover", async (scene) => {
  const cluster = await scene.cluster();
  const lock = await scene.until(connect(scene, cluster, "holder").lock("m"));
  const waiter = connect(scene, cluster, "waiter");
  const waiting = waiter.lock("m");
  await scene.runFor(100);
  // The deposed leader still answers the waiter's pings.
  scene.partition(cluster.leader?.host ?? "", cluster.hosts);
  await scene.until(Promise.all([lock.release(), waiter.put("k", "v")]));
  await scene.until(waiting, 600);
});

const LOADS = {
  "sends large values over a slow link": { slow: "holder", isWriting: true, tasks: 1 },
  "reads large values over a slow link": { slow: "holder", isWriting: false, tasks: 1 },
  "sends more large values than the follower's link carries": {
    slow: "follower",
    isWriting: true,
    tasks: 10,
  },
} as const;

for (const [title, { slow, isWriting, tasks }] of Object.entries(LOADS)) {
  test(`lock: is not lost while its holder ${title}`, async (scene) => {
    const cluster = await scene.cluster({ hosts: slow === "holder" ? ["n1"] : ["n1", "n2"] });
    const { client } = scene.program("holder", { endpoints: cluster.endpoints, timeoutMs: 60_000 });
    const value = Buffer.alloc(1024 * 1024);
    await scene.until(client.put("k", value));
    const lock = await scene.until(client.lock("m", { ttlMs: 4000 }));
    // The send windows forget the fast link.
    await scene.runFor(1000);
    if (slow === "holder") {
      const link = { bytesPerMs: 200, delayUs: 100_000 };
      scene.streams.links.limit("holder", { up: link, down: link });
    } else {
      const host = cluster.servers.find(({ isLeader }) => !isLeader)?.host ?? "";
      scene.streams.links.limit(host, { down: { bytesPerMs: 1000, delayUs: 50_000 } });
    }
    const requests = Array.from({ length: tasks }, () =>
      isWriting ? client.put("k", value) : client.get("k"),
    );
    const revisions = (await scene.until(Promise.all(requests), 60_000)).map((one) => one.revision);
    assert.equal(lock.signal.reason, undefined);
    assert.deepEqual(
      revisions,
      revisions.toSorted((a, b) => a - b),
    );
  });
}
