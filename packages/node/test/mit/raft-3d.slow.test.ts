/**
 * MIT 6.5840, lab 3D: snapshots. Same names and numbers, in simulated time. The course takes a
 * snapshot every ten entries and wants less than 2,000 bytes on each disk; our servers take one
 * when the log has so many bytes as ten of these commands have.
 */
import assert from "node:assert/strict";
import { test } from "./mit-test.ts";
import { RaftGroup } from "./raft-group.ts";

const SNAPSHOT_INTERVAL = 10;
const SNAPSHOT_LOG_BYTES = 300;
const MAX_LOG_SIZE = 2000;

interface FaultOptions {
  readonly isReliable: boolean;
  readonly disconnects?: boolean;
  readonly crashes?: boolean;
}

/** Thirty rounds: a victim misses enough for a snapshot, and comes back. */
async function snapCommon(
  seed: string,
  { isReliable, disconnects = false, crashes = false }: FaultOptions,
): Promise<RaftGroup> {
  const group = new RaftGroup(3, { seed, isReliable, snapshotLogBytes: SNAPSHOT_LOG_BYTES });
  await group.one("0", 3, true);
  let leader = await group.checkOneLeader();
  const most = disconnects || crashes ? 2 : 3;
  for (let round = 0; round < 30; round += 1) {
    const other = (leader + 1) % 3;
    const [victim, sender] = round % 3 === 1 ? [leader, other] : [other, leader];
    if (disconnects) group.disconnect(victim);
    if (crashes) group.shutdown(victim);
    if (most < 3) await group.one(`${round} without`, most, true);
    const count = SNAPSHOT_INTERVAL / 2 + group.random.below(SNAPSHOT_INTERVAL);
    for (let number = 0; number < count; number += 1) group.submit(sender, `${round}-${number}`);
    await group.one(`${round} more`, most, true);
    assert.ok(group.logSize() < MAX_LOG_SIZE, `${group.logSize()} bytes of log`);
    if (most === 3) continue;
    group.start(victim);
    await group.one(`${round} with`, 3, true);
    leader = await group.checkOneLeader();
  }
  return group;
}

test("TestSnapshotBasic3D: snapshots keep logs short, and no up-to-date follower is sent a snapshot", async (seed) => {
  const group = await snapCommon(seed, { isReliable: true });
  assert.ok(group.cluster.coverage.count("snapshotsTaken") > 30);
  assert.equal(group.cluster.coverage.count("snapshotsInstalled"), 0);
});

const FAULT_CASES: Readonly<Record<string, FaultOptions & { claim: string }>> = {
  TestSnapshotInstall3D: {
    isReliable: true,
    disconnects: true,
    claim: "a partitioned server",
  },
  TestSnapshotInstallUnreliable3D: {
    isReliable: false,
    disconnects: true,
    claim: "on a lossy network, a partitioned server",
  },
  TestSnapshotInstallCrash3D: { isReliable: true, crashes: true, claim: "a crashed server" },
  TestSnapshotInstallUnCrash3D: {
    isReliable: false,
    crashes: true,
    claim: "on a lossy network, a crashed server",
  },
};

for (const [name, { claim, ...trouble }] of Object.entries(FAULT_CASES)) {
  test(`${name}: ${claim} rejoins the cluster and catches up by installing a snapshot`, async (seed) => {
    const group = await snapCommon(seed, trouble);
    assert.ok(group.cluster.coverage.count("snapshotsInstalled") > 5, "none was installed");
  });
}

test("TestSnapshotAllCrash3D: after all servers crash, they recover from snapshot and log without losing an index", async (seed) => {
  const group = new RaftGroup(3, {
    seed,
    isReliable: false,
    snapshotLogBytes: SNAPSHOT_LOG_BYTES,
  });
  await group.one("0", 3, true);
  for (let round = 0; round < 5; round += 1) {
    const count = SNAPSHOT_INTERVAL / 2 + group.random.below(SNAPSHOT_INTERVAL);
    for (let number = 0; number < count; number += 1) {
      await group.one(`${round}-${number}`, 3, true);
    }
    const before = await group.one(`${round} before`, 3, true);
    group.shutdown(...group.servers);
    group.start(...group.servers);
    const after = await group.one(`${round} after`, 3, true);
    assert.ok(after > before, `the index went from ${before} to ${after}`);
  }
  assert.ok(group.cluster.coverage.count("snapshotsTaken") > 5);
});

test("TestSnapshotInit3D: a snapshot survives two restarts in a row", async (seed) => {
  const group = new RaftGroup(3, { seed, isReliable: false, snapshotLogBytes: SNAPSHOT_LOG_BYTES });
  for (let number = 0; number <= SNAPSHOT_INTERVAL + 1; number += 1) {
    await group.one(String(number), 3, true);
  }
  assert.ok(group.cluster.coverage.count("snapshotsTaken") > 0);
  for (let restart = 1; restart <= 2; restart += 1) {
    group.shutdown(...group.servers);
    group.start(...group.servers);
    await group.one(`after restart ${restart}`, 3, true);
  }
});
