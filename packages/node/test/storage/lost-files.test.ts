import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { configurationOf } from "@quorate/wire";
import { until } from "@quorate/testkit/eventually";

import { entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapped, crashImage, makeSnapshot, open } from "./data-place.ts";

const CHANGES: readonly (readonly [command: string, loss: RegExp])[] = [
  ['rm -r "$PWD"', /was deleted/u],
  ["rm raft.db", /raft\.db was deleted/u],
  ["cp raft.db copy; mv copy raft.db", /raft\.db was replaced/u],
  ["cp raft.db-wal copy; mv copy raft.db-wal", /-wal was replaced/u],
  [": > raft.db", /raft\.db was overwritten/u],
  ['cp "$1/raft.db-wal" .', /-wal was overwritten/u],
  ["rm -r ./*", /was deleted/u],
];

/** Runs `command` in an open directory with a snapshot and two entries. `$1` is an earlier copy. */
async function change(t: TestContext, command: string) {
  const directory = bootstrapped(t);
  const failures: Error[] = [];
  const storage = await open(directory, { onFailure: (error) => failures.push(error) });
  const earlier = crashImage(t, directory);
  const configuration = configurationOf({ voters: ["n1"] });
  const point = { lastIncludedIndex: 1, lastIncludedTerm: 1, configuration, configurationIndex: 0 };
  await makeSnapshot(storage, point);
  const snapshot = { point, beforeFirst: { index: 1, term: 1 }, keepsLog: false };
  const hardState = { currentTerm: 1, votedFor: null, commitIndex: 1 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(2, 1, 2), snapshot });
  execFileSync("sh", ["-c", command, "sh", earlier], { cwd: directory });
  return { directory, storage, failures, point };
}

async function lose(t: TestContext, command: string) {
  const { directory, storage, failures } = await change(t, command);
  const loss = await new Promise<string>((done) => storage.whenLost(done));
  assert.deepEqual(failures, [], "the process must stay up");
  return { directory, storage, loss };
}

test("lost files: storage stops acknowledging writes after its files are deleted or replaced", async (t) => {
  await Promise.all(
    CHANGES.map(async ([command, expected]) => {
      const { storage, loss } = await lose(t, command);
      assert.match(loss, expected, command);
      const batch = { sequence: 2, hardState: null, entries: entriesOf(4, 1, 1) };
      storage.persist(batch, () => assert.fail(`acknowledged after ${command}`));
      await storage.close();
    }),
  );
});

test("lost files: log entries survive if the write-ahead log file is deleted and the node then crashes", async (t) => {
  const { directory, storage } = await lose(t, "rm raft.db-wal");
  const reopened = await open(crashImage(t, directory));
  await Promise.all([storage.close(), reopened.close()]);
  assert.equal(reopened.recovered.entries.length, 2);
});

test("lost files: storage keeps working if a snapshot's file is deleted while it is being written", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const discards: boolean[] = [];
  const writer = storage.snapshots.create(1, 1, (isOutOfSpace) => discards.push(isOutOfSpace));
  await new Promise<void>((done) => writer.write(new Uint8Array(1), done));
  fs.rmSync(join(directory, "snapshots"), { recursive: true });
  writer.finish(() => assert.fail("finished"));
  await until("the discard", () => discards.length > 0);
  assert.deepEqual(discards, [false]);
  await new Promise<void>((done) => storage.snapshots.create(1, 1).finish(done));
  await storage.close();
});

test("lost files: taking a snapshot again repairs a deleted or altered snapshot file", async (t) => {
  const file = "snapshots/1-1.snap";
  // File times are coarse, and the file has only just been written.
  const touch = `touch -t 200101010000 ${file}`;
  const commands = [
    "touch raft.db*; ln raft.db link; rm -r lock snapshots",
    `: > ${file}`,
    `echo other > copy; mv copy ${file}`,
    `echo more >> ${file}; ${touch}`,
    ...[20, 500].map((at) => `echo x | dd of=${file} bs=1 seek=${at} conv=notrunc 2>&1; ${touch}`),
  ];
  await Promise.all(
    commands.map(async (command) => {
      const { directory, storage, point } = await change(t, command);
      const changes: (string | null)[] = [];
      storage.whenLost((loss) => assert.fail(loss));
      storage.whenSnapshotLost((loss) => changes.push(loss));
      await until(`the loss after ${command}`, () => changes.length > 0);
      await makeSnapshot(storage, point);
      await until(`the repair after ${command}`, () => changes[1] === null);
      const reopened = await open(crashImage(t, directory));
      await Promise.all([storage.close(), reopened.close()]);
      assert.equal(reopened.recovered.entries.length, 2);
    }),
  );
});

test("lost files: a snapshot file with only a changed timestamp is not reported as lost", async (t) => {
  const { storage } = await change(t, "touch -t 200101010000 snapshots/1-1.snap");
  assert.equal(await storage.snapshots.findLoss(), null);
  await storage.close();
});

test("lost files: a recheck finds rot that left the file's time alone, and readers learn of the repair", async (t) => {
  const touch = "touch -t 200101010000 snapshots/1-1.snap";
  const { directory, storage, point } = await change(t, touch);
  const { snapshots } = storage;
  const reader = snapshots.open();
  snapshots.recheck();
  assert.equal(await snapshots.findLoss(), null);
  const rot = `echo x | dd of=snapshots/1-1.snap bs=1 seek=500 conv=notrunc 2>&1; ${touch}`;
  execFileSync("sh", ["-c", rot], { cwd: directory });
  assert.equal(await snapshots.findLoss(), null);
  snapshots.recheck();
  assert.match((await snapshots.findLoss()) ?? "", /was overwritten/u);
  storage.volume.reclaim();
  assert.equal(reader?.isReplaced, false);
  await makeSnapshot(storage, point);
  assert.equal(reader.isReplaced, true);
  reader.close();
  await storage.close();
});

test("lost files: storage closes a deleted snapshot file to free its disk space", async (t) => {
  const { directory, storage, point } = await change(t, "true");
  const isOpen = (): boolean => {
    storage.volume.reclaim();
    const reader = storage.snapshots.open();
    reader?.close();
    return reader !== null;
  };
  assert.equal(isOpen(), true);
  fs.rmSync(join(directory, "snapshots", "1-1.snap"));
  await storage.snapshots.findLoss();
  assert.equal(isOpen(), false);
  await until("its space", () => storage.snapshots.transientBytes === 0);
  await makeSnapshot(storage, point);
  assert.equal(isOpen(), true);
  await storage.close();
});

test("lost files: a new snapshot waits while the snapshot folder is a dangling symlink", async (t) => {
  const { directory, storage, point } = await change(t, "rm -r snapshots; ln -s target snapshots");
  storage.whenLost((loss) => assert.fail(loss));
  const reported = new Promise((done) => storage.whenSnapshotLost(done));
  await storage.snapshots.findLoss();
  const repaired = makeSnapshot(storage, point);
  await reported;
  fs.mkdirSync(join(directory, "target"));
  await repaired;
  assert.equal(await storage.snapshots.findLoss(), null);
  await storage.close();
});
