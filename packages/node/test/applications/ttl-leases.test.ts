/* The client's fallback for a cluster whose upgrade is not finished. Delete this with it. */
import assert from "node:assert/strict";
import { ALL_KEYS, compare, op } from "@quorate/client/lib";
import { expiryId } from "@quorate/wire";
import { type Scene, test } from "./scene.ts";

/** The store level of that data format. */
const FORMAT_15 = 14;

async function setUp(scene: Scene) {
  const cluster = await scene.cluster({ hosts: ["n1"], heldAtLevel: FORMAT_15 });
  const program = scene.program("app", { endpoints: cluster.endpoints });
  const { client: other } = scene.program("other", { endpoints: cluster.endpoints });
  const keys = async () => (await scene.until(other.list(ALL_KEYS))).kvs.map((kv) => kv.keyText());
  return { cluster, program, client: program.client, other, keys };
}

test("held upgrade: keys from every kind of put expire on time, even after their client has closed", async (scene) => {
  const { client, other, keys } = await setUp(scene);
  const ttl = { ttlMs: 3000 };
  const { revision } = await scene.until(client.put("c", ""));
  await scene.until(client.put("i", "1"));
  await scene.until(
    Promise.all([
      client.put("a", "", ttl),
      client.putIfAbsent("b", "", ttl),
      client.putIfUnchanged("c", "", revision, ttl),
      client.namespace("d/").json().put("e", 1, ttl),
      client.transact((tx) => tx.put("f", "", ttl)),
      client.txn({ success: [op.txn({ success: [op.put("g", "", ttl)] })] }),
      client.txn({ compare: [compare("x", "version", ">", 0)], failure: [op.increment("h", ttl)] }),
      client.increment("i", ttl),
      client.json().update("j", () => 1, ttl),
      client.put("stays", ""),
    ]),
  );
  await client.close();
  const leftMs = (await scene.until(other.expiresInMs("a"))) ?? 0;
  assert.ok(leftMs > 2900 && leftMs <= 3100, String(leftMs));
  assert.equal(await scene.until(other.expiresInMs("stays")), Infinity);
  await scene.runFor(2800);
  assert.deepEqual(await keys(), ["a", "b", "c", "d/e", "f", "g", "h", "i", "j", "stays"]);
  await scene.runFor(700);
  assert.deepEqual(await keys(), ["stays"]);
  assert.equal(await scene.until(other.expiresInMs("a")), null);
});

test("held upgrade: many puts with similar TTLs share a few leases, and no key expires early", async (scene) => {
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

test("held upgrade: a client that dies at any point during a put leaves no permanent key", async (scene) => {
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

test("held upgrade: a put gets a new lease if the shared lease was revoked or the machine was suspended", async (scene) => {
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

test("held upgrade: when several puts with a TTL wait for the same lease grant, a timeout of one put does not fail the others", async (scene) => {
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

test("held upgrade: neither the first lease of a window nor its shared one can be revoked or renewed", async (scene) => {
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

test("held upgrade: an increment gives an existing key its TTL, though nothing refuses the reserved id", async (scene) => {
  const { client } = await setUp(scene);
  await scene.until(client.put("n", "1"));
  assert.equal(await scene.until(client.increment("n", { ttlMs: 60_000 })), 2);
  assert.ok(((await scene.until(client.expiresInMs("n"))) ?? Infinity) <= 60_000);
});

test("held upgrade: a client that closes revokes the leases that got no key, and no others", async (scene) => {
  const { endpoints } = await scene.cluster({ heldAtLevel: FORMAT_15 });
  const options = { ttlMs: 3_600_000 };
  for (const round of [1, 2, 3]) {
    const { client } = scene.program(`app${round}`, { endpoints });
    for (let count = 0; count < 3; count++) await scene.until(client.increment("n", options));
    await scene.until(client.putIfAbsent("once", "", { ttlMs: 600_000 }));
    // Its lease is shared with increments that did not use it.
    const inFlight = round === 3 ? client.increment("last", options).catch(() => null) : null;
    await scene.runFor(0.01);
    await scene.until(Promise.all([client.close(), inFlight]));
  }
  const { client } = scene.program("reader", { endpoints });
  const { kvs } = await scene.until(client.list({ prefix: "" }));
  assert.deepEqual(
    kvs.map((kv) => `${kv.keyText()}=${kv.text()}`),
    ["last=1", "n=9", "once="],
  );
  assert.equal((await scene.until(client.leases())).length, 3);
});

test("held upgrade: closing the client revokes the lease of a branch that did not run, and no other", async (scene) => {
  const { client, other, keys } = await setUp(scene);
  await scene.until(
    client.txn({
      compare: [compare("x", "version", ">", 0)],
      success: [op.put("no", "", { ttlMs: 60_000 })],
      failure: [op.put("yes", "", { ttlMs: 600_000 })],
    }),
  );
  await scene.until(client.close());
  assert.deepEqual([await keys(), (await scene.until(other.leases())).length], [["yes"], 1]);
});

test("held upgrade: keys with an exact time share a lease, which ends within a second of it", async (scene) => {
  const { client } = await setUp(scene);
  const leftMs = 30 * 86_400_000;
  // oxlint-disable-next-line no-restricted-properties -- The fallback has only its own machine's clock.
  const lease = expiryId(Date.now() + leftMs);
  await scene.until(client.txn({ success: ["a", "b"].map((key) => op.put(key, "", { lease })) }));
  const lateMs = ((await scene.until(client.expiresInMs("b"))) ?? 0) - leftMs;
  assert.ok(lateMs > -30_000 && lateMs <= 1000, String(lateMs));
  assert.equal((await scene.until(client.leases())).length, 1);
});

test("held upgrade: an import takes one lease for each second, in whatever order its times come", async (scene) => {
  const { client } = await setUp(scene);
  // oxlint-disable-next-line no-restricted-properties -- The fallback has only its own machine's clock.
  const firstMs = Date.now() + 36_000_000;
  const [batchCount, batchKeys] = [42, 100];
  for (const round of ["a", "b"]) {
    for (let batch = 0; batch < batchCount; batch++) {
      const success = Array.from({ length: batchKeys }, (_, at) => {
        const second = batch * batchKeys + at;
        return op.put(`${round}${second}`, "", { lease: expiryId(firstMs + 1000 * second) });
      });
      await scene.until(client.txn({ success }));
    }
  }
  // The simulated clock and the real one part, which can move the times by some seconds.
  const { length } = await scene.until(client.leases());
  assert.ok(length < 1.2 * batchCount * batchKeys, String(length));
});

test("held upgrade: a busy client stores times within ten seconds of the finish", async (scene) => {
  const { client } = await setUp(scene);
  const putAndRead = async () => {
    await client.put("k", "", { ttlMs: 60_000 });
    return (await client.get("k")).found?.expiresAtMs;
  };
  assert.equal(await scene.until(putAndRead()), undefined);
  await scene.until(client.finishUpgrade());
  for (let second = 0; second < 10; second++) {
    await scene.until(putAndRead());
    await scene.runFor(1000);
  }
  assert.notEqual(await scene.until(putAndRead()), undefined);
});
