import assert from "node:assert/strict";
import fs from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { bootstrapDirectory } from "../../src/storage/index.ts";
import { openLogDatabase } from "../../src/storage/log/open-database.ts";
import { DATABASE_FILE } from "../../src/storage/contracts/schema.ts";
import { writeSnapshot } from "../contracts/snapshot-store.ts";
import { bootstrapOptions, bootstrapped, open } from "./data-place.ts";

/** Records this thread's syncs, links and renames in order, as `verb path`. */
function recordCalls(t: TestContext): string[] {
  const calls: string[] = [];
  const paths = new Map<number, string>();
  const { openSync, fsyncSync, linkSync } = fs;
  t.mock.method(fs, "openSync", (path: string, flags: string) => {
    const descriptor = openSync(path, flags);
    paths.set(descriptor, path);
    return descriptor;
  });
  t.mock.method(fs, "fsyncSync", (descriptor: number) => {
    fsyncSync(descriptor);
    calls.push(`sync ${paths.get(descriptor)}`);
  });
  t.mock.method(fs, "linkSync", (existing: string, to: string) => {
    linkSync(existing, to);
    calls.push(`name ${to}`);
  });
  recordAsyncCalls(t, calls);
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return calls;
}

function recordAsyncCalls(t: TestContext, calls: string[]): void {
  const { open: openFile, rename } = promises;
  t.mock.method(promises, "rename", async (from: string, to: string) => {
    await rename(from, to);
    calls.push(`name ${to}`);
  });
  t.mock.method(promises, "open", async (path: string, flags: string) => {
    const handle = await openFile(path, flags);
    for (const name of ["sync", "datasync"] as const) {
      const sync = handle[name].bind(handle);
      handle[name] = async () => {
        await sync();
        calls.push(`sync ${path}`);
      };
    }
    return handle;
  });
}

/**
 * Asserts that the first link or rename matches `expected`, with a file sync before it and a folder
 * sync after it.
 */
function assertSyncedAround(calls: readonly string[], expected: RegExp): void {
  const named = calls.findIndex((call) => call.startsWith("name "));
  const path = calls[named]?.slice("name ".length) ?? "";
  assert.match(path, expected);
  const folder = dirname(path);
  const synced = (part: readonly string[]): string[] =>
    part.filter((call) => call.startsWith("sync ")).map((call) => call.slice("sync ".length));
  const before = synced(calls.slice(0, named)).map((file) => dirname(file));
  assert.ok(before.includes(folder), calls.join("\n"));
  assert.ok(synced(calls.slice(named)).includes(folder), calls.join("\n"));
}

// Rules: 57
test("bootstrapDirectory: syncs the database file, links it into place, and then syncs the folder (rule 57)", (t) => {
  const directory = join(temporaryFolder(t), "data");
  const calls = recordCalls(t);
  bootstrapDirectory(bootstrapOptions(directory));
  assertSyncedAround(calls, /data\/raft\.db$/u);
  assert.ok(calls.includes(`sync ${dirname(directory)}`), "the new directory's own name");
});

// Rules: 57
test("FileSnapshotStore: syncs a snapshot file, renames it, and then syncs the folder (rule 57)", async (t) => {
  const directory = bootstrapped(t);
  const calls = recordCalls(t);
  const storage = await open(directory);
  await writeSnapshot(storage.snapshots, 5, 1, [new Uint8Array(100)]);
  await storage.close();
  assertSyncedAround(calls, /snapshots\/.*\.snap$/u);
  assert.ok(calls.includes(`sync ${directory}`), "the new folder's own name");
});

test("LogDatabase: syncs a new WAL file and its folder before the first commit (rule 57)", (t) => {
  const directory = bootstrapped(t);
  const databasePath = join(directory, DATABASE_FILE);
  assert.equal(fs.existsSync(`${databasePath}-wal`), false);
  const calls = recordCalls(t);
  const { database } = openLogDatabase(
    { databasePath, expect: {}, sizeMaxBytes: null },
    { onSnapshot: () => {}, onEntries: () => {}, onAgain: () => {} },
  );
  database.close();
  assert.deepEqual(calls, [`sync ${databasePath}-wal`, `sync ${directory}`]);
});

test("database files have mode 0600, even in a world-readable directory", async (t) => {
  const directory = temporaryFolder(t);
  fs.chmodSync(directory, 0o755);
  bootstrapDirectory(bootstrapOptions(directory));
  const storage = await open(directory);
  t.after(() => storage.close());
  for (const name of [DATABASE_FILE, `${DATABASE_FILE}-wal`]) {
    assert.equal(fs.statSync(join(directory, name)).mode & 0o777, 0o600, name);
  }
});
