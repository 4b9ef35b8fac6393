import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { encodeEntries } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import SqliteDatabase from "better-sqlite3";
import type { StorageRequest } from "../../src/storage/contracts/thread-messages.ts";
import { StorageLoop } from "../../src/storage/thread/storage-loop.ts";
import { SimClock } from "../server/sim-clock.ts";
import { bootstrapped } from "./data-place.ts";
import { mockBuiltin, systemError } from "./system-faults.ts";

function openLoop(t: TestContext) {
  const databasePath = join(bootstrapped(t), "raft.db");
  const clock = new SimClock();
  const reports: string[] = [];
  const queued: StorageRequest[] = [];
  const loop = new StorageLoop(
    {
      report: ({ kind }) => void (kind === "size" || reports.push(kind)),
      takeQueuedRequest: () => queued.shift() ?? null,
      after: (delayMs, fn) => clock.after(delayMs, fn),
      nowMs: () => clock.nowMs(),
      random: new SeededRandom("loop"),
    },
    { databasePath, expect: {}, sizeMaxBytes: null, watchesFiles: true },
  );
  loop.open();
  reports.length = 0;
  t.after(() => loop.onRequest({ kind: "close" }));
  /** Writes enough for a checkpoint at the next idle moment. */
  const write = (): void => {
    const data = new Uint8Array(1024 * 1024);
    const records = encodeEntries([{ index: 1, term: 1, kind: "command", data }]);
    loop.onRequest({
      kind: "persist",
      ticket: 1,
      hardState: null,
      records,
      snapshot: null,
      clearsVoteFloor: false,
    });
  };
  const failSyncs = (): void =>
    mockBuiltin(t, fs, "fdatasyncSync", () => {
      throw systemError("EIO");
    });
  return { databasePath, clock, reports, queued, loop, write, failSyncs };
}

test("StorageLoop: a checkpoint waits for disk space", (t) => {
  const { databasePath, clock, reports, write } = openLoop(t);
  write();
  const pragma = t.mock.method(SqliteDatabase.prototype, "pragma", () => {
    throw systemError("SQLITE_FULL");
  });
  clock.pass(2000);
  assert.deepEqual(reports, ["durable", "full"]);
  pragma.mock.restore();
  clock.pass(2000);
  assert.deepEqual(reports, ["durable", "full", "spaceAvailable"]);
  assert.ok(fs.statSync(databasePath).size > 1024 * 1024);
});

test("StorageLoop: no SQLite checkpoint is written to a database file that has been overwritten", (t) => {
  const { databasePath, clock, reports, write } = openLoop(t);
  write();
  fs.writeFileSync(databasePath, "another file");
  clock.pass(2000);
  assert.deepEqual(reports, ["durable", "lost"]);
  assert.equal(fs.readFileSync(databasePath, "utf8"), "another file");
});

test("StorageLoop: if a write fails after its file was deleted, the error reports the missing file", (t) => {
  const { databasePath, reports, write, failSyncs } = openLoop(t);
  fs.rmSync(databasePath);
  failSyncs();
  write();
  assert.deepEqual(reports, ["lost"]);
});

test("StorageLoop: a read behind a write that finds its file deleted is still answered", (t) => {
  const { databasePath, reports, queued, write, failSyncs } = openLoop(t);
  fs.rmSync(databasePath);
  failSyncs();
  queued.push({ kind: "read", fromIndex: 2, toIndex: 2 });
  write();
  assert.deepEqual(reports, ["lost", "readFailed"]);
});

test("StorageLoop: stops retrying a write after a sync fails, even if disk space is free again", (t) => {
  const { clock, reports, loop, write, failSyncs } = openLoop(t);
  loop.onRequest({ kind: "limitSize", sizeMaxBytes: 100_000 });
  write();
  failSyncs();
  loop.onRequest({ kind: "limitSize", sizeMaxBytes: 10_000_000 });
  clock.pass(2000);
  assert.deepEqual(reports, ["full", "failed"]);
});
