import assert from "node:assert/strict";
import { test } from "./scene.ts";

test("changeMembers: a removal resolves only once the new configuration is committed", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("a", { endpoints: cluster.endpoints });
  await scene.until(client.put("k", ""));
  const { leader } = cluster;
  assert.ok(leader !== null);
  const change = client.changeMembers({ kind: "remove", id: leader.id }).then(({ isComplete }) => {
    assert.deepEqual([isComplete, leader.isLeader], [true, false]);
  });
  await scene.until(change);
});
