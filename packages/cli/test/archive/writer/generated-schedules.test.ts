import assert from "node:assert/strict";
import { test } from "node:test";

import { sampled, scaled } from "@quorate/testkit/scale";
import { ArchiveWorld } from "./archive-world.ts";

const RETENTION_MS = 15_000;

function createFaults(world: ArchiveWorld): (() => unknown)[] {
  const { cluster, random } = world;
  const victim = (): (typeof world.archivers)[number] =>
    world.archivers.find(({ isRunning }) => isRunning) ?? random.pick(world.archivers);
  const atChange = (fault: typeof world.onChange): void => {
    let left = random.between(1, 6);
    world.onChange = (by, name) => void (--left === 0 && fault(by, name));
  };
  return [
    () => cluster.elect(),
    () => cluster.compact(),
    () => cluster.compact(),
    () => (random.chance(0.5) ? cluster.revert(random.between(1, 30)) : null),
    () => (random.chance(0.2) ? cluster.restore() : null),
    () => (cluster.isUp = random.chance(0.6)),
    () => (world.isTargetUp = random.chance(0.6)),
    () => (world.lostReplies = random.pick([0, 0, 0.2])),
    () => (world.backupMs = random.pick([0, 300, 6000])),
    () => (cluster.clockErrorMs = random.pick([0, 1e10, -1e10])),
    () => (cluster.followerErrorMs = random.pick([0, 40_000, -40_000, 1e10, -1e10])),
    () => world.start(random.pick(["a", "b"])),
    () => victim().stop(),
    () => atChange((by) => (by.isKilled = true)),
    () => atChange((by) => by.pause(random.pick([2000, 20_000]))),
    () => {
      victim().pause(20_000);
      world.start("b");
    },
  ];
}

/** Checks that the archive contains every write that is older than the reported lag. */
function checkLag(world: ArchiveWorld): void {
  const { branch, branches } = world.cluster;
  if (branches.length > 1 || world.cluster.clockErrorMs !== 0) return;
  const newest = Math.max(0, ...world.restorable());
  for (const { progress, isRunning } of world.archivers) {
    const missed = branch.log[newest];
    if (!isRunning || missed === undefined || progress.revision === 0) continue;
    // After a restart it is derived from the cluster's clock, with the error of a round trip.
    assert.ok(missed.atMs >= progress.upToDateAtMs - 100, `the lag hides entry ${missed.index}`);
  }
}

for (let seed = 1; seed <= scaled(sampled(12), 400); seed++) {
  test(`archiver: catches up with the cluster after a series of random faults (seed ${seed})`, async () => {
    const world = new ArchiveWorld(seed, RETENTION_MS);
    const { random, cluster, archivers } = world;
    const faults = createFaults(world).filter(() => random.chance(0.7));
    const supervise = (): unknown => archivers.some(({ isRunning }) => isRunning) || world.start();
    for (let step = 0; step < 40; step++) {
      supervise();
      await world.write(random.between(1, 4000), random.pick([150, 700]));
      checkLag(world);
      random.pick(faults)();
    }
    Object.assign(world, { isTargetUp: true, lostReplies: 0, backupMs: 300, onChange: () => 0 });
    cluster.isUp = true;
    for (let step = 0; step < 9; step++) {
      supervise();
      await world.write(5000, 1000);
    }
    await world.clock.pass(2000);
    for (const { error } of archivers) {
      if (error !== null && !/^stopped$|is writing to/u.test(error.message)) throw error;
    }
    assert.equal(archivers.filter(({ isRunning }) => isRunning).length, 1, world.story);
    assert.ok(world.isCurrent, world.story);
  });
}
