import { SNAPSHOT_LOG_DEFAULT_BYTES } from "@quorate/node/internal/driver/snapshot-taker";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { SeededRandom } from "@quorate/wire/random";
import { compare, op } from "@quorate/client/lib";
import { runExclusively } from "../campaign/guarded-run.ts";
import { resultOrError } from "../clients/sim-program.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { Testbed } from "../machine/testbed.ts";
import { deviceOf, DiskFaultHarness, MIB } from "./disk-fault-harness.ts";

export type DiskFault =
  | "foreignFile"
  | "smallDisks"
  | "stuckMember"
  | "lostSnapshots"
  | "slowSnapshots";
type Scenario = (harness: DiskFaultHarness, random: SeededRandom) => Promise<void>;

/** The longest that a bulk load may delay another client's small write. */
const SMALL_WRITE_MAX_MS = 2500;
/**
 * Upper bound on a log's size. It allows for:
 * - entries that are kept although the last snapshot covers them,
 * - entries written before the next snapshot is finished, and
 * - entries that are unapplied or in flight.
 */
const LOG_MAX_BYTES = 4.5 * SNAPSHOT_LOG_DEFAULT_BYTES;

/**
 * Another program's file leaves a follower enough disk space for its log, but not for a snapshot.
 * Then another member crashes.
 */
const foreignFile: Scenario = async (harness, random) => {
  const { testbed, client } = harness;
  const [leader, healthyFollower, lowSpaceFollower] = harness.leaderAndFollowers;
  await harness.requireSuccess("a load", harness.write("data/", 8 * MIB));
  await harness.requireSuccess("a load", harness.write("spare/", 2 * MIB));
  const freeBytes = random.between(2, 7) * MIB;
  harness.fillDisk(lowSpaceFollower, freeBytes);
  await testbed.runFor(2000);
  await harness.requireSuccess(
    "a load",
    harness.write("spare/", random.pick([0, 0.25, 0.7]) * freeBytes),
  );
  await harness.deleteAndCompact("spare/");
  await testbed.runFor(3000);
  if (random.chance(0.3)) await restart(harness, lowSpaceFollower);
  const crashedNode = random.pick([leader, healthyFollower]);
  crashedNode.crash();
  await harness.requireSuccess("a delete that a majority can store", client.delete("data/0"));
  await harness.requireSuccess("a read", client.get("data/1"));
  crashedNode.start();
  deviceOf(lowSpaceFollower).otherProgramsBytes = 0;
  await harness.requireHealthy();
};

/**
 * Some members have small disks, and the stored keys or their old revisions grow too large for
 * those disks.
 */
const smallDisks: Scenario = async (harness, random) => {
  const smallDiskNodes = harness.leaderAndFollowers.slice(random.below(3));
  for (const node of smallDiskNodes) deviceOf(node).capacityBytes = random.between(20, 28) * MIB;
  await harness.requireSuccess("a load", harness.write("data/", 2 * MIB));
  await harness.testbed.runFor(2000);
  const load = harness.write("spare/", random.between(10, 30) * MIB, random.pick([4, Infinity]));
  if (smallDiskNodes.length === 1) {
    await harness.requireSuccess("a load that a majority can store", load);
  } else await harness.awaitWithin("the load ends", resultOrError(load));
  if (random.chance(0.5)) await restart(harness, random.pick(harness.leaderAndFollowers));
  await harness.deleteAndCompact("spare/");
  await harness.requireHealthy();
};

/** One member cannot write: its disk is full or stalled, or its data directory is deleted. */
const stuckMember: Scenario = async (harness, random) => {
  const stuckNode = random.pick(harness.leaderAndFollowers);
  const cause = random.pick(["full", "stalled", "deleted"]);
  if (cause === "full") harness.fillDisk(stuckNode, 0);
  else if (cause === "stalled") stuckNode.stallDisk(30_000);
  else deviceOf(stuckNode).deleteFiles();
  await harness.testbed.runFor(3000);
  await harness.requireSuccess(
    "a load that a majority can store",
    harness.write("data/", 10 * MIB),
  );
  await harness.testbed.runFor(10_000);
  await harness.requireTimelyEtcdReply(stuckNode);
  if (cause === "deleted") return;
  deviceOf(stuckNode).otherProgramsBytes = 0;
  await harness.requireHealthy();
};

/**
 * An external clean-up job deletes some members' snapshot files. Those members must write new
 * snapshots, even if no more writes arrive.
 */
const lostSnapshots: Scenario = async (harness, random) => {
  await harness.requireSuccess("a load", harness.write("data/", MIB));
  await harness.testbed.runFor(2000);
  for (const node of harness.leaderAndFollowers) node.servingNode?.assembly.driver.takeSnapshot();
  await harness.testbed.runFor(500);
  if (random.chance(0.5)) await harness.requireSuccess("a put", harness.client.put("later", ""));
  const devices = harness.leaderAndFollowers.slice(random.below(3)).map(deviceOf);
  for (const device of devices) device.setSnapshotLost(true);
  await harness.requireWithin(
    "new snapshots",
    () => devices.every((device) => !device.isSnapshotLost),
    5000,
  );
  await harness.requireHealthy();
};

/** A bulk load grows the log faster than some members can write snapshots to compact it. */
const slowSnapshots: Scenario = async (harness, random) => {
  const { testbed, client, leaderAndFollowers } = harness;
  await harness.requireSuccess("a load", harness.write("data/", 8 * MIB));
  const slowNodes = random.pick([
    leaderAndFollowers,
    leaderAndFollowers.slice(0, 1),
    leaderAndFollowers.slice(1),
  ]);
  for (const node of slowNodes) deviceOf(node).bytesPerMs.snapshots = 600;
  for (const node of leaderAndFollowers) node.servingNode?.assembly.driver.takeSnapshot();
  const endMs = testbed.nowMs + 9000;
  const value = new Uint8Array(random.pick([12_000, 100_000]));
  const bulkClient = harness.createProgram("bulk").client;
  const writers = Array.from({ length: 24 }, async (_, at) => {
    while (testbed.nowMs < endMs) {
      const key = `hot/${at}`;
      // A value in a transaction's comparison takes space in the log, but not in the store.
      await (at % 2 === 0
        ? bulkClient.put(key, value)
        : bulkClient.txn({
            compare: [compare(key, "value", "=", value)],
            success: [op.put(key, "")],
          }));
    }
  });
  const load = Promise.all(writers);
  load.catch(() => undefined);
  while (testbed.nowMs < endMs) {
    await harness.awaitWithin("a small write", client.put("flag", ""), SMALL_WRITE_MAX_MS);
    await testbed.runFor(100);
    const isBounded = leaderAndFollowers.every(({ disk }) => disk.sizeBytes() < LOG_MAX_BYTES);
    requireInvariant(isBounded, "Bounded Windows", () => "a log outgrows its allowance");
  }
  await harness.requireSuccess("the bulk load", load);
  for (const node of leaderAndFollowers) await harness.requireTimelyEtcdReply(node);
};

const SCENARIO_BY_FAULT: Record<DiskFault, Scenario> = {
  foreignFile,
  smallDisks,
  stuckMember,
  lostSnapshots,
  slowSnapshots,
};

async function restart({ testbed }: DiskFaultHarness, node: SimNode): Promise<void> {
  node.crash();
  node.start();
  await testbed.runFor(3000);
}

/**
 * Runs one seeded scenario that tests the server's protections against full, slow or failing disks.
 * As long as a majority can store a write, the cluster must commit it. A member that cannot keep up
 * must not leave its clients waiting. Following the advice of `quorate status` must repair that
 * member.
 * @throws InvariantViolation
 */
export async function simulateDiskFault(
  fault: DiskFault,
  seed: number,
  parts: NodeParts = {},
): Promise<void> {
  const testbed = new Testbed(new SeededRandom(`${fault} ${seed}`), null, parts);
  await runExclusively(testbed.promiseLoop, async () => {
    const harness = new DiskFaultHarness(testbed);
    harness.cluster.start();
    await harness.requireHealthy();
    await SCENARIO_BY_FAULT[fault](harness, testbed.random.fork("faults"));
  });
}
