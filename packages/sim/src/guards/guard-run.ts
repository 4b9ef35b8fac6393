import { SNAPSHOT_LOG_DEFAULT_BYTES } from "@quorate/node/internal/driver/snapshot-taker";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { SeededRandom } from "@quorate/wire/random";
import { compare, op } from "@quorate/client/lib";
import { alone } from "../campaign/guarded-run.ts";
import { settled } from "../clients/sim-program.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { Stage } from "../machine/stage.ts";
import { deviceOf, GuardSite, MIB } from "./guard-site.ts";

export type DiskFault =
  | "foreignFile"
  | "smallDisks"
  | "stuckMember"
  | "lostSnapshots"
  | "slowSnapshots";
type Play = (site: GuardSite, random: SeededRandom) => Promise<void>;

/** The longest that a bulk load may delay another client's small write. */
const SMALL_WRITE_MS = 2500;
/** Trailing entries, and those before a snapshot, during it, not applied, and in flight. */
const LOG_MAX_BYTES = 4.5 * SNAPSHOT_LOG_DEFAULT_BYTES;

/** A follower has room for the log but not for a snapshot, and then another member fails. */
const foreignFile: Play = async (site, random) => {
  const { stage, client } = site;
  const [leader, other, short] = site.members;
  await site.succeed("a load", site.write("data/", 8 * MIB));
  await site.succeed("a load", site.write("spare/", 2 * MIB));
  const freeBytes = random.between(2, 7) * MIB;
  site.leave(short, freeBytes);
  await stage.runFor(2000);
  await site.succeed("a load", site.write("spare/", random.pick([0, 0.25, 0.7]) * freeBytes));
  await site.deleteAndCompact("spare/");
  await stage.runFor(3000);
  if (random.chance(0.3)) await restart(site, short);
  const failed = random.pick([leader, other]);
  failed.crash();
  await site.succeed("a delete that a majority can store", client.delete("data/0"));
  await site.succeed("a read", client.get("data/1"));
  failed.start();
  deviceOf(short).foreignBytes = 0;
  await site.requireHealthy();
};

/** Keys or their history outgrow some of the disks. */
const smallDisks: Play = async (site, random) => {
  const small = site.members.slice(random.below(3));
  for (const node of small) deviceOf(node).capacityBytes = random.between(20, 28) * MIB;
  await site.succeed("a load", site.write("data/", 2 * MIB));
  await site.stage.runFor(2000);
  const load = site.write("spare/", random.between(10, 30) * MIB, random.pick([4, Infinity]));
  if (small.length === 1) await site.succeed("a load that a majority can store", load);
  else await site.finish("the load ends", settled(load));
  if (random.chance(0.5)) await restart(site, random.pick(site.members));
  await site.deleteAndCompact("spare/");
  await site.requireHealthy();
};

/** One member can store nothing. */
const stuckMember: Play = async (site, random) => {
  const stuck = random.pick(site.members);
  const cause = random.pick(["full", "stalled", "deleted"]);
  if (cause === "full") site.leave(stuck, 0);
  else if (cause === "stalled") stuck.stallDisk(30_000);
  else deviceOf(stuck).deleteFiles();
  await site.stage.runFor(3000);
  await site.succeed("a load that a majority can store", site.write("data/", 10 * MIB));
  await site.stage.runFor(10_000);
  await site.requireReply(stuck);
  if (cause === "deleted") return;
  deviceOf(stuck).foreignBytes = 0;
  await site.requireHealthy();
};

/** A clean-up job deletes the snapshots of some members, which may be idle. */
const lostSnapshots: Play = async (site, random) => {
  await site.succeed("a load", site.write("data/", MIB));
  await site.stage.runFor(2000);
  for (const node of site.members) node.serving?.assembly.driver.takeSnapshot();
  await site.stage.runFor(500);
  if (random.chance(0.5)) await site.succeed("a put", site.client.put("later", ""));
  const devices = site.members.slice(random.below(3)).map(deviceOf);
  for (const device of devices) device.setSnapshotLost(true);
  await site.require("new snapshots", () => devices.every((one) => !one.isSnapshotLost), 5000);
  await site.requireHealthy();
};

/** A bulk load outpaces the snapshots of some members. */
const slowSnapshots: Play = async (site, random) => {
  const { stage, client, members } = site;
  await site.succeed("a load", site.write("data/", 8 * MIB));
  const slow = random.pick([members, members.slice(0, 1), members.slice(1)]);
  for (const node of slow) deviceOf(node).bytesPerMs.snapshots = 600;
  for (const node of members) node.serving?.assembly.driver.takeSnapshot();
  const endMs = stage.nowMs + 9000;
  const value = new Uint8Array(random.pick([12_000, 100_000]));
  const bulk = site.program("bulk").client;
  const writers = Array.from({ length: 24 }, async (_, at) => {
    while (stage.nowMs < endMs) {
      const key = `hot/${at}`;
      // A compared value fills the log, but not the store.
      await (at % 2 === 0
        ? bulk.put(key, value)
        : bulk.txn({ compare: [compare(key, "value", "=", value)], success: [op.put(key, "")] }));
    }
  });
  const load = Promise.all(writers);
  load.catch(() => undefined);
  while (stage.nowMs < endMs) {
    await site.finish("a small write", client.put("flag", ""), SMALL_WRITE_MS);
    await stage.runFor(100);
    const isBounded = members.every(({ disk }) => disk.sizeBytes() < LOG_MAX_BYTES);
    requireInvariant(isBounded, "Bounded Windows", () => "a log outgrows its allowance");
  }
  await site.succeed("the bulk load", load);
  for (const node of members) await site.requireReply(node);
};

const FAULTS: Record<DiskFault, Play> = {
  foreignFile,
  smallDisks,
  stuckMember,
  lostSnapshots,
  slowSnapshots,
};

async function restart({ stage }: GuardSite, node: SimNode): Promise<void> {
  node.crash();
  node.start();
  await stage.runFor(3000);
}

/**
 * One seeded run of the real disk guards. While a majority can store a write, the cluster must commit
 * it. A member that cannot keep up must not hold its clients, and the advised steps must heal it.
 *
 * @throws InvariantViolation
 */
export async function simulateGuards(
  fault: DiskFault,
  seed: number,
  parts: NodeParts = {},
): Promise<void> {
  const stage = new Stage(new SeededRandom(`${fault} ${seed}`), null, parts);
  await alone(stage.promises, async () => {
    const site = new GuardSite(stage);
    site.cluster.start();
    await site.requireHealthy();
    await FAULTS[fault](site, stage.random.fork("faults"));
  });
}
