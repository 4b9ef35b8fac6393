import assert from "node:assert/strict";
import { type Scene, test } from "./scene.ts";

const TERMS = { ttlMs: 3000, graceMs: 20_000 };

async function setUp(scene: Scene) {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { endpoints } = cluster;
  const { client } = scene.program("holder", { endpoints });
  const { client: other } = scene.program("other", { endpoints });
  /** Lets the holder's leases time out, although they survive in the cluster. */
  const outage = async (): Promise<void> => {
    cluster.stop();
    await scene.runFor(TERMS.ttlMs + 10);
    cluster.start();
  };
  return { client, other, outage };
}

test("graceMs: the signal aborts after the TTL, and nothing revokes before the release", async (scene) => {
  const { client, other, outage } = await setUp(scene);
  const lock = await scene.until(client.lock("lock", TERMS));
  const permit = await scene.until(client.semaphore("permit", 1).acquire(TERMS));
  const leadership = await scene.until(client.campaign("election", "", TERMS));
  const held = async (): Promise<number> => (await scene.until(other.list({ prefix: "" }))).count;
  await scene.runFor(60_000);
  assert.ok([lock, permit, leadership].every(({ signal }) => !signal.aborted));
  await outage();
  assert.ok([lock, permit, leadership].every(({ signal }) => signal.aborted));
  await scene.runFor(TERMS.graceMs);
  assert.equal(await held(), 3);
  await scene.until(lock.release());
  assert.equal(await held(), 2);
  await scene.runFor(30_000);
  assert.equal(await held(), 0);
});

test("graceMs: a waiter whose lease timed out leaves the queue at once", async (scene) => {
  const { client, other, outage } = await setUp(scene);
  const held = await scene.until(other.lock("lock", { ttlMs: 600_000 }));
  const waiting = client.lock("lock", TERMS);
  await scene.runFor(100);
  await outage();
  await scene.until(held.release());
  const releasedAtMs = scene.nowMs;
  await scene.until(waiting);
  assert.ok(scene.nowMs - releasedAtMs < TERMS.graceMs / 2);
});

test("graceMs: it adds to the shortest TTL, and a reused lease has the same grace", async (scene) => {
  const { client } = await setUp(scene);
  const play = async (): Promise<void> => {
    for (let round = 0; round < 3; round++) await (await client.lock("l", { ttlMs: 1 })).release();
    await client.lock("l", { ttlMs: 1, graceMs: 7000 });
    const lease = (await client.list({ prefix: "l/" })).kvs[0]?.lease ?? "";
    assert.equal((await client.timeToLive(lease)).grantedTtlMs, 9000);
    await assert.rejects(client.lock("l", { graceMs: -1 }), { code: "invalid" });
  };
  await scene.until(play());
});
