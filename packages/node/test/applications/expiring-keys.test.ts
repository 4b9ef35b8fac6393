import assert from "node:assert/strict";
import { ALL_KEYS, op } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function setUp(scene: Scene) {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const program = scene.program("app", { endpoints: cluster.endpoints });
  const { client: other } = scene.program("other", { endpoints: cluster.endpoints });
  const keys = async () => (await scene.until(other.list(ALL_KEYS))).kvs.map((kv) => kv.keyText());
  return { cluster, program, client: program.client, other, keys };
}

test("ttlMs: keys from every kind of put expire on time, even after their client has closed", async (scene) => {
  const { client, other, keys } = await setUp(scene);
  const ttl = { ttlMs: 3000 };
  const { revision } = await scene.until(client.put("c", ""));
  await scene.until(
    Promise.all([
      client.put("a", "", ttl),
      client.putIfAbsent("b", "", ttl),
      client.putIfUnchanged("c", "", revision, ttl),
      client.namespace("d/").json().put("e", 1, ttl),
      client.transact((tx) => tx.put("f", "", ttl)),
      client.put("stays", ""),
    ]),
  );
  await client.close();
  const leftMs = (await scene.until(other.expiresInMs("a"))) ?? 0;
  assert.ok(leftMs > 2900 && leftMs <= 3000, String(leftMs));
  assert.equal(await scene.until(other.expiresInMs("stays")), Infinity);
  await scene.runFor(2800);
  assert.deepEqual(await keys(), ["a", "b", "c", "d/e", "f", "stays"]);
  await scene.runFor(600);
  assert.deepEqual(await keys(), ["stays"]);
  assert.equal(await scene.until(other.expiresInMs("a")), null);
});

test("ttlMs: overwriting a key replaces its TTL, and a failed conditional put leaves the TTL unchanged", async (scene) => {
  const { client, keys } = await setUp(scene);
  const play = async (): Promise<void> => {
    for (const key of ["kept", "longer", "plain", "refused", "touched"]) {
      await client.put(key, "1", { ttlMs: 2000 });
    }
    await client.put("kept", "2", { ignoreLease: true });
    await client.put("longer", "2", { ttlMs: 60_000 });
    await client.put("plain", "2");
    await client.putIfAbsent("refused", "2", { ttlMs: 60_000 });
    await client.put("touched", "", { ttlMs: 60_000, ignoreValue: true });
  };
  await scene.until(play());
  await scene.runFor(3000);
  assert.deepEqual(await keys(), ["longer", "plain", "touched"]);
});

test("ttlMs: many puts with similar TTLs share a few leases, and no key expires early", async (scene) => {
  const { client } = await setUp(scene);
  const churn = async (at: number): Promise<void> => {
    const ttlMs = 3_600_000 + scene.random.below(200_000);
    const space = client.namespace(`${at}/`);
    const dueMs = scene.nowMs + ttlMs;
    await space.put("k", "", { ttlMs });
    const lateMs = ((await space.expiresInMs("k")) ?? 0) + scene.nowMs - dueMs;
    assert.ok(lateMs > -20 && lateMs < ttlMs * 0.02, String(lateMs));
    await space.delete("k");
  };
  for (const round of [0, 1, 2]) {
    await scene.until(Promise.all(Array.from({ length: 50 }, (_, at) => churn(50 * round + at))));
  }
  assert.ok((await scene.until(client.leases())).length <= 10);
});

test("ttlMs: a client that dies at any point during a put leaves no permanent key", async (scene) => {
  const { cluster, keys } = await setUp(scene);
  for (let step = 0; step < 20; step++) {
    const program = scene.program(`dying${step}`, { endpoints: cluster.endpoints });
    program.client.put(`k${step}`, "", { ttlMs: 2000 }).catch(() => undefined);
    await scene.runFor(step);
    program.pause();
  }
  const written = (await keys()).length;
  assert.ok(written > 0 && written < 20, `the deaths must span the put: ${written}`);
  await scene.runFor(3000);
  assert.deepEqual(await keys(), []);
});

test("ttlMs: a put gets a new lease if the shared lease was revoked or the machine was suspended", async (scene) => {
  const { program, client, other } = await setUp(scene);
  const ttl = { ttlMs: 36_000_000 };
  for (const key of ["a", "b", "c"]) await scene.until(client.put(key, "", ttl));
  for (const lease of await scene.until(other.leases())) {
    await scene.until(other.revokeLease(lease, { force: true }));
  }
  for (const key of ["a", "b", "c"]) await scene.until(client.put(key, "", ttl));
  const resume = program.pause(true);
  await scene.runFor(5000);
  resume();
  await scene.until(client.put("d", "", ttl));
  const [c, d] = (await scene.until(other.list({ from: "c" }))).kvs;
  assert.notEqual(c?.lease, d?.lease);
});

test("when several puts with a TTL wait for the same lease grant, a timeout of one put does not fail the others", async (scene) => {
  const { cluster, client, keys } = await setUp(scene);
  await scene.until(client.put("a", "", { ttlMs: 36_000_000 }));
  cluster.servers[0]?.stallDisk(500);
  const hurried = client.put("b", "", { ttlMs: 36_000_000, timeoutMs: 100 });
  const impatient = client.put("c", "", { ttlMs: 36_000_000, timeoutMs: 50 });
  const patient = client.put("d", "", { ttlMs: 36_000_000 });
  const failures = [hurried, impatient].map((put) =>
    assert.rejects(put, { code: "timeout", outcome: "notApplied" }),
  );
  await scene.until(Promise.all([...failures, patient]));
  assert.deepEqual(await keys(), ["a", "d"]);
});

test("ttlMs: an invalid TTL, or a TTL combined with a lease, is rejected before anything is sent", async (scene) => {
  const { client, other } = await setUp(scene);
  for (const ttlMs of [60, 1999, 0, -1, NaN, Infinity, "5000" as never]) {
    await assert.rejects(client.put("k", "", { ttlMs }), {
      code: "invalid",
      message: /ttlMs.*from 2000/u,
    });
  }
  await assert.rejects(client.put("k", "", { ttlMs: 2000, lease: "1" }), { code: "invalid" });
  await assert.rejects(client.put("k", "", { ttlMs: 2000, ignoreLease: true }), {
    code: "invalid",
  });
  assert.throws(() => op.put("k", "", { ttlMs: 2000 } as never), {
    code: "invalid",
    message: /ttlMs/u,
  });
  assert.deepEqual(await scene.until(other.leases()), []);
});

test("ttlMs: neither the first lease of a window nor its shared one can be revoked or renewed", async (scene) => {
  const { client, other, keys } = await setUp(scene);
  const play = async (): Promise<void> => {
    for (const key of ["a", "b", "c"]) await client.put(key, "", { ttlMs: 3_600_000 });
    const refusal = { code: "invalid", outcome: "notApplied", message: /delete the key/u };
    const leases = await other.leases();
    assert.equal(leases.length, 2);
    for (const leaseId of leases) {
      await assert.rejects(other.revokeLease(leaseId), refusal);
      await assert.rejects(other.namespace("n/").keepLeaseAlive({ id: leaseId }), refusal);
      await assert.rejects(other.grantLease(5000, { leaseId }), refusal);
      assert.notEqual((await other.timeToLive(leaseId)).ttlMs, null);
    }
    await other.revokeLease((await other.list("a")).kvs[0]?.lease ?? "", { force: true });
  };
  await scene.until(play());
  assert.deepEqual(await keys(), ["b", "c"]);
});
