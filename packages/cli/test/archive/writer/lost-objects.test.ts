import assert from "node:assert/strict";
import { test } from "node:test";

import { ArchiveWorld } from "./archive-world.ts";
import type { SimArchiver } from "./sim-archiver.ts";
import { TargetError } from "../../../src/archive/target.ts";

const FULLS = /\.snap$/u;
const SEGMENTS = /\.seg$/u;

async function startArchiver(retentionMs?: number): Promise<[ArchiveWorld, SimArchiver]> {
  const world = new ArchiveWorld("lost objects", retentionMs);
  const archiver = world.start();
  await world.write(6000);
  await world.clock.pass(2000);
  return [world, archiver];
}

async function assertRecovers(world: ArchiveWorld, archiver: SimArchiver): Promise<void> {
  await world.clock.pass(15_000);
  assert.ok(world.isCurrent && archiver.lagMs < 6000 && archiver.isRunning, world.story);
}

test("archiver: a restarted archiver reports high lag until it replaces a damaged full backup", async () => {
  const [world, old] = await startArchiver();
  old.isKilled = true;
  world.damage(world.names(FULLS)[0] ?? "");
  world.backupMs = 8000;
  const archiver = world.start();
  await world.write(7000);
  assert.ok(archiver.lagMs > 60_000 && archiver.progress.revision === 0);
  assert.match(world.story, /\.snap is damaged/u);
  await assertRecovers(world, archiver);
});

test("archiver: takes a new full backup if it finds a damaged log segment after a restart", async () => {
  const [world, old] = await startArchiver();
  old.isKilled = true;
  world.damage(world.names(SEGMENTS)[2] ?? "");
  await assertRecovers(world, world.start());
});

test("archiver: detects at its next heartbeat that the archive storage was emptied or rolled back", async () => {
  for (const isEmptied of [true, false]) {
    const [world, archiver] = await startArchiver();
    const before = isEmptied ? [] : [...world.objects].filter(([name]) => !name.endsWith("/head"));
    await world.write(6000);
    await world.clock.pass(2000);
    for (const name of world.names(/./u)) world.remove(name, false);
    for (const [name, bytes] of before) world.store(name, bytes);
    world.cluster.write();
    await assertRecovers(world, archiver);
  }
});

test("archiver: after a storage outage, a revision is reported as archived only once it can be restored", async () => {
  const [world, archiver] = await startArchiver();
  const { revision } = archiver.progress;
  world.isTargetUp = false;
  await world.write(600);
  world.remove(world.names(FULLS)[0] ?? "", false);
  world.isTargetUp = true;
  for (let step = 0; step < 100; step++) {
    await world.clock.pass(20);
    const reported = archiver.progress.revision;
    assert.ok(reported <= revision || world.restorable().has(reported));
  }
  await assertRecovers(world, archiver);
});

test("archiver: retention keeps an old full backup until an undamaged newer one exists", async () => {
  const [world] = await startArchiver(20_000);
  while (world.names(FULLS).length < 2) await world.write(500, 500);
  const [oldest = "", damaged = ""] = world.names(FULLS);
  world.damage(damaged);
  await world.write(30_000, 500);
  assert.ok(world.objects.has(oldest));
  await world.write(40_000, 500);
  assert.ok(!world.objects.has(oldest) && !world.objects.has(damaged));
});

test("archiver: after a restore, keeps the old backups until it has an intact new one", async () => {
  const [world] = await startArchiver(20_000);
  world.cluster.restore();
  await world.clock.pass(5000);
  world.damage(world.names(/o1\/full/u)[0] ?? "");
  for (let step = 0; world.names(/o0\/full/u).length > 0; step++) {
    assert.ok(step < 400, world.story);
    await world.clock.pass(100);
  }
  assert.ok(world.isCurrent, world.story);
});

test("archiver: recovers from a full archive disk when it is restarted with a shorter retention period", async () => {
  const [world, old] = await startArchiver(30_000);
  await world.write(40_000, 500);
  old.isKilled = true;
  world.isTargetFull = true;
  world.retentionMs = 10_000;
  world.onChange = () => (world.isTargetFull = false);
  world.cluster.write();
  await assertRecovers(world, world.start());
});

test("archiver: deleting expired data to make room for a full backup keeps the newest archived revision restorable", async () => {
  const [world, old] = await startArchiver(30_000);
  await world.write(40_000, 500);
  old.isKilled = true;
  const [oldest = ""] = world.names(FULLS);
  const last = Math.max(...world.restorable());
  await world.write(1000);
  world.cluster.compact();
  world.hasRoomForBackup = false;
  world.retentionMs = 10_000;
  const archiver = world.start();
  await world.write(30_000, 500);
  assert.match(world.story, /changes since the last one are missing/u);
  assert.ok(!world.objects.has(oldest) && world.restorable().has(last), world.story);
  world.hasRoomForBackup = true;
  await assertRecovers(world, archiver);
});

test("archiver: if two full backups share an index, retention keeps the intact backup", async () => {
  for (const at of [0, 1]) {
    for (const twinMs of [-1, 1]) {
      const [world] = await startArchiver(20_000);
      while (world.names(FULLS).length <= at) await world.write(500, 500);
      const good = world.names(FULLS)[at] ?? "";
      const twin = good.replace(/\d+(?=\.snap)/u, (ms) =>
        String(Number(ms) + twinMs).padStart(16, "0"),
      );
      world.objects.set(twin, Buffer.from("cut"));
      await world.write(30_000, 500);
      assert.equal(world.names(FULLS)[0], good, world.story);
      await world.write(20_000, 500);
      assert.ok(!world.objects.has(twin), world.story);
    }
  }
});

test("archiver: retakes a full backup whose local file disappears before the upload", async () => {
  const world = new ArchiveWorld("scratch");
  const archiver = world.start();
  while (!world.story.includes("taking a full backup")) await world.clock.pass(20);
  world.isTargetUp = false;
  await world.clock.pass(2000);
  archiver.loseScratchFile();
  world.isTargetUp = true;
  await assertRecovers(world, archiver);
});

test("archiver: after a restart, reports over a minute of lag if the cluster or the archive storage is unreachable", async () => {
  for (const isClusterUp of [true, false]) {
    const [world, old] = await startArchiver();
    old.isKilled = true;
    world.cluster.isUp = isClusterUp;
    world.isTargetUp = !isClusterUp;
    const archiver = world.start();
    await world.clock.pass(1000);
    assert.ok(archiver.lagMs > 60_000);
    world.cluster.isUp = world.isTargetUp = true;
    await assertRecovers(world, archiver);
  }
});

test("archiver: stops when it finds that a second archiver has started a newer folder for the same cluster", async () => {
  const [world, archiver] = await startArchiver(20_000);
  world.objects.set("c/o0.1/writer/0000000000000001", Buffer.of());
  await world.clock.pass(5000);
  assert.match(String(archiver.error), /another archiver is writing to target\/c\/o0\.1/u);
});

test("archiver: a read error at startup is retried and not reported as damage", async (t) => {
  const [world, old] = await startArchiver();
  old.isKilled = true;
  for (const name of world.names(SEGMENTS)) world.remove(name, false);
  const get = world.objects.get.bind(world.objects);
  const reads = t.mock.method(world.objects, "get", (name: string) => {
    if (!FULLS.test(name)) return get(name);
    reads.mock.restore();
    throw new TargetError("unreachable", "a hiccup");
  });
  await assertRecovers(world, world.start());
  assert.match(world.story, /cannot open the archive, and will retry: a hiccup/u);
  assert.doesNotMatch(world.story, /damaged/u);
});

test("archiver: stopping during the verification of a full backup reports no damage", async (t) => {
  const [world, old] = await startArchiver();
  old.isKilled = true;
  const archiver = world.start();
  const get = world.objects.get.bind(world.objects);
  t.mock.method(world.objects, "get", (name: string) => {
    if (FULLS.test(name)) archiver.stop();
    return get(name);
  });
  await world.clock.pass(5000);
  assert.equal(archiver.error?.message, "stopped");
  assert.doesNotMatch(world.story, /damaged/u);
});
