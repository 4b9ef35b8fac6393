import assert from "node:assert/strict";
import { test } from "node:test";

import { combineObservers } from "../../src/reports/observers.ts";
import { DiskSpace } from "../../src/service/disk/disk-space.ts";
import type { Volume } from "../../src/storage/volume.ts";
import { testNode } from "../server/test-node.ts";
import { bytes, Leader } from "./housekeeping-leader.ts";

const MIB = 1024 * 1024;

/** A store of 1 MiB on a volume with `freeMib`. */
function spaceOf(freeMib: number) {
  const leader = new Leader();
  leader.housekeeper.stop();
  leader.put("large", "x".repeat(MIB));
  const disk = { freeMib };
  const seen = { snapshots: 0, isReserveHeld: true };
  const volume: Volume = {
    measure: (done) =>
      done({ totalBytes: 1000 * MIB, freeBytes: disk.freeMib * MIB, transientBytes: 0 }),
    reclaim: () => undefined,
    setReserve: (isHeld) => void (seen.isReserveHeld = isHeld),
  };
  const node = testNode({ clock: leader.clock, store: leader.store, directory: { volume } });
  const { space } = node.disk;
  node.driver.takeSnapshot = () => {
    if (space.tryTake()) seen.snapshots += 1;
    return true;
  };
  space.start();
  leader.clock.pass(3000);
  return { leader, node, space, seen, disk };
}

test("DiskSpace: frees space before the disk is short, once, and begins no snapshot that cannot fit", () => {
  for (const [freeMib, isShort, snapshots] of [
    [40, false, 0],
    [20, false, 1],
    [10, true, 1],
    [1, true, 0],
  ] as const) {
    const { space, seen } = spaceOf(freeMib);
    assert.deepEqual([space.isShort, seen], [isShort, { snapshots, isReserveHeld: !isShort }]);
  }
});

test("DiskSpace: deleted values count until a compaction at the revision of the delete", () => {
  const { leader, space } = spaceOf(16.5);
  const { revision } = leader.do({ kind: "delete", key: bytes("large") });
  leader.clock.pass(1000);
  assert.equal(space.isShort, true);
  leader.do({ kind: "maintain", compactRevision: revision, check: null });
  leader.clock.pass(1000);
  assert.equal(space.isShort, false);
});

test("DiskSpace: the reserve is kept until the program that fills the disk has stopped", () => {
  const { leader, seen, disk } = spaceOf(100);
  for (const freeMib of [15, 10, 5, 0]) {
    disk.freeMib = freeMib;
    leader.clock.pass(1000);
    assert.equal(seen.isReserveHeld, true);
  }
  leader.clock.pass(1000);
  assert.equal(seen.isReserveHeld, false);
});

test("DiskSpace: a burst of writes cannot outrun the measurements", () => {
  const { space } = spaceOf(30);
  const admitted = Array.from({ length: 64 }, () => space.admit(MIB)).filter(Boolean);
  assert.equal(admitted.length, 11);
});

test("DiskSpace: under a disk quota, a failed snapshot makes the disk short, and is retried after a pause", () => {
  const { leader, space, seen } = spaceOf(500);
  space.ranOut();
  leader.clock.pass(4000);
  assert.deepEqual([space.isShort, seen.snapshots], [true, 0]);
  leader.clock.pass(1500);
  assert.deepEqual([space.isShort, seen.snapshots], [true, 1]);
});

test("DiskSpace: a leader's snapshot that does not fit makes the disk short", () => {
  const { space } = spaceOf(100);
  assert.deepEqual([space.tryReceive(200 * MIB), space.isShort], [false, true]);
  assert.deepEqual([space.tryReceive(20 * MIB), space.isShort], [true, false]);
});

test("DiskSpace: a short follower gets a snapshot if the first entry after a start shrinks the store", () => {
  const { leader, node, seen } = spaceOf(500);
  leader.put("large", "x".repeat(MIB));
  leader.put("large", "");
  const { revision } = leader.do({ kind: "delete", key: bytes("large") });
  const space = new DiskSpace(node, { hasShortFollower: () => true, onMeasured: () => undefined });
  const observer = combineObservers([space]);
  observer.onStep(node.driver.view(), node.driver.view());
  leader.do({ kind: "maintain", compactRevision: revision, check: null });
  observer.onApplied({ index: 1, term: 1, kind: "command", data: bytes("") }, null);
  space.start();
  leader.clock.pass(500);
  assert.equal(seen.snapshots, 1);
});
