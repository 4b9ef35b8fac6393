import assert from "node:assert/strict";
import { ALL_KEYS, compare, op } from "@quorate/client/lib";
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
  assert.deepEqual(await scene.until(other.leases()), []);
  const leftMs = (await scene.until(other.expiresInMs("a"))) ?? 0;
  assert.ok(leftMs > 2900 && leftMs <= 3000, String(leftMs));
  assert.equal(await scene.until(other.expiresInMs("stays")), Infinity);
  await scene.runFor(2800);
  assert.deepEqual(await keys(), ["a", "b", "c", "d/e", "f", "g", "h", "i", "j", "stays"]);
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
  assert.throws(() => op.put("k", "", { ttlMs: 2000, keepTtl: true }), {
    code: "invalid",
    message: /ttlMs/u,
  });
  assert.deepEqual(await scene.until(other.leases()), []);
});

test("ttlMs: a transaction that also names an ended lease fails, and takes no lease", async (scene) => {
  const { client } = await setUp(scene);
  const success = [op.put("a", "", { ttlMs: 60_000 }), op.put("b", "", { lease: "1f" })];
  await scene.until(assert.rejects(client.txn({ success }), { code: "leaseNotFound" }));
  assert.deepEqual(await scene.until(client.leases()), []);
});

test("expiresAtMs: every way to read a key shows its time, and none for a permanent or leased key", async (scene) => {
  const { client } = await setUp(scene);
  const play = async (): Promise<void> => {
    await client.put("n/ttl", "1", { ttlMs: 60_000 });
    await client.put("n/leased", "1", { lease: await client.grantLease(60_000) });
    await client.put("n/plain", "1");
    const space = client.namespace("n/");
    await using mirror = await space.mirror(ALL_KEYS);
    const readings = async (key: string) => [
      (await space.get(key)).found,
      (await space.list(key)).kvs[0],
      (await space.json().get(key)).found,
      (await space.history(key).next()).value,
      (await space.putIfAbsent(key, "")).found,
      await space.transact(async (tx) => (await tx.get(key)).found),
      mirror.get(key),
    ];
    const [time, ...others] = (await readings("ttl")).map((record) => record?.expiresAtMs);
    const writtenAt = (await space.history("ttl").next()).value?.time?.getTime() ?? NaN;
    assert.ok(Math.abs((time ?? NaN) - writtenAt - 60_000) < 100, `${time} for ${writtenAt}`);
    assert.deepEqual(new Set(others), new Set([time]));
    for (const record of [...(await readings("plain")), ...(await readings("leased"))]) {
      assert.ok(!("expiresAtMs" in (record ?? assert.fail("no record"))));
    }
  };
  await scene.until(play());
});

test("keepTtl: every kind of put keeps the exact time, and none creates a missing key", async (scene) => {
  const { client, keys } = await setUp(scene);
  const keep = { keepTtl: true };
  const puts = [
    (key: string) => client.put(key, "1", keep),
    async (key: string) => client.putIfUnchanged(key, "2", (await client.get(key)).found, keep),
    (key: string) => client.txn({ success: [op.put(key, "3", keep)] }),
    (key: string) => client.transact((tx) => tx.put(key, "4", keep)),
    (key: string) => client.json().put(key, 5, keep),
    (key: string) => client.json().update(key, () => 6, keep),
  ];
  const play = async (): Promise<void> => {
    await client.put("k", "0", { ttlMs: 60_000 });
    const time = (await client.get("k")).found?.expiresAtMs ?? assert.fail("no time");
    for (const [at, put] of puts.entries()) {
      await put("k");
      const { found } = await client.get("k");
      assert.deepEqual([found?.text(), found?.expiresAtMs], [String(at + 1), time]);
      await assert.rejects(put("missing"), { code: "keyNotFound" });
    }
    await assert.rejects(client.increment("missing", keep as never), { code: "invalid" });
    await assert.rejects(client.put("missing", "", { expiresAtMs: time } as never), /ttlMs/u);
  };
  await scene.until(play());
  assert.deepEqual(await keys(), ["k"]);
});

test("reason: every stream of changes tells an expiry from a delete", async (scene) => {
  const { client } = await setUp(scene);
  const options = { noPut: true };
  // The first two watches get the same message from the node.
  const watches = [client, client, client.namespace("c/")].map((space) =>
    space.watch(ALL_KEYS, options),
  );
  const jsonWatch = client.json().watch(ALL_KEYS, options);
  const play = async (): Promise<unknown[][]> => {
    await Promise.all([...watches, jsonWatch].map(({ opened }) => opened));
    await client.put("c/deleted", "1", { ttlMs: 60_000 });
    await client.put("c/timed", "1", { ttlMs: 2000 });
    await client.put("c/unrenewed", "1", {
      lease: await client.grantLease(4000, { keepAlive: false }),
    });
    await using mirror = await client.mirror(ALL_KEYS);
    const streams = [...watches, jsonWatch, mirror.changes()];
    await client.delete("c/deleted");
    const reasonsOf = async (stream: AsyncIterable<{ readonly events: readonly object[] }>) => {
      const reasons: unknown[] = [];
      for await (const { events } of stream) {
        reasons.push(...events.map((event) => ("reason" in event ? event.reason : "none")));
        if (reasons.length === 3) break;
      }
      return reasons;
    };
    const seen = await Promise.all(streams.map(reasonsOf));
    const history = await Array.fromAsync(client.namespace("c/").history(ALL_KEYS, { limit: 3 }));
    return [...seen, history.map(({ reason }) => reason ?? "none").toReversed()];
  };
  const expected = Array.from({ length: 6 }, () => ["none", "expired", "expired"]);
  assert.deepEqual(await scene.until(play()), expected);
});

test("revert: a key gets its old time back, and an old version whose time has passed counts as absent", async (scene) => {
  const { client } = await setUp(scene);
  const state = async () =>
    (await client.list(ALL_KEYS)).kvs.map((kv) => [kv.keyText(), kv.text(), kv.expiresAtMs]);
  const prepare = async () => {
    for (const key of ["deleted", "permanent", "prolonged"]) {
      await client.put(key, "old", { ttlMs: 60_000 });
    }
    await client.put("setting", "old");
    const kept = await state();
    await client.put("ended", "old", { ttlMs: 2000 });
    const { revision } = await client.put("reused", "old", { ttlMs: 2000 });
    await client.delete("deleted");
    for (const key of ["permanent", "reused"]) await client.put(key, "new");
    for (const key of ["new", "prolonged", "setting"]) {
      await client.put(key, "new", { ttlMs: 600_000 });
    }
    return { kept, toRevision: revision };
  };
  const { kept, toRevision } = await scene.until(prepare());
  await scene.runFor(3000);
  // The simulated cluster's date is far from this machine's, which therefore cannot have decided.
  const result = await scene.until(client.revert(ALL_KEYS, { toRevision }));
  assert.partialDeepStrictEqual(result, { created: 1, changed: 3, deleted: 2, skipped: 0 });
  assert.deepEqual(await scene.until(state()), kept);
});
