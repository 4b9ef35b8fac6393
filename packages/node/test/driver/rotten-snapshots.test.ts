import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@quorate/wire";
import { SnapshotCluster } from "./snapshot-cluster.ts";

/** Three nodes. `isSound` says whether a snapshot that has not rotted arrives intact. */
function createScene(isSound = true) {
  const cluster = new SnapshotCluster(["n1", "n2", "n3"], { isSound: () => isSound });
  for (const id of cluster.ids) cluster.start(id);
  const leader = cluster.leader();
  const follower: NodeId = leader === "n1" ? "n2" : "n1";
  const { driver } = cluster.life(leader);
  /** Makes the follower need a snapshot, after which nothing is written. */
  const fallBehind = (entryBytes: number, rots: boolean): void => {
    cluster.crash(follower);
    cluster.write(10, entryBytes);
    driver.takeSnapshot();
    cluster.runFor(100);
    const { files, recovered } = cluster.disk(leader);
    const { lastIncludedIndex, lastIncludedTerm } = recovered.snapshot;
    if (rots) assert.ok(files.rot(lastIncludedIndex, lastIncludedTerm, (size) => size - 1));
    cluster.told.length = 0;
    cluster.start(follower);
  };
  const count = (event: string): number =>
    cluster.told.filter((text) => text.startsWith(`${leader}: ${event}`)).length;
  return { cluster, leader, follower, fallBehind, count };
}

for (const entryBytes of [10, 100_000]) {
  test(`snapshots: a quiet leader replaces each rotten snapshot, with entries of ${entryBytes} bytes`, () => {
    const { cluster, follower, fallBehind, count } = createScene();
    for (const rots of [true, true, false]) {
      fallBehind(entryBytes, rots);
      cluster.runUntilEqual(follower);
      const copies = cluster.told.filter((text) => text.includes("damaged")).length;
      assert.equal(count("lost"), rots ? 1 : 0);
      assert.ok(copies <= 3, `${copies} damaged copies`);
    }
  });
}

test("snapshots: a follower that rejects every snapshot makes its leader write no other", () => {
  const { cluster, follower, fallBehind, count } = createScene(false);
  fallBehind(10, false);
  for (let round = 0; round < 10; round++) {
    cluster.runFor(2000);
    cluster.write(1, 10);
    cluster.crash(follower);
    cluster.start(follower);
  }
  assert.deepEqual([count("lost"), count("taken")], [0, 0]);
});

test("snapshots: a rotten snapshot is replaced although nothing can commit without its recipient", () => {
  const { cluster, leader, follower, fallBehind } = createScene();
  fallBehind(10, true);
  for (const id of cluster.ids) if (id !== leader && id !== follower) cluster.crash(id);
  cluster.runUntilEqual(follower);
  cluster.write(1, 10);
});
