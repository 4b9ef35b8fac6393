import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import { SNAPSHOT_LOG_DEFAULT_BYTES } from "../../src/driver/snapshot-taker.ts";
import { SnapshotCluster } from "./snapshot-cluster.ts";

const MIB = 1024 * 1024;
/** Trailing, before a snapshot, during it, not applied, in flight, and this test's own writes. */
const LOG_MAX_MIB = 2 + 33 + 33 + 33 + 9 + 4;

for (const slowCount of [1, 2, 3]) {
  test(`RaftDriver: with ${slowCount} slow disks, every log stays bounded and all members catch up`, () => {
    const random = new SeededRandom(`slow snapshots ${slowCount}`);
    const cluster = new SnapshotCluster(["n1", "n2", "n3"], {
      snapshotLogBytes: SNAPSHOT_LOG_DEFAULT_BYTES,
      stateMaxBytes: 1000,
    });
    for (const id of cluster.ids) cluster.start(id);
    const leaderId = cluster.leader();
    const slow = [...cluster.ids.filter((id) => id !== leaderId), leaderId].slice(0, slowCount);
    cluster.fileDelayUs = (id) => (slow.includes(id) ? 400_000 + random.below(400_000) : 200);
    const leader = cluster.life(leaderId).driver;
    const { currentTerm } = leader.view();
    const data = new Uint8Array(MIB).fill(1);
    const filled = new Set();
    for (let step = 0; step < 200; step++) {
      if (!leader.isLogFull && leader.proposals.size < 4) {
        leader.propose(data, (outcome) => assert.equal(outcome.kind, "applied"));
      }
      cluster.runFor(2 + random.below(4));
      for (const id of slow) {
        const { driver } = cluster.life(id);
        const { firstLogIndex, lastLogIndex } = driver.view();
        assert.ok(lastLogIndex - firstLogIndex < LOG_MAX_MIB, `${id} at step ${step}`);
        if (driver.isLogFull) filled.add(id);
      }
    }
    assert.equal(filled.size, slowCount);
    assert.equal(leader.lastApplied >= 200, slowCount === 1, "only a slow majority delays writes");
    cluster.fileDelayUs = () => 200;
    cluster.write(1, 10);
    for (const id of cluster.ids) cluster.runUntilEqual(id);
    assert.equal(leader.view().currentTerm, currentTerm);
  });
}

test("RaftDriver: a follower that is elected with a full log applies it, so that reads work", () => {
  const cluster = new SnapshotCluster(["n1", "n2", "n3"], { snapshotLogBytes: MIB });
  for (const id of cluster.ids) cluster.start(id);
  const first = cluster.leader();
  cluster.fileDelayUs = () => 60_000_000;
  cluster.write(40, MIB);
  cluster.crash(first);
  const { driver } = cluster.life(cluster.leader());
  cluster.runUntil("it has applied its log", () => driver.lastApplied > 41);
  assert.ok(driver.isLogFull);
});
