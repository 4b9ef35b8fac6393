import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { encodeEntries } from "@quorate/wire";
import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import type { StorageWrite } from "../../src/storage/contracts/thread-messages.ts";
import { openLogDatabase } from "../../src/storage/log/open-database.ts";
import { SnapshotDisk } from "../../src/storage/snapshot/snapshot-disk.ts";
import { entriesOf } from "../contracts/storage.ts";
import { bootstrapped, crashImage, open, walFrames } from "./data-place.ts";
import { mockBuiltin, systemError } from "./system-faults.ts";

function appendEntries(count: number): StorageWrite[] {
  const hardState = { currentTerm: 1, votedFor: null, commitIndex: 0 };
  const records = encodeEntries(entriesOf(1, 1, count));
  return [
    { kind: "persist", ticket: 1, hardState, records, snapshot: null, clearsVoteFloor: false },
  ];
}

test("on a full copy-on-write disk, commits fail until there is space to clean up SQLite's WAL", async (t) => {
  const directory = bootstrapped(t);
  const walPath = join(directory, "raft.db-wal");
  const { database } = openLogDatabase(
    { databasePath: join(directory, "raft.db"), expect: {}, sizeMaxBytes: 64 * 1024 },
    { onSnapshot: () => {}, onEntries: () => {}, onAgain: () => {} },
  );
  t.after(() => database.close());
  // Frames after the last commit, such as a transaction leaves when the disk fills up.
  const { offset, bytes } = walFrames(walPath).at(-1) ?? assert.fail();
  const stale = [1, 2, 3].map((frame) => offset + frame * bytes);
  const wal = fs.readFileSync(walPath);
  for (const position of stale) wal.copy(wal, position, offset, offset + 24);
  fs.writeFileSync(walPath, wal, { flag: "r+" });
  const countStale = (): number =>
    stale.filter((position) => fs.readFileSync(walPath).readUInt32BE(position) !== 0).length;

  let writesLeft = 1;
  const { writeSync } = fs;
  mockBuiltin(t, fs, "writeSync", (...given: unknown[]): number => {
    if (writesLeft-- <= 0) throw systemError("ENOSPC");
    return Reflect.apply(writeSync, fs, given) as number;
  });
  const outcomes = [database.commit(appendEntries(5000)), database.commit(appendEntries(1))];
  writesLeft = Infinity;
  assert.deepEqual([outcomes, countStale()], [[false, false], 2]);
  database.compact(false);
  assert.equal(countStale(), 0);
  assert.equal(database.commit(appendEntries(1)), true);
  const reopened = await open(crashImage(t, directory));
  await reopened.close();
  assert.equal(reopened.recovered.entries.length, 1);
});

test("copy-on-write disk: a file deletion that hits ENOSPC is retried until space is available", async (t) => {
  const disk = new SnapshotDisk(temporaryFolder(t), (error) => assert.fail(error));
  const file = disk.path("1-1.snap");
  fs.writeFileSync(file, "");
  let isFull = true;
  const { rm } = fs.promises;
  mockBuiltin(t, fs.promises, "rm", (path, options) =>
    isFull && path === file ? Promise.reject(systemError("ENOSPC")) : rm(path, options),
  );
  const removed = disk.remove(file);
  await until("the shortage", () => disk.shortage !== null);
  isFull = false;
  await removed;
  assert.equal(fs.existsSync(file), false);
});
