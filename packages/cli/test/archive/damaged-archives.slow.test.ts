/* Damages archives that the real archiver wrote, with gaps, restarts and retention. */
import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import type { ArchiveSpan } from "@quorate/wire/backup";
import { listFulls } from "@quorate/wire/backup";

import { checkArchive } from "../../../node/src/archive/check-archive.ts";
import { restoreArchive } from "../../../node/src/archive/restore-archive.ts";
import { MemoryArchive } from "../../../node/test/archive/memory-archive.ts";
import { loadBackup } from "../../../node/test/archive/recording.ts";
import { scaled } from "../../../testkit/src/scale.ts";
import { type StoredCluster, storedWorld } from "./stored-cluster.ts";
import { SimArchiver } from "./writer/sim-archiver.ts";

type Objects = Map<string, Uint8Array>;

async function generateArchive(
  seed: number,
): Promise<{ cluster: StoredCluster; objects: Objects }> {
  const world = storedWorld(`damaged archives ${seed}`, 6000);
  const { clock, random, cluster, objects, archivers } = world;
  const work = async (steps: number, usersShare = 0.3): Promise<void> => {
    for (let left = steps; left > 0; left--) {
      if (random.chance(usersShare)) cluster.addUser();
      else cluster.write();
      await clock.pass(random.between(100, 500));
    }
  };
  const stop = (): Promise<void> => {
    archivers.at(-1)?.stop();
    return clock.pass(4000);
  };
  archivers.push(new SimArchiver(world, "a"));
  await work(random.between(15, 55));
  if (seed % 2 === 0) {
    await stop();
    await work(3);
    cluster.compact();
    archivers.push(new SimArchiver(world, "a"));
    await work(random.between(0, 10));
  }
  await work(3, 1);
  // Long enough for a full backup at the head.
  await clock.pass(seed % 4 < 2 ? 7000 : 2000);
  await stop();
  return { cluster, objects };
}

/** Each object is lost or cut short, and so is each run of segments up to the last. */
function* damagedCopies(objects: Objects): Generator<[names: string[], damaged: Objects]> {
  const names = new MemoryArchive(objects).names(/(?:head|snap|seg)$/u);
  const segments = names.filter((name) => name.endsWith("seg"));
  for (const lost of [
    ...names.map((name) => [name]),
    ...segments.map((_, at) => segments.slice(at)),
  ]) {
    yield [lost, new Map([...objects].filter(([name]) => !lost.includes(name)))];
  }
  for (const name of names) yield [[name], new Map(objects).set(name, Buffer.from("cut"))];
}

async function statusOf(archive: MemoryArchive) {
  const [{ spans, problems } = assert.fail()] = await checkArchive(archive);
  return { spans, problems, isIntact: problems.every(({ isGap }) => isGap === true) };
}

/** The time that the hints offer gives the last revision, and every intact entry after it. */
async function checkEnd(archive: MemoryArchive, cluster: StoredCluster, { to }: ArchiveSpan) {
  const { header, store } = await archive.restore({ timeMs: to.timeMs });
  const index =
    cluster.branch.log.findLastIndex(({ atMs }) => Math.round(1.8e12 + atMs) <= to.timeMs) + 1;
  assert.deepEqual(
    [header.revision, store.stateHash()],
    [to.revision, cluster.hashAtIndex.get(index)],
  );
}

for (let seed = 1; seed <= scaled(4, 100); seed++) {
  test(`archive status: never reports 'intact' if damage has broken a restore point (seed ${seed})`, async () => {
    const { cluster, objects } = await generateArchive(seed);
    const whole = new MemoryArchive(objects);
    const before = await statusOf(whole);
    assert.ok(before.isIntact, JSON.stringify(before));
    const fulls = await listFulls(whole, "c/o0");
    // Retention, or an archiver that was killed, leaves the same as the loss of a span's first backup.
    const firsts = fulls.filter(({ timeMs }) =>
      before.spans.some(({ from }) => Math.abs(from.timeMs - timeMs) <= 1),
    );
    const revisions = new Set(fulls.map(({ revision }) => revision));
    for (const { from } of before.spans) revisions.delete(from.revision);
    for (const [names, damaged] of damagedCopies(objects)) {
      const archive = new MemoryArchive(damaged);
      const { spans, problems, isIntact } = await statusOf(archive);
      const story = JSON.stringify({ names, spans, problems });
      assert.equal(
        new Set(problems.map(({ name, what }) => name + what)).size,
        problems.length,
        story,
      );
      const last = spans.at(-1);
      if (last !== undefined) await checkEnd(archive, cluster, last);
      if (firsts.some(({ name }) => !damaged.has(name))) continue;
      if (isIntact) assert.deepEqual(spans, before.spans, story);
      for (const revision of revisions) {
        const result = await restoreArchive(archive, { revision });
        const hash =
          result.kind === "restored" && loadBackup(await buffer(result.backup)).store.stateHash();
        if (hash === cluster.hashAtRevision.get(revision)) continue;
        assert.ok(!isIntact, story);
        if (result.kind === "restored") {
          assert.match(result.bypassed[0]?.what ?? story, /may be newer/u);
        }
      }
    }
  });
}
