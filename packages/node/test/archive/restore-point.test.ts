import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import type { LogEntry } from "@quorate/wire";
import { decodeSegment, encodeSegment, fullName, segmentName } from "@quorate/wire/backup";
import { SeededRandom } from "@quorate/wire/random";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { CommandEnvelope, KvCommand } from "../../src/kv/commands/kv-command.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { checkArchive } from "../../src/archive/check-archive.ts";
import { restoreArchive } from "../../src/archive/restore-archive.ts";
import { MemoryArchive, type WriteOptions } from "./memory-archive.ts";
import { type Identity, Recording, timeAt } from "./recording.ts";
import { findLineages } from "../../src/archive/archive-catalog.ts";
import { readLog } from "../../src/archive/archive-parts.ts";

const NO_ENVELOPE = { clusterTimeMs: 0, session: null };

/** A store that is driven by hand. Its first entry is the upgrade, and has a full backup. */
class LiveStore {
  readonly recording: Recording;
  readonly store;

  constructor(level: number = NEWEST_LEVEL, identity?: Identity) {
    this.recording = new Recording(() => false, identity);
    this.store = this.recording.newStore();
    this.apply({ kind: "upgrade", level });
  }

  entry(command: KvCommand, envelope: Partial<CommandEnvelope> = {}): LogEntry {
    const data = encodeCommand(command, { ...NO_ENVELOPE, ...envelope });
    return { index: this.recording.last.index + 1, term: 1, kind: "command", data };
  }

  apply(command: KvCommand, envelope?: Partial<CommandEnvelope>): this {
    this.store.apply(this.entry(command, envelope));
    return this;
  }

  puts(count: number): this {
    for (let left = count; left > 0; left--) this.apply(put(`key ${this.store.revision + 1}`));
    return this;
  }

  full(): this {
    this.recording.saveFull(this.store, { index: this.recording.last.index, term: 1 });
    return this;
  }

  archive(options: WriteOptions = {}, archive = new MemoryArchive()): MemoryArchive {
    return archive.write(this.recording, new SeededRandom("unused"), {
      segmentEntries: 2,
      ...options,
    });
  }
}

function put(key: string) {
  return { kind: "put", key: Buffer.from(key), value: Buffer.from("value") } as const;
}

async function failedRestore(archive: MemoryArchive, goal = {}) {
  const result = await restoreArchive(archive, goal);
  return result.kind === "restored" ? assert.fail("it was restored") : result;
}

test("archive: a restore can stop at a revision between two writes of the same log entry", async () => {
  const changes = ["a", "b", "c"].map((key) => Object.assign(put(key), NO_ENVELOPE));
  const archive = new LiveStore().apply({ kind: "changes", changes }).archive();
  const shorter = new LiveStore().apply({ kind: "changes", changes: changes.slice(0, 2) });
  assert.equal(
    (await archive.restore({ revision: 2 })).store.stateHash(),
    shorter.store.stateHash(),
  );
});

test("archive: a restore can stop partway through a log entry that expires several leases", async () => {
  const live = new LiveStore();
  for (const leaseId of ["1", "2", "3"]) {
    live.apply({ kind: "leaseGrant", leaseId, ttlMs: 5000 });
    const options = { lease: leaseId, ignoreValue: false, ignoreLease: false, prevKv: false };
    const success = [{ ...put(leaseId), ...options }];
    live.apply({ kind: "txn", transaction: { compare: [], success, failure: [] } });
  }
  const expiry = live.entry(
    { kind: "maintain", compactRevision: 0, check: null },
    { clusterTimeMs: 9000 },
  );
  while (live.store.revision < 4) live.store.prepare(expiry, 1);
  live.full().store.apply(expiry);
  const archive = live.archive();
  for (const revision of [4, 5, 6]) {
    await archive.checkRevision(live.recording, revision);
    assert.equal((await archive.restore({ revision })).store.leaseCount, 6 - revision);
  }
  assert.equal((await archive.restore()).store.stateHash(), live.store.stateHash());
});

test("archive: a point-in-time restore selects entries by when they were proposed, not archived", async () => {
  const live = new LiveStore();
  for (const index of [2, 3, 4, 5]) live.apply(put("key"), { proposedAtMs: timeAt(index) });
  const archive = live.archive({ segmentEntries: 5 });
  for (const [timeMs, revision] of [
    [timeAt(3) - 1, 1],
    [timeAt(3), 2],
    [timeAt(5), 4],
  ]) {
    const { header, isApproximate } = await archive.restore({ timeMs });
    assert.deepEqual([header.revision, isApproximate], [revision, false]);
  }
});

test("archive: when log entries have no timestamps, a point-in-time restore still works, but its result is marked as approximate", async () => {
  const archive = new LiveStore(7).puts(5).archive();
  const { header, isApproximate } = await archive.restore({ timeMs: timeAt(5) });
  assert.deepEqual([header.index, isApproximate], [4, true]);
  assert.equal((await archive.restore({ timeMs: timeAt(6) })).header.revision, 5);
  for (const goal of [{ timeMs: timeAt(6) + 1 }, { timeMs: timeAt(1) - 1 }, { revision: 6 }]) {
    assert.equal((await failedRestore(archive, goal)).kind, "outside");
  }
});

test("archive: restoring to an earlier point yields the user accounts that existed at that point", async () => {
  const live = new LiveStore().puts(1);
  live
    .apply({
      kind: "changeAccess",
      changes: [{ kind: "addUser", user: "shop", password: null }],
      wallClockMs: timeAt(3),
    })
    .puts(1);
  live
    .apply({
      kind: "changeAccess",
      changes: [{ kind: "deleteUser", user: "shop" }],
      wallClockMs: timeAt(5),
    })
    .full();
  const archive = live.archive();
  const users = async (goal: object): Promise<unknown> => {
    const { header } = await archive.restore(goal);
    return [header.users, header.accessKnownUntilMs];
  };
  assert.deepEqual(await users({ revision: 1 }), [0, timeAt(1)]);
  assert.deepEqual(await users({ revision: 2 }), [1, timeAt(3)]);
  assert.deepEqual(await users({ timeMs: timeAt(5) - 1 }), [1, timeAt(3)]);
  assert.deepEqual(await users({}), [0, timeAt(5)]);
});

test("archive: restoring the same revision gives identical bytes after the archive has grown", async () => {
  const live = new LiveStore().puts(6);
  const archive = live.archive();
  const goals = [{ revision: 3 }, { revision: 6 }];
  const before = await Promise.all(goals.map((goal) => archive.restore(goal)));
  live.full().puts(4).full().archive({ segmentEntries: 3 }, archive);
  for (const [at, goal] of goals.entries()) {
    const { bytes, later } = await archive.restore(goal);
    assert.deepEqual([bytes, later.revision], [before[at]?.bytes, 10]);
  }
});

test("archive: revisions on both sides of a gap in the log can still be restored", async () => {
  const live = new LiveStore().puts(8);
  const gap = [5, 8] as const;
  const open = live.archive({ gap });
  assert.match(
    JSON.stringify(await failedRestore(open)),
    /entries 5 to 8 were never.*"revision":3/u,
  );
  assert.equal((await checkArchive(open))[0]?.problems[0]?.isGap, false);

  live.full();
  for (const index of [10, 11]) live.apply(put("key"), { proposedAtMs: timeAt(index) });
  const archive = live.archive({ gap });
  const [{ spans, problems } = assert.fail()] = await checkArchive(archive);
  assert.deepEqual(
    spans.map(({ from, to }) => [from.revision, to.revision]),
    [
      [0, 3],
      [8, 10],
    ],
  );
  assert.deepEqual(
    problems.map(({ isGap }) => isGap),
    [true],
  );
  const { afterGap } = { afterGap: undefined, ...(await failedRestore(archive, { revision: 5 })) };
  assert.deepEqual(afterGap, { revision: 8, timeMs: timeAt(9) });
  assert.equal((await archive.restore({ timeMs: timeAt(9) })).header.revision, 8);
  for (const revision of [3, 8, 10]) await archive.checkRevision(live.recording, revision);
  archive.objects.set(archive.names(/snap$/u)[1] ?? "", Buffer.from("cut"));
  assert.ok(!("afterGap" in (await failedRestore(archive, { revision: 5 }))));
});

test("archive verification: when two full backups have the same log index and one is damaged, the intact backup is used", async () => {
  const archive = new LiveStore().puts(3).archive();
  const cut = fullName("prod/first", { index: 1, revision: 0, timeMs: timeAt(1) - 1 });
  archive.objects.set(cut, Buffer.from("cut"));
  const [{ spans, problems } = assert.fail()] = await checkArchive(archive);
  assert.deepEqual(
    [spans.map(({ to }) => to.revision), problems.map(({ name }) => name)],
    [[3], [cut]],
  );
});

test("archive: when the restored state's hash differs from the leader's, the restore fails and reports the last verified revision", async () => {
  const live = new LiveStore();
  for (let round = 0; round < 4; round++) {
    live.puts(1).apply({ kind: "maintain", compactRevision: 0, check: live.store.lastCheck });
  }
  const archive = live.archive({ segmentEntries: 1 });
  await archive.restore();
  // The third put, with valid checksums.
  const name = archive.names(/seg$/u)[5] ?? "";
  const { header, entries } = decodeSegment(archive.objects.get(name) ?? assert.fail());
  const forged = entries.map((entry) =>
    Object.assign(entry, { data: encodeCommand(put("other")) }),
  );
  archive.objects.set(name, encodeSegment(header, forged));
  assert.match(
    JSON.stringify(await failedRestore(archive)),
    /index 7 is not the one.*"revision":2/u,
  );
});

test("archive: restore and verification keep working while the archiver writes and deletes objects", async () => {
  for (const job of ["restore", "check"]) {
    for (let reads = 1, isHit = true; isHit; reads++) {
      const live = new LiveStore().puts(9);
      const archive = live.archive();
      let left = reads;
      archive.onRead = () => {
        if (--left !== 0) return;
        const old = archive.names(/\.(?:snap|seg)$/u);
        live.puts(2).full().puts(2).archive({}, archive);
        for (const name of old) archive.objects.delete(name);
      };
      if (job === "restore") assert.ok([9, 13].includes((await archive.restore()).header.revision));
      else {
        assert.deepEqual(
          (await checkArchive(archive)).map(({ problems }) => problems),
          [[]],
          `read ${reads}`,
        );
      }
      isHit = left <= 0;
    }
  }
});

test("archive: stale segments from a paused and resumed archiver do not affect a restore", async () => {
  const live = new LiveStore().puts(9).full().puts(6);
  const archive = live.archive();
  const [first = "", , third = "", , , , seventh = ""] = archive.names(/seg$/u);
  const folder = "prod/first";
  for (const name of archive.names(/seg$/u).slice(1)) {
    const bytes = archive.objects.get(name) ?? assert.fail();
    const { header } = decodeSegment(bytes);
    const place = { ...header, firstIndex: header.index - 1 };
    archive.objects.set(segmentName(folder, 3, place), bytes);
    if (name === third) archive.objects.set(segmentName(folder, 5, place), bytes);
    if (name !== seventh) archive.objects.delete(name);
  }
  const { header } = decodeSegment(archive.objects.get(first) ?? assert.fail());
  archive.objects.set(`${folder}/head`, encodeSegment(header));
  assert.equal((await archive.restore()).store.stateHash(), live.store.stateHash());
  await archive.checkRevision(live.recording, 8);
});

test("archive: a restore reads only the segments between the full backup and the target revision", async () => {
  const live = new LiveStore().puts(100).full().puts(100);
  const archive = live.archive({ segmentEntries: 1 });
  let reads = 0;
  archive.onRead = () => (reads += 1);
  await archive.restore({ revision: 110 });
  assert.ok(reads < 70, `${reads} reads`);
});

test("a restore picks the newest of several clusters in an archive", async () => {
  const archive = new LiveStore().puts(3).archive();
  const second = new LiveStore(NEWEST_LEVEL, { origin: "second", replaces: ["first"] }).puts(10);
  second.recording.fulls.clear();
  second.full().puts(2).archive({}, archive);
  assert.equal((await archive.restore()).header.revision, 12);
  const later = { revision: 12, timeMs: timeAt(13), origins: ["second"] };
  assert.deepEqual((await archive.restore({ revision: 2 })).later, later);
  assert.deepEqual((await new MemoryArchive(archive.objects, "prod/first").restore()).later, later);
  assert.equal((await failedRestore(archive, { revision: 7 })).kind, "outside");

  const withoutFull = new MemoryArchive(new Map(archive.objects));
  for (const name of archive.names(/second\/full/u)) withoutFull.objects.delete(name);
  assert.match(
    JSON.stringify(await failedRestore(withoutFull)),
    /no full backup.*"prod\/first","revision":3/u,
  );

  const outlived = new LiveStore()
    .puts(20)
    .archive({}, new MemoryArchive(new Map(archive.objects)));
  assert.equal((await failedRestore(outlived)).kind, "ambiguous");

  second.archive({ lineage: "second.1" }, archive);
  assert.equal((await archive.restore()).folder, "prod/second.1");
  assert.equal((await failedRestore(archive, { revision: 11 })).kind, "ambiguous");

  new LiveStore(NEWEST_LEVEL, { origin: "unrelated", replaces: [] }).archive({}, archive);
  for (const goal of [{}, { revision: 2 }]) {
    assert.equal((await failedRestore(archive, goal)).kind, "ambiguous");
  }
});

/** Revision 1, 2, … is stamped with the time of each of these indexes, and has its own segment. */
function archiveWithTimes(...indexes: number[]): MemoryArchive {
  const live = new LiveStore();
  for (const index of indexes) live.apply(put("key"), { proposedAtMs: timeAt(index) });
  return live.archive({ segmentEntries: 1 });
}

function deleteObjects(archive: MemoryArchive, pattern: RegExp): MemoryArchive {
  for (const name of archive.names(pattern)) archive.objects.delete(name);
  return archive;
}

test("archive: unrelated objects are ignored at every folder depth", async () => {
  const archive = archiveWithTimes(2, 3);
  const expected = await checkArchive(archive);
  const copies = archive.names(/\.(?:snap|seg)$/u).map((name) => `${name}.bak`);
  for (const name of ["notes", "lost+found/head", "other/log/today", ...copies]) {
    archive.objects.set(name, Buffer.from("foreign"));
  }
  assert.deepEqual(await checkArchive(archive), expected);
});

test("archive: a segment with a valid checksum is rejected if it has a newer format or lacks entries", async () => {
  const archive = archiveWithTimes(2, 3);
  const name = archive.names(/seg$/u)[2] ?? "";
  const bytes = Buffer.from(archive.objects.get(name) ?? []);
  archive.objects.set(name, encodeSegment(decodeSegment(bytes).header));
  assert.match(
    JSON.stringify(await failedRestore(archive)),
    /other entries than its name.*"revision":1/u,
  );
  bytes.writeUInt32BE(2, 8);
  bytes.set(hash("sha256", bytes.subarray(0, -32), "buffer"), bytes.length - 32);
  archive.objects.set(name, bytes);
  assert.match(JSON.stringify(await failedRestore(archive)), /a newer version.*"revision":1/u);
});

test("archive: an outage of the archive storage is not reported as corruption", async () => {
  for (const archive of [archiveWithTimes(2), deleteObjects(archiveWithTimes(2), /head$/u)]) {
    archive.onRead = (name) => assert.ok(!name.endsWith(".snap"), "outage");
    await assert.rejects(checkArchive(archive), /outage/u);
  }
});

test("archive verification reports a missing full backup", async () => {
  const bare = deleteObjects(archiveWithTimes(2), /snap$/u);
  assert.match(JSON.stringify(await checkArchive(bare)), /"spans":\[\].*no full backup/u);
  assert.match(
    JSON.stringify(await failedRestore(bare, { revision: 1 })),
    /"outside".*"span":null/u,
  );
  const expiring = archiveWithTimes(2);
  expiring.onRead = (name) => void (name.endsWith(".snap") && deleteObjects(expiring, /./u));
  assert.deepEqual(await checkArchive(expiring), []);
});

test("archive: a point-in-time restore warns of possible data loss if the 'head' object is missing", async () => {
  const { header, bypassed } = await deleteObjects(archiveWithTimes(2, 3), /head$/u).restore({
    timeMs: timeAt(2),
  });
  assert.equal(header.revision, 1);
  assert.match(bypassed[0]?.what ?? "", /it is missing.*may lack changes/u);
});

test("archive: if the clock went backwards, a point-in-time restore fails and suggests only restorable revisions", async () => {
  for (const [lost, revisions] of [
    [/^$/u, [1, 4]],
    [/\/0+4-.*seg$/u, [1]],
    [/snap$/u, []],
  ] as const) {
    const result = await failedRestore(deleteObjects(archiveWithTimes(2, 9, 9, 3), lost), {
      timeMs: timeAt(4),
    });
    assert.deepEqual(result, { kind: "clockWentBack", folder: "prod/first", revisions });
  }
});

test("archive: a restore does not mistake duplicate entries for a backward clock jump", async () => {
  const live = new LiveStore();
  for (const index of [2, 3, 4, 5]) live.apply(put("key"), { proposedAtMs: timeAt(index) });
  const archive = live.archive({ segmentEntries: 1 }, live.archive({ segmentEntries: 5 }));
  assert.equal((await archive.restore({ timeMs: timeAt(3) })).header.revision, 2);
});

test("archive: reading the log stops at a damaged segment", async () => {
  const archive = archiveWithTimes(2, 3);
  const names = archive.names(/seg$/u);
  archive.objects.set(names[1] ?? "", Buffer.from("cut"));
  const [lineage = assert.fail()] = await findLineages(archive);
  const read = [];
  for await (const { name } of readLog(archive, lineage, 0)) read.push(name);
  assert.deepEqual(read, names.slice(0, 2));
});

test("archive: a point-in-time restore works for a store in the first release's format, which has no key history", async () => {
  const { header, isApproximate } = await new LiveStore(1)
    .puts(5)
    .archive()
    .restore({ timeMs: timeAt(5) });
  assert.deepEqual([header.revision, isApproximate], [3, true]);
});

test("archive: when the log contains an upgrade to an unknown store format, a restore stops at that entry", async () => {
  const archive = new LiveStore()
    .puts(2)
    .apply({ kind: "upgrade", level: NEWEST_LEVEL + 1 })
    .puts(2)
    .archive();
  assert.match(
    JSON.stringify(await failedRestore(archive)),
    /needs a newer version of Quorate","isNewerFormat":true/u,
  );
  assert.equal((await restoreArchive(archive, { revision: 2 })).kind, "restored");
});
