import assert from "node:assert/strict";
import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import * as fs from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { configurationOf } from "@quorate/wire";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { persist } from "../contracts/storage.ts";
import type { SqliteStorage } from "../../src/storage/index.ts";
import { BlankDirectory, sealStoreOf } from "../../src/storage/index.ts";
import { bootstrapOptions, bootstrapped, crashImage, makeSnapshot, open } from "./data-place.ts";
import { DirectoryGuard } from "../../src/storage/failures/directory-guard.ts";

const DIAGNOSIS = /no longer the directory that this node opened.*which disk is mounted/u;

function pointAt(lastIncludedIndex: number) {
  const configuration = configurationOf({ voters: ["n1", "n2", "n3"] });
  return { lastIncludedIndex, lastIncludedTerm: 1, configuration, configurationIndex: 0 };
}

function switchTo(storage: SqliteStorage, index: number): Promise<unknown> {
  return persist(storage, {
    sequence: index,
    hardState: { currentTerm: 1, votedFor: null, commitIndex: index },
    entries: [],
    snapshot: { point: pointAt(index), beforeFirst: { index, term: 1 }, keepsLog: false },
  });
}

/** Like a mount, this changes where the path leads. Returns a check that the volume is unchanged. */
function cover(directory: string, volume: string): () => void {
  const list = (): string[] => fs.readdirSync(directory, { recursive: true }).map(String).sort();
  fs.renameSync(directory, `${directory}.hidden`);
  fs.renameSync(volume, directory);
  const before = list();
  return () => assert.deepEqual(list(), before);
}

/** An open directory, and a volume whose files have the same names. */
async function member(t: TestContext) {
  const directory = bootstrapped(t);
  const failed = Promise.withResolvers<Error>();
  const storage = await open(directory, { onFailure: failed.resolve });
  await makeSnapshot(storage, pointAt(1));
  await switchTo(storage, 1);
  const volume = crashImage(t, directory);
  fs.writeFileSync(join(volume, "lock"), "");
  const expectFailure = async (): Promise<void> => {
    assert.match((await failed.promise).message, DIAGNOSIS);
  };
  const lost = new Promise<string>((done) => storage.whenLost(done));
  return { directory, storage, volume, expectFailure, lost };
}

/** Opens a copy of the hidden directory, whose own database is still locked. */
async function hiddenIndex(t: TestContext, directory: string): Promise<number> {
  const copy = await open(crashImage(t, `${directory}.hidden`));
  await copy.close();
  return copy.recovered.snapshot.lastIncludedIndex;
}

test("if a volume is mounted over the open data directory, new snapshots are not written to that volume", async (t) => {
  const { directory, storage, volume, lost } = await member(t);
  const assertUnchanged = cover(directory, volume);
  await Promise.race([lost, makeSnapshot(storage, pointAt(2))]);
  await storage.close();
  assertUnchanged();
  assert.equal(await hiddenIndex(t, directory), 1);
});

test("if a volume is mounted over the data directory, switching to a new snapshot deletes no files on that volume", async (t) => {
  const { directory, storage, volume, lost } = await member(t);
  await makeSnapshot(storage, pointAt(2));
  const assertUnchanged = cover(directory, volume);
  // The periodic check may come first.
  const isSwitched = await Promise.race([
    switchTo(storage, 2).then(() => true),
    lost.then(() => false),
  ]);
  await lost;
  await storage.close();
  assertUnchanged();
  assert.ok((await hiddenIndex(t, directory)) >= (isSwitched ? 2 : 1));
});

test("recovery and shutdown write nothing to a volume that was mounted over the data directory", async (t) => {
  const { directory, storage, volume, expectFailure } = await member(t);
  const assertUnchanged = cover(directory, volume);
  assert.throws(() => sealStoreOf(directory, storage.guard).seal({} as never), DIAGNOSIS);
  await storage.close();
  assertUnchanged();
  await expectFailure();
  assert.equal(await hiddenIndex(t, directory), 1);
});

test("a data directory that is moved while open is not re-created", async (t) => {
  const directory = bootstrapped(t);
  const failed = Promise.withResolvers<unknown>();
  const storage = await open(directory);
  storage.whenLost(failed.resolve);
  fs.renameSync(directory, `${directory}.hidden`);
  const outcome = await Promise.race([failed.promise, makeSnapshot(storage, pointAt(1))]);
  assert.match(String(outcome), /was deleted, moved/u);
  await storage.close();
  assert.equal(fs.existsSync(directory), false);
});

test("if a volume is mounted over the data directory of a node that awaits a restore, the node leaves the volume untouched", async (t) => {
  const [directory, volume] = [join(temporaryFolder(t), "data"), temporaryFolder(t)];
  const blank = (await BlankDirectory.open(bootstrapOptions(directory))) ?? assert.fail();
  const state = { origin: "a", stateHash: "b", index: 1, term: 1 };
  fs.mkdirSync(join(volume, "restoring"));
  for (const name of ["waiting.db-journal", "restoring/unfinished"]) {
    fs.writeFileSync(join(volume, name), "");
  }
  const assertUnchanged = cover(directory, volume);
  await assert.rejects(blank.stage.write(state, []), DIAGNOSIS);
  await blank.close();
  assertUnchanged();
});

test("storage does not acknowledge a pending write once a newly mounted volume hides the data directory", async (t) => {
  const directory = bootstrapped(t);
  const started = new Promise<Worker>((done) => process.once("worker", done));
  const events: string[] = [];
  const storage = await open(directory, { onFailure: () => events.push("failed") });
  const thread = await started;
  const written = once(thread, "message");
  storage.rememberPeer("n2", { incarnation: "i", bootNumber: 1, bootId: "b" }, () =>
    events.push("durable"),
  );
  cover(directory, temporaryFolder(t));
  await storage.close();
  thread.ref();
  await written;
  await thread.terminate();
  assert.deepEqual(events, ["failed"]);
});

test("DirectoryGuard: a path that cannot be checked fails with the system's error", async (t) => {
  const directory = bootstrapped(t);
  const guard = new DirectoryGuard(directory);
  fs.rmSync(directory, { recursive: true });
  fs.symlinkSync(directory, directory);
  await assert.rejects(guard.checkAsync(), { code: "ELOOP" });
});
