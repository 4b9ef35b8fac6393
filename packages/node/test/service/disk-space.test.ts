import assert from "node:assert/strict";
import { test } from "node:test";

import type { Volume } from "../../src/storage/volume.ts";
import { testNode } from "../server/test-node.ts";
import { bytes, Leader } from "./housekeeping-leader.ts";

const MIB = 1024 * 1024;

/** A store of 1 MiB on a volume with `freeMib`. */
function spaceOf(freeMib: number, log = {}) {
  const leader = new Leader();
  leader.housekeeper.stop();
  leader.put("large", "x".repeat(MIB));
  const disk = { freeMib };
  const seen = { snapshots: 0, isReserveHeld: true };
  const volume: Volume = {
    measure: (done) =>
      done({ totalBytes: 1000 * MIB, freeBytes: disk.freeMib * MIB, transientBytes: 0, ...log }),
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

test("DiskSpace: a nearly full disk triggers one snapshot, provided that the snapshot fits on the disk", () => {
  for (const [freeMib, isShort, snapshots] of [
    [40, false, 0],
    [20, false, 1],
    [10, true, 1],
    [1, true, 0],
  ] as const) {
    const { space, seen } = spaceOf(freeMib);
    assert.deepEqual([space.isLow, seen], [isShort, { snapshots, isReserveHeld: !isShort }]);
  }
});

test("DiskSpace: after a large value is deleted, disk space still counts as low until the store is compacted", () => {
  const { leader, space } = spaceOf(16.5);
  const { revision } = leader.do({ kind: "delete", key: bytes("large") });
  leader.clock.pass(1000);
  assert.equal(space.isLow, true);
  leader.do({ kind: "maintain", compactRevision: revision, check: null });
  leader.clock.pass(1000);
  assert.equal(space.isLow, false);
});

test("DiskSpace: a node releases its reserved disk space only after another program has stopped filling the disk", () => {
  const { leader, seen, disk } = spaceOf(100);
  for (const freeMib of [15, 10, 5, 0]) {
    disk.freeMib = freeMib;
    leader.clock.pass(1000);
    assert.equal(seen.isReserveHeld, true);
  }
  leader.clock.pass(1000);
  assert.equal(seen.isReserveHeld, false);
});

test("DiskSpace: a burst of writes cannot use more disk space than was free at the last check", () => {
  const { space } = spaceOf(30);
  const admitted = Array.from({ length: 64 }, () => space.tryAdmitWrite(MIB)).filter(Boolean);
  assert.equal(admitted.length, 11);
});

test("DiskSpace: a snapshot that hits a disk quota marks disk space as low, and is retried after a pause", () => {
  const { leader, space, seen } = spaceOf(500);
  space.ranOut();
  leader.clock.pass(4000);
  assert.deepEqual([space.isLow, seen.snapshots], [true, 0]);
  leader.clock.pass(1500);
  assert.deepEqual([space.isLow, seen.snapshots], [true, 1]);
});

test("DiskSpace: an incoming snapshot that does not fit is refused and marks disk space as low", () => {
  const { space } = spaceOf(100);
  assert.deepEqual([space.tryReceive(200 * MIB), space.isLow], [false, true]);
  assert.deepEqual([space.tryReceive(20 * MIB), space.isLow], [true, false]);
});

test("DiskSpace: a node low on disk space tells the leader to send only as many entries as fit in half of the free space", () => {
  const { leader, space, disk } = spaceOf(10);
  const entries = [{ index: 1, term: 1, kind: "command", data: new Uint8Array(MIB - 32) }] as const;
  for (const windowMib of [5, 4, 3, 2, 1, 0, 0]) {
    assert.equal(space.reportForLeader().windowBytes, windowMib * MIB);
    disk.freeMib -= 1;
    space.onPersisted({ sequence: 1, hardState: null, entries });
    leader.clock.pass(10);
  }
});

test("DiskSpace: a separate disk for the Raft log needs only 16 MiB free", () => {
  assert.equal(spaceOf(500, { logFreeBytes: 15 * MIB }).space.isLow, true);
  assert.equal(spaceOf(500, { logFreeBytes: 16 * MIB }).space.isLow, false);
});
