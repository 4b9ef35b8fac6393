import assert from "node:assert/strict";
import { op } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function connect(scene: Scene) {
  const { endpoints } = await scene.cluster();
  return scene.program("app", { endpoints }).client;
}

test("increment: concurrent calls get distinct sums, also in a namespace and a transaction", async (scene) => {
  const client = await connect(scene);
  const shop = client.namespace("shop/");
  const calls = Array.from({ length: 50 }, () => shop.increment("hits"));
  const sums = await scene.until(Promise.all(calls));
  assert.deepEqual(new Set(sums), new Set(Array.from({ length: 50 }, (_, at) => at + 1)));
  const success = [op.increment("hits", { by: -60 }), op.increment("new")] as const;
  assert.deepEqual((await scene.until(shop.txn({ success }))).responses, [
    { kind: "increment", value: -10, created: false },
    { kind: "increment", value: 1, created: true },
  ]);
  assert.equal((await scene.until(client.get("shop/hits"))).found?.text(), "-10");
});

test("increment: ttlMs gives fixed windows, also to a key that had no TTL", async (scene) => {
  const client = await connect(scene);
  const count = (key: string) => scene.until(client.increment(key, { ttlMs: 3000 }));
  await scene.until(client.put("permanent", "10"));
  assert.deepEqual([await count("window"), await count("permanent")], [1, 11]);
  await scene.runFor(2000);
  assert.deepEqual([await count("window"), await scene.until(client.increment("window"))], [2, 3]);
  await scene.runFor(1800);
  assert.deepEqual([await count("window"), await count("permanent")], [1, 1]);
});

test("increment: a program's own lease is only for a new key, so revoking it deletes no other", async (scene) => {
  const client = await connect(scene);
  await scene.until(client.put("n", "10"));
  const lease = await scene.until(client.grantLease(60_000));
  await scene.until(client.increment("n", { lease }));
  await scene.until(lease.revoke());
  assert.equal(await scene.until(client.increment("n")), 12);
});

test("increment: refuses a text and options that it cannot honour", async (scene) => {
  const client = await connect(scene);
  await scene.until(client.put("name", "ann"));
  const refused = { code: "invalid", outcome: "notApplied" };
  await assert.rejects(scene.until(client.increment("name")), {
    ...refused,
    reason: "invalidCounter",
  });
  const amounts = [1.5, "2", 2n, Number.NaN, 2 ** 53].map((by) => ({ by }));
  for (const options of [...amounts, 5, { amount: 5 }, { ttl: 60 }, { ifRevision: 1 }]) {
    await assert.rejects(scene.until(client.increment("k", options as never)), refused);
    assert.throws(() => op.increment("k", options as never), refused);
  }
  assert.throws(() => op.increment("k", { ttlMs: 5000, lease: "1f" }), refused);
  assert.equal((await scene.until(client.get("k"))).found, null);
});
