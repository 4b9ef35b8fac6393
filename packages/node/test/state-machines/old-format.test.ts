import assert from "node:assert/strict";
import { BASE_LEVEL } from "../../src/kv/primitives/features.ts";
import { test } from "../applications/scene.ts";
import { startKeysCluster } from "./keys-cluster.ts";

test("commands: no draft begins until the leader has raised a format older than the base", async (scene) => {
  const { app, client, leader, begun, read } = await startKeysCluster(scene);
  // This write ends the open draft.
  await scene.until(client.put("k/count", "1"));
  const { store } = leader();
  let level = BASE_LEVEL - 1;
  Object.defineProperty(store, "level", { get: () => level });
  const begunBefore = begun.length;
  const counted = app.apply("count", "k/count");
  await scene.runFor(500);
  assert.equal(begun.length, begunBefore);
  level = BASE_LEVEL;
  assert.equal(await scene.until(counted), 2);
  assert.equal(await read("k/count"), "2");
});
