import assert from "node:assert/strict";
import { ALL_KEYS, raiseRevision } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function connect(scene: Scene) {
  const { endpoints } = await scene.cluster();
  return scene.program("app", { endpoints }).client;
}

test("raising the revision leaves a store with keys as it is, even if the key is just ahead in the log", async (scene) => {
  const client = await connect(scene);
  await scene.until(client.put("k", "old"));
  await scene.until(client.delete("k"));
  const both = Promise.all([client.put("k", "new"), raiseRevision(client, 5000)]);
  const [{ revision }, reached] = await scene.until(both);
  assert.deepEqual([revision, reached], [3, 3]);
  assert.equal((await scene.until(client.list("k", { revision: 1 }))).kvs[0]?.text(), "old");
});

test("raising the revision never lowers it, and leaves room for later writes", async (scene) => {
  const client = await connect(scene);
  for (const wanted of [5000, 5000, 10, 0]) {
    assert.equal(await scene.until(raiseRevision(client, wanted)), 5000);
  }
  await assert.rejects(scene.until(raiseRevision(client, 2 ** 52 + 1)), { code: "invalid" });
  assert.equal((await scene.until(client.put("k", ""))).revision, 5001);
});

test("a mirror follows a raised revision, and a revert reaches back to it but no further", async (scene) => {
  const client = await connect(scene);
  await scene.until(client.put("gone", ""));
  await scene.runFor(1000);
  const { value: change } = await scene.until(client.history("gone").next());
  assert.ok(change?.time instanceof Date);
  await scene.until(client.delete("gone"));
  const mirror = await scene.until(client.mirror(ALL_KEYS));
  await scene.until(raiseRevision(client, 5000));
  await scene.until(client.put("k", "1"));
  await scene.runFor(2000);
  assert.equal(mirror.get("k")?.text(), "1");
  const compacted = { code: "compacted" };
  await assert.rejects(scene.until(client.revisionAt(change.time)), compacted);
  await assert.rejects(scene.until(client.revert(ALL_KEYS, { toRevision: 1 })), compacted);
  await scene.until(client.revert(ALL_KEYS, { toRevision: 5000 }));
  assert.equal((await scene.until(client.get("k"))).found, null);
});

test("a watch that is open while the revision is raised gets the next change", async (scene) => {
  const client = await connect(scene);
  const watch = client.watch(ALL_KEYS);
  await scene.until(watch.opened);
  await scene.until(raiseRevision(client, 5000));
  await scene.until(client.put("k", "1"));
  assert.equal((await scene.until(watch.next())).value?.revision, 5001);
});
