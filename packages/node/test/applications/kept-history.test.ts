import assert from "node:assert/strict";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { test } from "./scene.ts";

const VALUE = "x".repeat(2000);

test("history: deleted values stay readable at old revisions until new keys need the space", async (scene) => {
  const cluster = await scene.cluster({
    storeLimits: { ...DEFAULT_STORE_LIMITS, maxBytes: 100_000 },
  });
  const { client } = scene.program("app", { endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const fill = (prefix: string): Promise<unknown> =>
    scene.until(Promise.all(Array.from({ length: 30 }, (_, at) => client.put(prefix + at, VALUE))));
  await fill("old/");
  const { revision } = await scene.until(client.deleteRange({ prefix: "old/" }));
  const before = async (): Promise<number> =>
    (await scene.until(client.list({ prefix: "old/" }, { revision: revision - 1 }))).kvs.length;

  cluster.leader?.crash(false);
  await scene.until(client.put("after", "a failover"));
  await scene.runFor(2000);
  assert.equal(await before(), 30);

  cluster.stop();
  await scene.start(cluster);
  await scene.runFor(2000);
  assert.equal(await before(), 30);

  await fill("new/");
  await scene.runFor(1000);
  await assert.rejects(before(), { code: "compacted" });
});
