import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { encodeEntries } from "@quorate/wire";

import { until } from "@quorate/testkit/eventually";
import { pause } from "@quorate/testkit/real-time";
import type { OnDiscarded } from "../../src/ports/snapshot-store.ts";
import { BlankDirectory, bootstrapDirectory } from "../../src/storage/index.ts";
import { openLogDatabase } from "../../src/storage/log/open-database.ts";
import { DATABASE_FILE } from "../../src/storage/contracts/schema.ts";
import { writeSnapshot } from "../contracts/snapshot-store.ts";
import { assertEntries, entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapOptions, open } from "./data-place.ts";
import { smallDisk, useUpInodes } from "./small-disk.ts";

// Rules: 54
test("SqliteStorage: a write waits on a full disk, and completes when space is available (rule 54)", async (t) => {
  const disk = smallDisk(t);
  if (disk === null) return;
  const { directory, ballast } = disk;
  const storage = await open(directory);
  const hardState = { currentTerm: 1, votedFor: "n1", commitIndex: 0 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(1, 1, 2) });
  fs.writeFileSync(ballast, new Uint8Array(23 * 1024 * 1024));
  const data = new Uint8Array(1024 * 1024).fill(1);
  const large = entriesOf(3, 1, 10).map((entry) => ({ ...entry, data }));
  let isStored = false;
  const stored = persist(storage, { sequence: 2, hardState: null, entries: large }).then(() => {
    isStored = true;
  });
  await until("a full disk", () => storage.state() !== "ok", 5);
  // Long enough for a retry, which must fail too.
  await pause(600);
  assert.equal(isStored, false);
  fs.rmSync(ballast);
  await stored;
  await until("free space", () => storage.state() !== "full", 5);
  await storage.close();
  const reopened = await open(directory);
  assertEntries(reopened.recovered.entries, [...entriesOf(1, 1, 2), ...large]);
  await reopened.close();
});

test("LogDatabase: a checkpoint on a full disk leaves the WAL intact, and succeeds later (rule 54)", (t) => {
  const disk = smallDisk(t);
  if (disk === null) return;
  const { directory, ballast } = disk;
  const options = { databasePath: join(directory, DATABASE_FILE), expect: {}, sizeMaxBytes: null };
  const listener = { onSnapshot: () => {}, onEntries: () => {}, onAgain: () => {} };
  const { database } = openLogDatabase(options, listener);
  const data = new Uint8Array(1024 * 1024).fill(1);
  const records = encodeEntries(entriesOf(1, 1, 4).map((entry) => ({ ...entry, data })));
  const hardState = { currentTerm: 1, votedFor: "n1", commitIndex: 0 };
  const rest = { snapshot: null, clearsVoteFloor: false };
  assert.ok(database.commit([{ kind: "persist", ticket: 1, hardState, records, ...rest }]));
  const { bavail, bsize } = fs.statfsSync(directory);
  fs.writeFileSync(ballast, new Uint8Array(bavail * bsize));
  const walBytes = database.walBytes();
  assert.equal(database.checkpoint(), false);
  assert.equal(database.shortage?.isOfRoom, true);
  assert.equal(database.walBytes(), walBytes);
  fs.rmSync(ballast);
  assert.equal(database.checkpoint(), true);
  assert.equal(database.walBytes(), 0);
  database.close();
});

test("FileSnapshotStore: a snapshot that runs out of space is deleted", async (t) => {
  const disk = smallDisk(t);
  if (disk === null) return;
  const { directory, ballast } = disk;
  const storage = await open(directory);
  fs.writeFileSync(ballast, new Uint8Array(21 * 1024 * 1024));
  const pieces = Array.from({ length: 5 }, () => new Uint8Array(1024 * 1024).fill(3));
  const content = Buffer.concat(pieces);
  const name = { lastIncludedIndex: 5, lastIncludedTerm: 1, snapshotId: "0".repeat(32) };
  for (const begin of [
    (done: OnDiscarded) => storage.snapshots.create(5, 1, done),
    (done: OnDiscarded) => storage.snapshots.receive(name, content.length, done),
  ]) {
    assert.equal(
      await new Promise((done) => begin(done).write(content, () => done("written"))),
      true,
    );
    await until(
      "the file to go",
      () => fs.readdirSync(join(directory, "snapshots")).length === 0,
      5,
    );
  }
  fs.rmSync(ballast);
  await writeSnapshot(storage.snapshots, 5, 1, pieces);
  assert.equal(storage.state(), "ok");
  const hardState = { currentTerm: 1, votedFor: "n1", commitIndex: 0 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(1, 1, 1) });
  await storage.close();
  const reopened = await open(directory);
  assertEntries(reopened.recovered.entries, entriesOf(1, 1, 1));
  await reopened.close();
});

test("openStorage: deletes a partial snapshot that fills the disk, and then starts", async (t) => {
  const disk = smallDisk(t);
  if (disk === null) return;
  const { directory, ballast } = disk;
  const storage = await open(directory);
  const hardState = { currentTerm: 1, votedFor: "n1", commitIndex: 0 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(1, 1, 2) });
  await storage.close();
  fs.mkdirSync(join(directory, "snapshots"), { recursive: true });
  const { bavail, bsize } = fs.statfsSync(directory);
  fs.writeFileSync(ballast, new Uint8Array(bavail * bsize));
  await assert.rejects(open(directory), { code: "full" });
  fs.renameSync(ballast, join(directory, "snapshots", "2-1.part"));
  const reopened = await open(directory);
  assertEntries(reopened.recovered.entries, entriesOf(1, 1, 2));
  await reopened.close();
});

test("running out of inodes is reported as a full disk, although SQLite does not report it as one", async (t) => {
  const disk = smallDisk(t);
  if (disk === null) return;
  const { directory, ballast } = disk;
  const blank = {
    directory: `${directory}-blank`,
    clusterId: "c",
    nodeId: "n1",
    addresses: new Map(),
  };
  fs.mkdirSync(blank.directory);
  useUpInodes(ballast);
  await assert.rejects(open(directory), { code: "full" });
  await assert.rejects(BlankDirectory.open(blank), { code: "full" });
  assert.throws(() => bootstrapDirectory(bootstrapOptions(blank.directory)), { code: "full" });
  fs.rmSync(ballast, { recursive: true });
  await (await open(directory)).close();
  await (await BlankDirectory.open(blank))?.close();
});
