import assert from "node:assert/strict";
import { test } from "./scene.ts";

test("changeMembers: a removal resolves only once the new configuration is committed", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("a", { endpoints: cluster.endpoints });
  await scene.until(client.put("k", ""));
  const { leader } = cluster;
  assert.ok(leader !== null);
  const trial = client.changeMembers({ kind: "remove", id: leader.id }, { dryRun: true });
  assert.equal((await scene.until(trial)).isComplete, false);
  const change = client.changeMembers({ kind: "remove", id: leader.id }).then(({ isComplete }) => {
    assert.deepEqual([isComplete, leader.isLeader], [true, false]);
  });
  await scene.until(change);
});

test("changeMembers: a replacement reports isComplete: false until the new node has caught up", async (scene) => {
  const { endpoints } = await scene.cluster();
  const { client } = scene.program("a", { endpoints });
  const change = { kind: "replace", id: "n3", withId: "n4", address: "n4:7001" } as const;
  const { isComplete } = await scene.until(client.changeMembers(change, { force: true }), 1000);
  assert.equal(isComplete, false);
});
