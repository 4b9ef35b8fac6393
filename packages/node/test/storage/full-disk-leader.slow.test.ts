import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";

import { eventually } from "@quorate/testkit/eventually";
import { smallCluster, useUpInodes } from "./small-disk.ts";

test("quorated: a leader transfers leadership if its disk has space for log entries but not for a snapshot", async (t) => {
  const disk = await smallCluster(t, [64, 64, 64], "--snapshot-log-bytes=16384");
  if (disk === null) return;
  const { cluster } = disk;
  const n1 = cluster.node("n1");

  // The log's files exist, so its writes still succeed.
  useUpInodes(disk.ballast);
  await eventually("n1's snapshot to wait for space", async () => {
    await cluster.client.put("key", "x".repeat(1000)).catch(() => null);
    return (await cluster.status(n1)).storageState === "full" ? true : null;
  });
  await eventually("n1 to follow", async () =>
    (await cluster.status(n1)).role === "follower" ? true : null,
  );
  assert.notEqual((await cluster.waitForLeader()).id, "n1");
  await cluster.client.put("later", "written");

  rmSync(disk.ballast, { recursive: true });
  await eventually("n1 to resume", async () =>
    (await cluster.status(n1)).storageState === "ok" ? true : null,
  );
  await cluster.waitForConvergence();
});
