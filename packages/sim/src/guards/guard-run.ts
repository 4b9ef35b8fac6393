import { SNAPSHOT_LOG_DEFAULT_BYTES } from "@quorate/node/internal/driver/snapshot-taker";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";
import { SeededRandom } from "@quorate/wire/random";
import { compare, op } from "@quorate/client/lib";
import { runExclusively } from "../campaign/guarded-run.ts";
import { resultOrError } from "../clients/sim-program.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { Testbed } from "../machine/testbed.ts";
import { deviceOf, GuardSite, MIB } from "./guard-site.ts";

export type DiskFault =
  | "foreignFile"
  | "smallDisks"
  | "stuckMember"
  | "lostSnapshots"
  | "slowSnapshots";
type Scenario = (site: GuardSite, random: SeededRandom) => Promise<void>;

/** The longest that a bulk load may delay another client's small write. */
const SMALL_WRITE_MS = 2500;
/**
 * Upper bound on a log's size. It allows for the entries that are kept although the last snapshot
 * covers them, the entries written until the next snapshot is finished, and those that are
 * unapplied or in flight.
 */
const LOG_MAX_BYTES = 4.5 * SNAPSHOT_LOG_DEFAULT_BYTES;

/**
 * Another program's file leaves a follower enough disk space for its log, but not for a snapshot.
 * Then another member crashes.
 */
const foreignFile: Scenario = async (site, random) => {
  const { testbed, client } = site;
  const [leader, healthyFollower, lowOnSpace] = site.leaderAndFollowers;
  await site.requireSuccess("a load", site.write("data/", 8 * MIB));
  await site.requireSuccess("a load", site.write("spare/", 2 * MIB));
  const freeBytes = random.between(2, 7) * MIB;
  site.fillDisk(lowOnSpace, freeBytes);
  await testbed.runFor(2000);
  await site.requireSuccess(
    "a load",
    site.write("spare/", random.pick([0, 0.25, 0.7]) * freeBytes),
  );
  await site.deleteAndCompact("spare/");
  await testbed.runFor(3000);
  if (random.chance(0.3)) await restart(site, lowOnSpace);
  const failed = random.pick([leader, healthyFollower]);
  failed.crash();
  await site.requireSuccess("a delete that a majority can store", client.delete("data/0"));
  await site.requireSuccess("a read", client.get("data/1"));
  failed.start();
  deviceOf(lowOnSpace).otherProgramsBytes = 0;
  await site.requireHealthy();
};

/** Keys or their old revisions outgrow some of the disks. */
const smallDisks: Scenario = async (site, random) => {
  const smallDiskNodes = site.leaderAndFollowers.slice(random.below(3));
  for (const node of smallDiskNodes) deviceOf(node).capacityBytes = random.between(20, 28) * MIB;
  await site.requireSuccess("a load", site.write("data/", 2 * MIB));
  await site.testbed.runFor(2000);
  const load = site.write("spare/", random.between(10, 30) * MIB, random.pick([4, Infinity]));
  if (smallDiskNodes.length === 1) {
    await site.requireSuccess("a load that a majority can store", load);
  } else await site.awaitWithin("the load ends", resultOrError(load));
  if (random.chance(0.5)) await restart(site, random.pick(site.leaderAndFollowers));
  await site.deleteAndCompact("spare/");
  await site.requireHealthy();
};

/** One member cannot write: its disk is full or stalled, or its data directory is deleted. */
const stuckMember: Scenario = async (site, random) => {
  const stuck = random.pick(site.leaderAndFollowers);
  const cause = random.pick(["full", "stalled", "deleted"]);
  if (cause === "full") site.fillDisk(stuck, 0);
  else if (cause === "stalled") stuck.stallDisk(30_000);
  else deviceOf(stuck).deleteFiles();
  await site.testbed.runFor(3000);
  await site.requireSuccess("a load that a majority can store", site.write("data/", 10 * MIB));
  await site.testbed.runFor(10_000);
  await site.requireReply(stuck);
  if (cause === "deleted") return;
  deviceOf(stuck).otherProgramsBytes = 0;
  await site.requireHealthy();
};

/** A clean-up job deletes the snapshots of some members, which may be idle. */
const lostSnapshots: Scenario = async (site, random) => {
  await site.requireSuccess("a load", site.write("data/", MIB));
  await site.testbed.runFor(2000);
  for (const node of site.leaderAndFollowers) node.serving?.assembly.driver.takeSnapshot();
  await site.testbed.runFor(500);
  if (random.chance(0.5)) await site.requireSuccess("a put", site.client.put("later", ""));
  const devices = site.leaderAndFollowers.slice(random.below(3)).map(deviceOf);
  for (const device of devices) device.setSnapshotLost(true);
  await site.requireWithin(
    "new snapshots",
    () => devices.every((one) => !one.isSnapshotLost),
    5000,
  );
  await site.requireHealthy();
};

/** A bulk load grows the log faster than some members can write snapshots to compact it. */
const slowSnapshots: Scenario = async (site, random) => {
  const { testbed, client, leaderAndFollowers } = site;
  await site.requireSuccess("a load", site.write("data/", 8 * MIB));
  const slowNodes = random.pick([
    leaderAndFollowers,
    leaderAndFollowers.slice(0, 1),
    leaderAndFollowers.slice(1),
  ]);
  for (const node of slowNodes) deviceOf(node).bytesPerMs.snapshots = 600;
  for (const node of leaderAndFollowers) node.serving?.assembly.driver.takeSnapshot();
  const endMs = testbed.nowMs + 9000;
  const value = new Uint8Array(random.pick([12_000, 100_000]));
  const bulk = site.program("bulk").client;
  const writers = Array.from({ length: 24 }, async (_, at) => {
    while (testbed.nowMs < endMs) {
      const key = `hot/${at}`;
      // A value in a transaction's comparison takes space in the log, but not in the store.
      await (at % 2 === 0
        ? bulk.put(key, value)
        : bulk.txn({ compare: [compare(key, "value", "=", value)], success: [op.put(key, "")] }));
    }
  });
  const load = Promise.all(writers);
  load.catch(() => undefined);
  while (testbed.nowMs < endMs) {
    await site.awaitWithin("a small write", client.put("flag", ""), SMALL_WRITE_MS);
    await testbed.runFor(100);
    const isBounded = leaderAndFollowers.every(({ disk }) => disk.sizeBytes() < LOG_MAX_BYTES);
    requireInvariant(isBounded, "Bounded Windows", () => "a log outgrows its allowance");
  }
  await site.requireSuccess("the bulk load", load);
  for (const node of leaderAndFollowers) await site.requireReply(node);
};

const FAULTS: Record<DiskFault, Scenario> = {
  foreignFile,
  smallDisks,
  stuckMember,
  lostSnapshots,
  slowSnapshots,
};

async function restart({ testbed }: GuardSite, node: SimNode): Promise<void> {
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
export async function simulateGuards(
  fault: DiskFault,
  seed: number,
  parts: NodeParts = {},
): Promise<void> {
  const testbed = new Testbed(new SeededRandom(`${fault} ${seed}`), null, parts);
  await runExclusively(testbed.promises, async () => {
    const site = new GuardSite(testbed);
    site.cluster.start();
    await site.requireHealthy();
    await FAULTS[fault](site, testbed.random.fork("faults"));
  });
}
