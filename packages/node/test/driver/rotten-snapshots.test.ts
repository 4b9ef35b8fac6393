import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@quorate/wire";
import { SnapshotCluster } from "./snapshot-cluster.ts";

/** Three nodes. `isSound` says whether a snapshot that has not rotted arrives intact. */
function createScene(isSound = true) {
  const rotten: Buffer[] = [];
  const cluster = new SnapshotCluster(["n1", "n2", "n3"], {
    isSound: (bytes) => isSound && !rotten.some((file) => file.equals(bytes)),
  });
  for (const id of cluster.ids) cluster.start(id);
  const leader = cluster.leader();
  const follower: NodeId = leader === "n1" ? "n2" : "n1";
  const { driver, machine } = cluster.life(leader);
  /** Makes the follower need a snapshot, after which the leader applies one more entry. */
  const fallBehind = (entryBytes: number, rots: boolean): void => {
    cluster.crash(follower);
    cluster.write(10, entryBytes);
    driver.takeSnapshot();
    if (rots) rotten.push(machine.tape);
    cluster.runFor(100);
    cluster.write(1, 10);
    cluster.told.length = 0;
    cluster.start(follower);
  };
  const count = (event: string): number =>
    cluster.told.filter((text) => text.startsWith(`${leader}: ${event}`)).length;
  return { cluster, follower, fallBehind, count };
}

for (const entryBytes of [10, 100_000]) {
  test(`snapshots: a quiet leader replaces each rotten snapshot, with entries of ${entryBytes} bytes`, () => {
    const { cluster, follower, fallBehind, count } = createScene();
    for (const rots of [true, true, false]) {
      fallBehind(entryBytes, rots);
      cluster.runUntilEqual(follower);
      const copies = cluster.told.filter((text) => text.includes("damaged")).length;
      assert.deepEqual([count("replacing"), count("taken")], rots ? [1, 1] : [0, 0]);
      assert.ok(copies <= 3, `${copies} damaged copies`);
    }
  });
}

test("snapshots: a follower that rejects every snapshot costs its leader only one more", () => {
  const { cluster, follower, fallBehind, count } = createScene(false);
  fallBehind(10, false);
  for (let round = 0; round < 10; round++) {
    cluster.runFor(2000);
    cluster.write(1, 10);
    cluster.crash(follower);
    cluster.start(follower);
  }
  assert.deepEqual([count("replacing"), count("taken")], [1, 1]);
});
