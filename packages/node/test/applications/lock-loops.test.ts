import assert from "node:assert/strict";
import { type Scene, test } from "./scene.ts";

/** A client that has just released a lock, so that its next turn counts as part of a loop. */
async function setUpLoop(scene: Scene) {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const connect = (name: string) => scene.program(name, { endpoints: cluster.endpoints }).client;
  const [client, other] = [connect("looper"), connect("other")];
  await scene.until(other.put("connected", ""));
  await scene.until((await scene.until(client.lock("m"))).release());
  const holderLease = async () => (await scene.until(other.list({ prefix: "m/" }))).kvs[0]?.lease;
  return { client, other, holderLease };
}

test("lock: repeated acquisitions reuse one lease, each with a new token and signal", async (scene) => {
  const { client, other, holderLease } = await setUpLoop(scene);
  const leases = new Set();
  let token = 0;
  for (let turn = 0; turn < 5; turn += 1) {
    const lock = await scene.until(client.lock("m"));
    leases.add(await holderLease());
    assert.ok(lock.token > token);
    ({ token } = lock);
    assert.equal(lock.signal.aborted, false);
    const released = lock.release();
    assert.equal(lock.signal.reason.code, "leaseNotFound");
    await scene.until(released);
    assert.equal(await holderLease(), undefined);
  }
  assert.equal(leases.size, 1);
  await scene.runFor(200);
  assert.deepEqual(await scene.until(other.leases()), []);
});

test("lock: calling release again on an old lock handle does not release a newer acquisition", async (scene) => {
  const { client, holderLease } = await setUpLoop(scene);
  const first = await scene.until(client.lock("m"));
  await scene.until(first.release());
  const second = await scene.until(client.lock("m"));
  await scene.until(first.release());
  await scene.runFor(30_000);
  assert.equal(second.signal.aborted, false);
  assert.notEqual(await holderLease(), undefined);
});

test("lock: once the application has read a lock's 'key' property, the next acquisition uses a new key", async (scene) => {
  const { client, other } = await setUpLoop(scene);
  const keys = new Set();
  for (let turn = 0; turn < 2; turn += 1) {
    const lock = await scene.until(client.lock("m"));
    keys.add(Buffer.from({ ...lock }.key).toString());
    await scene.until(lock.release());
    await scene.until(client.withLock("m", ({ key }) => keys.add(Buffer.from(key).toString())));
    assert.deepEqual(await scene.until(other.leases()), []);
  }
  assert.equal(keys.size, 4);
});

test("lock: a lock still expires after its TTL if release() fails", async (scene) => {
  const { client, other } = await setUpLoop(scene);
  const lock = await scene.until(client.lock("m", { ttlMs: 3000 }));
  await assert.rejects(scene.until(lock.release({ signal: AbortSignal.abort() })));
  await scene.until(other.lock("m"), 5000);
});

test("lock: a client can lock again after another client revokes its lease", async (scene) => {
  const { client, other, holderLease } = await setUpLoop(scene);
  const lock = await scene.until(client.lock("m"));
  await scene.until(other.revokeLease(String(await holderLease())));
  await scene.until(lock.release());
  assert.equal((await scene.until(client.lock("m"))).signal.aborted, false);
});

test("lock: a contended lock costs about one log entry per acquisition", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("looper", { endpoints: cluster.endpoints });
  const takeTurns = async (count: number): Promise<void> => {
    const loop = async (): Promise<void> => {
      for (let turn = 0; turn < count / 4; turn += 1) await (await client.lock("m")).release();
    };
    await scene.until(Promise.all([loop(), loop(), loop(), loop()]));
  };
  await takeTurns(8);
  const before = await scene.until(client.put("mark", ""));
  await takeTurns(100);
  const entries = (await scene.until(client.put("mark", ""))).index - before.index;
  assert.ok(entries < 120, `100 turns took ${entries} entries`);
});
