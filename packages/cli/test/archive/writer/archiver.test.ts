import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeSegment, encodeSegment } from "@quorate/wire/backup";

import { sampled } from "@quorate/testkit/scale";
import { metricsText } from "../../../src/archive/writer/metrics-server.ts";
import { ArchiveWorld } from "./archive-world.ts";
import type { SimArchiver } from "./sim-archiver.ts";

const MIB = 1024 * 1024;
const YEAR_MS = 365 * 86_400_000;

async function startArchiver(retentionMs?: number): Promise<[ArchiveWorld, SimArchiver]> {
  const world = new ArchiveWorld("example", retentionMs);
  const archiver = world.start();
  await world.write(3000);
  return [world, archiver];
}

async function assertCatchesUp(world: ArchiveWorld, withinMs = 2000): Promise<void> {
  await world.clock.pass(withinMs);
  assert.ok(world.isCurrent, world.story);
}

function folders(world: ArchiveWorld): string[] {
  return [...new Set(world.names(/./u).map((name) => name.split("/")[1] ?? ""))].toSorted();
}

test("archiver: archives a write within two seconds, and writes at most one segment per second", async () => {
  const [world] = await startArchiver();
  for (let round = 0; round < 100; round++) {
    await world.write(130, 130);
    const dueMs = world.clock.nowMs() - 2000;
    assert.ok(
      world
        .restorable()
        .has(world.cluster.branch.log.findLastIndex(({ atMs }) => atMs <= dueMs) + 1),
    );
  }
  assert.ok(world.names(/\.seg$/u).length <= world.clock.nowMs() / 1000 + 1);
  assert.equal(world.names(/\.snap$/u).length, 1);
});

test("archiver: the lag stays low while idle, and grows while the cluster or the archive storage is down", async () => {
  const [world, archiver] = await startArchiver();
  await world.clock.pass(60_000);
  assert.ok(archiver.lagMs < 6000);
  const head = decodeSegment(world.objects.get("c/o0/head") ?? assert.fail()).header;
  assert.ok(world.cluster.read(null).timeMs - head.timeMs < 6000);
  for (const set of [
    (isUp: boolean) => (world.cluster.isUp = isUp),
    (isUp: boolean) => (world.isTargetUp = isUp),
  ]) {
    set(false);
    await world.clock.pass(30_000);
    assert.match(
      metricsText(archiver.progress, world.clock.nowMs()),
      /^quorate_archive_lag_seconds 3\d/mu,
    );
    set(true);
    await world.clock.pass(8000);
    assert.ok(archiver.lagMs < 6000);
  }
});

test("archiver: keeps reading the log during a slow full backup, and reports lag until the backup is stored", async () => {
  const [world, archiver] = await startArchiver();
  world.backupMs = 20_000;
  archiver.pause(1000);
  await world.write(1000);
  world.cluster.compact();
  for (let round = 0; round < 3; round++) {
    await world.write(5000);
    await world.clock.pass(1000);
    world.cluster.compact();
  }
  archiver.isKilled = true;
  const next = world.start();
  await world.clock.pass(2000);
  assert.ok(archiver.lagMs > 19_000 && next.lagMs > 19_000, "a restart does not reset the lag");
  await assertCatchesUp(world, 21_000);
  assert.equal(archiver.lines.filter((line) => line.startsWith("fell behind")).length, 1);
  assert.equal(world.names(/\.snap$/u).length, 2);
});

test("archiver: buffers a bounded amount while the archive storage is down, and catches up without loss", async () => {
  const [world, archiver] = await startArchiver();
  world.isTargetUp = false;
  await world.write(7000, 100, MIB);
  assert.ok(archiver.readBytes < 45 * MIB);
  world.isTargetUp = true;
  await assertCatchesUp(world, 8000);
  assert.ok(world.restorable().size >= world.cluster.branch.log.length - 3);
  assert.match(archiver.lines.join("\n"), /because there are many changes/u);
});

test("archiver: when killed after any write to the archive, continues without a gap after a restart", async () => {
  for (let changes = 1; changes <= 12; changes++) {
    const world = new ArchiveWorld(changes);
    let left = changes;
    world.onChange = (by) => void (by.isKilled ||= --left === 0);
    const first = world.start();
    while (first.isRunning) await world.write(200);
    await world.write(2000);
    world.start();
    await assertCatchesUp(world);
    const restorable = world.restorable();
    assert.equal(restorable.size, Math.max(...restorable) - Math.min(...restorable) + 1);
    assert.equal(world.names(/\.snap$/u).length, 1);
    assert.equal(world.names(/writer/u).length, 1);
  }
});

test("archiver: a second archiver on the same archive is refused, even if both start together", async () => {
  const world = new ArchiveWorld("two");
  const archivers = [world.start("a"), world.start("b")];
  await world.write(8000);
  archivers.push(world.start("a"), world.start("c"));
  await world.write(8000);
  const ended = archivers.filter(({ isRunning }) => !isRunning);
  assert.equal(ended.length, 3);
  for (const { error } of ended) {
    assert.match(String(error), /another archiver.* is writing to target\/c\/o0/u);
  }
  await assertCatchesUp(world);
});

test("archiver: when one archiver is paused for 15 s, a second takes over, and the first exits on resuming", async () => {
  const [world, old] = await startArchiver();
  old.pause(25_000);
  const next = world.start("b");
  await world.write(14_000);
  assert.equal(next.readBytes, 0);
  await assertCatchesUp(world, 4000);
  const segments: string[] = [];
  world.onChange = (by, name) => void (by === old && name.endsWith(".seg") && segments.push(name));
  await world.write(10_000);
  assert.match(String(old.error), /another archiver \(process 1 on b\)/u);
  assert.deepEqual([segments, next.error], [[], null]);
});

test("archiver: a clean stop flushes buffered entries, and lets another host take over at once", async () => {
  const [world, old] = await startArchiver();
  world.isTargetUp = false;
  await world.write(1000);
  await world.clock.pass(500);
  old.stop();
  world.isTargetUp = true;
  await assertCatchesUp(world, 3000);
  assert.equal(old.error?.message, "stopped");
  world.start("b");
  await world.write(200);
  await assertCatchesUp(world);
});

test("archiver: starts a new archive folder after a cluster restore or a rollback of all disks", async () => {
  const [world, archiver] = await startArchiver();
  world.cluster.restore();
  await world.write(3000);
  world.cluster.elect();
  await world.write(3000);
  archiver.isKilled = true;
  // The same indexes and terms exist again, with other data.
  const { log, epochs } = world.cluster.branch;
  world.cluster.revert(log.length - (epochs.at(-1)?.revision ?? 0));
  await world.write(4000);
  world.start();
  await assertCatchesUp(world, 3000);
  assert.deepEqual(folders(world), ["o0", "o1", "o1.1"]);
});

test("archiver: when the cluster is rolled back to older data, the next full backup is not stored in the old archive folder", async () => {
  for (let seed = 1; seed <= sampled(8); seed++) {
    const [world, old] = await startArchiver();
    const { cluster } = world;
    old.isKilled = true;
    world.remove(world.names(/\.snap$/u)[0] ?? "", false);
    world.backupMs = seed;
    const backup = cluster.backup.bind(cluster);
    cluster.backup = () => {
      if (cluster.branches.length === 1) cluster.revert(10);
      return backup();
    };
    for (let draw = 0; draw < seed; draw++) world.random.unit();
    const archiver = world.start();
    await assertCatchesUp(world, 4000);
    assert.deepEqual([archiver.error, world.names(/^c\/o0\/full/u)], [null, []]);
  }
});

test("archiver: makes the latest state restorable again after archive objects were deleted or damaged", async () => {
  for (const harm of ["last segment", "middle segment", "full backup", "damage", "claim"]) {
    const [world, archiver] = await startArchiver();
    await world.write(3000);
    archiver.isKilled = true;
    const segments = world.names(/\.seg$/u);
    const last = segments.at(-1) ?? "";
    const names: Record<string, string | undefined> = {
      "middle segment": segments[2],
      "full backup": world.names(/\.snap$/u)[0],
      claim: world.names(/writer/u)[0],
    };
    const name = names[harm] ?? last;
    world.remove(name, false);
    if (harm === "damage" || harm === "claim") world.objects.set(name, Buffer.from("{}"));
    world.start();
    await assertCatchesUp(world, harm === "claim" ? 18_000 : 2000);
  }
});

test("archiver: retention deletes only old backups, old segments and the archives of replaced clusters", async () => {
  const [world] = await startArchiver(20_000);
  world.objects.set("c/unrelated/head", Buffer.alloc(0));
  world.cluster.restore();
  await world.write(15_000, 500);
  assert.deepEqual(folders(world), ["o0", "o1", "unrelated"]);
  await world.write(100_000, 500);
  assert.deepEqual(folders(world), ["o1", "unrelated"]);
  assert.ok(world.names(/\.snap$/u).length <= 3 && world.names(/\.seg$/u).length <= 45);
});

test("archiver: a start without a retention takes the archive's last one, also after a restore", async () => {
  const world = new ArchiveWorld("example");
  const linesOfStart = async (retentionMs: number | null): Promise<string> => {
    const archiver = world.start("a", retentionMs);
    await world.write(3000);
    archiver.isKilled = true;
    return archiver.lines.join("\n");
  };
  assert.match(await linesOfStart(null), /the retention is 7 days/u);
  await linesOfStart(90 * 86_400_000);
  assert.match(await linesOfStart(null), /the retention is 90 days/u);
  world.cluster.restore();
  assert.match(await linesOfStart(null), /the retention is 90 days/u);
  await linesOfStart(30 * 86_400_000);
  assert.match(await linesOfStart(null), /the retention is 30 days/u);
});

test("archiver: a remembered retention is applied, and nothing expires under an unknown one", async () => {
  for (const isRecorded of [true, false]) {
    const [world, old] = await startArchiver(20_000);
    old.isKilled = true;
    const expired = world.cluster.revision;
    for (const name of isRecorded ? [] : world.names(/\/writer\//u)) {
      const claim = JSON.parse(String(world.objects.get(name))) as object;
      world.objects.set(name, Buffer.from(JSON.stringify({ ...claim, retentionMs: undefined })));
    }
    const archiver = world.start("a", null);
    await world.write(60_000, 500);
    await assertCatchesUp(world);
    assert.ifError(archiver.error);
    assert.equal(world.restorable().has(expired), !isRecorded);
    assert.equal(world.story.includes("nothing expires"), !isRecorded);
  }
});

test("archiver: writes within the retention period stay restorable while older writes expire", async () => {
  const [world, archiver] = await startArchiver(20_000);
  const expired = world.cluster.revision;
  await world.write(40_000, 500);
  const oldest = world.cluster.revision;
  await world.write(15_000, 500);
  await world.clock.pass(2000);
  // The world checks each deletion, and a failed check ends the archiver.
  assert.ifError(archiver.error);
  const restorable = world.restorable();
  assert.ok(!restorable.has(expired), "nothing has expired");
  for (let index = oldest; index <= world.cluster.revision; index++) {
    assert.ok(restorable.has(index), `entry ${index} is lost`);
  }
});

test("archiver: a restored cluster does not delete an archive that the original cluster still writes to", async () => {
  const [world] = await startArchiver(20_000);
  const { header } = decodeSegment(world.objects.get("c/o0/head") ?? assert.fail());
  world.cluster.restore();
  // The restore was a rehearsal, so the original's archiver still updates its head.
  for (let step = 0; step < 8; step++) {
    world.objects.set("c/o0/head", encodeSegment({ ...header, timeMs: world.cluster.wallMs() }));
    await world.write(5000, 1000);
  }
  assert.equal(world.names(/o0\/full/u).length, 1, "the original's backup was deleted");
  await world.write(30_000, 1000);
  assert.deepEqual(folders(world), ["o1"]);
});

test("archiver: a clock jump or an outage does not cause archived data to expire", async () => {
  const [world] = await startArchiver(60_000);
  const oldest = world.names(/\.snap$/u)[0] ?? "";
  for (const errorMs of [YEAR_MS, -YEAR_MS, 0]) {
    world.cluster.clockErrorMs = world.cluster.followerErrorMs = errorMs;
    await world.write(10_000, 500);
  }
  world.cluster.isUp = false;
  await world.clock.pass(120_000);
  world.cluster.isUp = true;
  await world.write(10_000, 500);
  assert.ok(world.objects.has(oldest));
  await world.write(80_000, 2000);
  assert.ok(!world.objects.has(oldest));
});

test("archiver: refuses to archive a cluster that runs a custom state machine", async () => {
  const world = new ArchiveWorld("application");
  world.cluster.hasApplication = true;
  const archiver = world.start();
  await world.clock.pass(1000);
  assert.match(String(archiver.error), /embeds an application/u);
  assert.equal(world.objects.size, 0);
});

test("archiver: retention deletes expired objects even when the cluster is idle", async () => {
  const [world] = await startArchiver(20_000);
  await world.clock.pass(60_000);
  assert.equal(world.names(/\.(?:snap|seg)$/u).length, 1);
  await world.write(200);
  await assertCatchesUp(world);
});

test("archiver: a fresh backup from a node whose clock is behind is not treated as old", async () => {
  const world = new ArchiveWorld("slow follower");
  world.cluster.followerErrorMs = -YEAR_MS;
  world.start();
  await world.write(5000);
  assert.equal(world.names(/\.snap$/u).length, 1);
});

for (const isRolledBack of [false, true]) {
  const result = isRolledBack
    ? "does not hide a rollback of all disks"
    : "is not mistaken for a rollback";
  test(`archiver: an outdated lock file that reaches the archive late ${result}`, async () => {
    const [world, archiver] = await startArchiver();
    await world.write(6000);
    const delayed = [...world.objects].filter(([name]) => name.includes("/writer/"));
    world.cluster.elect();
    await world.write(3000);
    archiver.isKilled = true;
    for (const [name, bytes] of delayed) world.store(name, bytes);
    const { log, epochs } = world.cluster.branch;
    if (isRolledBack) world.cluster.revert(log.length - (epochs.at(-1)?.revision ?? 0));
    await world.write(4000);
    world.start();
    await assertCatchesUp(world, 3000);
    assert.deepEqual(folders(world), isRolledBack ? ["o0", "o0.1"] : ["o0"]);
  });
}

for (const dependsOnCalls of [false, true]) {
  test(`archiver: ${dependsOnCalls ? "refuses a state machine that logs calls" : "waits for a new state machine"}, and continues from a full backup once it logs effects`, async () => {
    const [world, archiver] = await startArchiver();
    world.cluster.hasApplication = true;
    world.cluster.machine = { version: 0, dependsOnCalls };
    await world.write(3000);
    assert.equal(/embeds an application/u.test(String(archiver.error)), dependsOnCalls);
    const indexBeforeEffects = world.cluster.branch.log.length - 1;
    world.cluster.machine = { version: 1, dependsOnCalls: false };
    if (dependsOnCalls) world.start();
    await world.write(3000);
    await assertCatchesUp(world);
    assert.ok(!world.restorable().has(indexBeforeEffects));
    assert.equal(world.names(/\.snap$/u).length, 2);
    assert.equal(folders(world).length, 1);
  });
}
