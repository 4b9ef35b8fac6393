/* Restores by time from what the real archiver wrote, and compares that with the store's history. */
import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import { sampled, scaled } from "@quorate/testkit/scale";
import { restoreArchive } from "../../../node/src/archive/restore-archive.ts";
import { MemoryArchive } from "../../../node/test/archive/memory-archive.ts";
import { loadBackup } from "../../../node/test/archive/recording.ts";
import { restoreRefusedError } from "../../src/restore/archive-wording.ts";
import { type StoredCluster, storedWorld } from "./stored-cluster.ts";
import { SimArchiver } from "./writer/sim-archiver.ts";

const DAY_MS = 86_400_000;
const KEY = Buffer.from("key");
const LEASED = { lease: "1", ignoreValue: false, ignoreLease: false, prevKv: false };
const LEASED_PUT = {
  kind: "txn",
  transaction: {
    compare: [],
    success: [{ kind: "put", key: KEY, value: KEY, ...LEASED }],
    failure: [],
  },
} as const;
const CLOCK_OFFSETS_MS = [0, 3000, -3000, 40_000, -40_000, 365 * DAY_MS, -365 * DAY_MS];

function setUp(seed: string, retentionMs = DAY_MS) {
  const world = storedWorld(seed, retentionMs);
  const { clock, archivers } = world;
  const archive = new MemoryArchive(world.objects);
  const kill = (): void => {
    for (const archiver of archivers) archiver.isKilled = true;
  };
  const restart = async (): Promise<void> => {
    kill();
    archivers.push(new SimArchiver(world, "a"));
    await clock.pass(3000);
  };
  /** The restored revision, or the kind of the refusal. */
  const outcomeAt = async (timeMs: number): Promise<number | string> => {
    const result = await restoreArchive(archive, { timeMs });
    if (result.kind !== "restored") return result.kind;
    return loadBackup(await buffer(result.backup)).header.revision;
  };
  const warningsAt = async (timeMs: number): Promise<string> =>
    (await archive.restore({ timeMs })).bypassed.map(({ what }) => what).join();
  return { ...world, world, archive, kill, restart, outcomeAt, warningsAt };
}

/** The revision that has exactly the changes up to that time, if there is one. */
function expectedAt({ stamps }: StoredCluster, timeMs: number): number | string {
  const revision = stamps.findLastIndex((stampMs) => stampMs <= timeMs) + 1;
  return stamps.slice(0, revision).every((stampMs) => stampMs <= timeMs)
    ? revision
    : "clockWentBack";
}

for (let seed = 1; seed <= scaled(sampled(6), 60); seed++) {
  test(`archive: a restore by time matches the store's history despite clock skew and jumps (seed ${seed})`, async () => {
    const { world, cluster, clock, random, restart, outcomeAt } = setUp(`clocks ${seed}`, 4000);
    // Frequent full backups, of which none expires.
    world.remove = () => undefined;
    cluster.isReleased = seed % 3 === 0;
    cluster.followerErrorMs = random.pick(CLOCK_OFFSETS_MS);
    const beganMs = cluster.wallMs();
    await restart();
    for (let step = 0; step < 30; step++) {
      if (random.chance(0.2)) cluster.followerErrorMs = random.pick(CLOCK_OFFSETS_MS);
      if (random.chance(0.15) && seed % 2 === 0) {
        cluster.clockErrorMs = random.pick(CLOCK_OFFSETS_MS);
      }
      if (random.chance(0.2)) cluster.isLeaderRead = random.chance(0.5);
      if (random.chance(0.1)) await restart();
      if (random.chance(0.4)) cluster.maintain();
      else if (random.chance(0.5)) cluster.write();
      else {
        cluster.apply(
          random.chance(0.5) ? { kind: "put", key: KEY, value: KEY } : { kind: "delete", key: KEY },
        );
      }
      await clock.pass(random.between(50, 1200));
    }
    const endMs = cluster.wallMs();
    cluster.apply({ kind: "beginEpoch", id: 1 });
    await clock.pass(3000);
    for (const stampMs of cluster.stamps.filter((one) => one > beganMs)) {
      const timeMs = stampMs - random.below(2);
      const [outcome, expected] = [await outcomeAt(timeMs), expectedAt(cluster, timeMs)];
      // After a clock was set back, more changes may yet be made before that time.
      const isOpen = expected === cluster.revision && timeMs > endMs;
      if (!isOpen || outcome !== "outside") assert.equal(outcome, expected, `at ${timeMs}`);
    }
  });
}

test("point-in-time restore: does not use a backup that includes a delete made after the target time", async () => {
  const { cluster, clock, kill, restart, outcomeAt } = setUp("no log");
  cluster.followerErrorMs = -40_000;
  for (const refusal of ["outside", "broken"]) {
    cluster.apply({ kind: "put", key: KEY, value: KEY });
    await clock.pass(3000);
    kill();
    const deletedMs = cluster.wallMs();
    cluster.apply({ kind: "delete", key: KEY });
    cluster.maintain();
    cluster.compact();
    await restart();
    assert.equal(await outcomeAt(deletedMs - 1), refusal);
    assert.equal(await outcomeAt(deletedMs), cluster.revision);
  }
});

test("point-in-time restore: fails and suggests --to-rev if the cluster's clock jumped backwards before archiving began", async () => {
  const { cluster, archive, restart } = setUp("before");
  for (const errorMs of [40_000, 0]) {
    cluster.clockErrorMs = errorMs;
    cluster.write();
  }
  const timeMs = cluster.wallMs();
  await restart();
  const result = await restoreArchive(archive, { timeMs });
  assert.equal(result.kind, "clockWentBack");
  assert.match(JSON.stringify(restoreRefusedError("a", result)), /--to-rev 2 /u);
});

test("archive: a follower whose clock is ahead does not extend the restorable time range", async () => {
  for (const isReleased of [false, true]) {
    const { cluster, clock, archive, restart, outcomeAt } = setUp("ahead");
    Object.assign(cluster, { isReleased, isLeaderRead: !isReleased, followerErrorMs: 40_000 });
    await restart();
    cluster.write();
    await clock.pass(10_000);
    assert.equal(await outcomeAt(cluster.wallMs() + 1), "outside");
    const { header, isApproximate } = await archive.restore({ timeMs: cluster.wallMs() - 7000 });
    assert.deepEqual([header.revision, isApproximate], [1, isReleased]);
  }
});

test("archive: refuses to restore to a future time, even if the leader's clock once jumped ahead", async () => {
  const { cluster, clock, restart, outcomeAt } = setUp("jump");
  await restart();
  cluster.clockErrorMs = DAY_MS;
  cluster.maintain();
  cluster.clockErrorMs = 0;
  cluster.write();
  await clock.pass(2000);
  assert.equal(await outcomeAt(cluster.wallMs() - 2000), 1);
  assert.equal(await outcomeAt(cluster.wallMs() + 1), "outside");
});

test("point-in-time restore: a clock jump on an idle cluster does not make times outside the archive restorable", async () => {
  const { cluster, clock, archive, kill, restart, outcomeAt } = setUp("quiet jump");
  await restart();
  cluster.write();
  for (const errorMs of [DAY_MS, 0]) {
    cluster.clockErrorMs = errorMs;
    cluster.apply({ kind: "beginEpoch", id: 1 });
    cluster.clockErrorMs = 0;
    await clock.pass(10_000);
    assert.equal(await outcomeAt(cluster.wallMs() - 7000), 1);
    assert.equal(await outcomeAt(cluster.wallMs() + 1), "outside");
  }
  kill();
  cluster.write();
  const missedMs = cluster.wallMs();
  await clock.pass(1000);
  cluster.write();
  cluster.compact();
  await restart();
  const refusal = await restoreArchive(archive, { timeMs: missedMs });
  assert.equal(refusal.kind, "broken");
  assert.equal(await outcomeAt(refusal.newest?.timeMs ?? 0), 1);
});

test("archive: a point-in-time restore warns of missing changes if the clock may have gone back", async () => {
  for (const isBackBeforeEnd of [false, true]) {
    const { cluster, clock, kill, restart, warningsAt } = setUp("unseen");
    await restart();
    cluster.write();
    const writtenMs = cluster.wallMs();
    cluster.clockErrorMs = DAY_MS;
    cluster.write();
    if (isBackBeforeEnd) cluster.clockErrorMs = 0;
    await clock.pass(10_000);
    kill();
    assert.equal(await warningsAt(writtenMs), "");
    await clock.pass(1000);
    cluster.clockErrorMs = 0;
    cluster.write();
    const missedMs = cluster.wallMs();
    if (isBackBeforeEnd) assert.match(await warningsAt(missedMs), /dated before.*may lack/u);
    await clock.pass(1000);
    cluster.write();
    cluster.compact();
    await restart();
    assert.match(await warningsAt(missedMs), /later gap.*may lack/u);
    cluster.write();
    await clock.pass(3000);
    assert.match(await warningsAt(missedMs), /later gap.*may lack/u);
  }
});

test("point-in-time restore: warns that leases may be newer than the requested time, even if a node's clock ran behind", async () => {
  const { cluster, clock, kill, restart, warningsAt } = setUp("slow sender");
  cluster.followerErrorMs = -40_000;
  // Before the first full backup, and then in a gap.
  for (const leaseId of ["1", "2"]) {
    kill();
    cluster.write();
    const timeMs = cluster.wallMs();
    await clock.pass(1000);
    cluster.apply({ kind: "leaseGrant", leaseId, ttlMs: DAY_MS });
    cluster.compact();
    await restart();
    assert.match(await warningsAt(timeMs), /may be newer/u);
    cluster.write();
    await clock.pass(3000);
    assert.equal(await warningsAt(cluster.wallMs() - 3000), "");
  }
});

test("archive: a point-in-time restore skips log segments that were written well after the requested time", async () => {
  const { cluster, clock, archive, restart, outcomeAt } = setUp("groups");
  for (let step = 0; step < 55; step++) {
    if (step === 0 || step === 40) await restart();
    cluster.write();
    await clock.pass(1100);
  }
  const unread = new Set(archive.names(/seg$/u));
  archive.onRead = (name) => unread.delete(name);
  assert.equal(await outcomeAt(cluster.stamps[0] ?? 0), 1);
  assert.ok(unread.size >= 10, `${unread.size} were not read`);
});

test("archiver: lease renewals are batched for minutes, while other changes are archived within seconds", async () => {
  const { cluster, clock, archive, archivers, restart, outcomeAt } = setUp("lease");
  const assertArchived = async (): Promise<void> => {
    await clock.pass(2000);
    assert.equal((await archive.restore()).header.index, cluster.branch.log.length);
  };
  await restart();
  cluster.write();
  await assertArchived();
  cluster.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 5000 });
  await assertArchived();
  cluster.apply(LEASED_PUT);
  await assertArchived();
  const before = archive.objects.size;
  for (let second = 0; second < 200; second++) {
    cluster.apply({ kind: "leaseKeepAlive", leaseIds: ["1"] });
    cluster.maintain();
    await clock.pass(1000);
    assert.ok(archivers.every(({ lagMs }) => lagMs < 6000));
  }
  assert.equal(archive.objects.size, before + 1);
  assert.equal(await outcomeAt(cluster.wallMs() - 6000), 2);
  await restart();
  cluster.addUser();
  await assertArchived();
  cluster.maintain();
  assert.equal(cluster.revision, 3);
  await assertArchived();
});

test("archiver: a lease expiry reaches the archive even if the archiver reads the log while the node is applying the expiry", async () => {
  const { cluster, clock, archive, restart } = setUp("partly applied");
  cluster.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 5000 });
  await restart();
  cluster.apply(LEASED_PUT);
  await clock.pass(3000);
  const read = cluster.read.bind(cluster);
  cluster.read = (after) => {
    cluster.read = read;
    cluster.maintain();
    const partlyApplied = cluster.branch.log.splice(-1);
    const reply = read(after);
    cluster.branch.log.push(...partlyApplied);
    return reply;
  };
  await clock.pass(3000);
  assert.equal((await archive.restore()).header.revision, 2);
});
