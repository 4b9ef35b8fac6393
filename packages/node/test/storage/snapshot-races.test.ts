import assert from "node:assert/strict";
import { hash } from "node:crypto";
import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { SnapshotTaker } from "../../src/driver/snapshot-taker.ts";
import { findAndPruneSnapshots } from "../../src/storage/snapshot/find-snapshots.ts";
import { SnapshotDisk } from "../../src/storage/snapshot/snapshot-disk.ts";
import { HEADER_BYTES, verifyContent } from "../../src/storage/snapshot/snapshot-file.ts";
import { FileSnapshotStore } from "../../src/storage/snapshot/snapshot-store.ts";
import { DataVolume } from "../../src/storage/volume.ts";
import { writeSnapshot } from "../contracts/snapshot-store.ts";
import { pointAt } from "../contracts/storage.ts";
import { StoreUnderTest } from "../kv/store-under-test.ts";
import { SimClock } from "../server/sim-clock.ts";
import { fileHandles, systemError } from "./system-faults.ts";

const CONTENT = Buffer.alloc(100, "snapshot");

function openStore(t: TestContext, onFailure: (error: Error) => void = assert.ifError) {
  const disk = new SnapshotDisk(temporaryFolder(t), onFailure);
  const store = new FileSnapshotStore(disk, { current: null, partialFile: null });
  t.after(() => store.close());
  const files = (): string[] => fs.readdirSync(disk.folder);
  const switchTo = async (index: number): Promise<void> => {
    await writeSnapshot(store, index, 1, [CONTENT]);
    store.switched(pointAt(index, 1));
  };
  /** Receives a snapshot at index 5, but does not finish it. */
  const receive = async (content = CONTENT) => {
    const snapshotId = hash("sha256", content).slice(0, 32);
    const receiver = store.receive(
      { lastIncludedIndex: 5, lastIncludedTerm: 1, snapshotId },
      content.length,
    );
    await new Promise<void>((done) => receiver.write(content, done));
    return receiver;
  };
  return { disk, store, files, switchTo, receive };
}

test("snapshot files: a snapshot is discarded if a newer snapshot finishes first", async (t) => {
  const { store, files, switchTo, receive } = openStore(t);
  const receiver = await receive();
  await switchTo(8);
  assert.equal(await new Promise((done) => receiver.finish(done)), false);
  await writeSnapshot(store, 7, 1, [CONTENT]);
  await store.close();
  assert.deepEqual(files(), ["8-1.snap"]);
});

test("snapshot files: a partial snapshot is deleted to free space only if its transfer has stopped", async (t) => {
  for (const isAborted of [false, true]) {
    const { store, files, receive } = openStore(t);
    const receiver = await receive();
    if (isAborted) receiver.abort();
    store.dropIdlePart();
    await store.close();
    assert.equal(files().length, isAborted ? 0 : 1);
  }
});

test("snapshot files: a received snapshot stays on disk if storage closes while verifying it", async (t) => {
  const { disk, store, receive } = openStore(t);
  const syncs = t.mock.method(await fileHandles(), "datasync");
  const content = Buffer.alloc(2 * 1024 * 1024);
  const receiver = await receive(content);
  assert.equal(syncs.mock.callCount(), 1);
  receiver.finish(() => assert.fail("finished after the stop"));
  await store.close();
  const { partialFile } = await findAndPruneSnapshots(disk.folder, pointAt(0, 0), null);
  await partialFile?.handle?.close();
  assert.equal(partialFile?.storedBytes, content.length);
});

test("snapshot files: closing one reader twice does not close the file for another reader", async (t) => {
  const { store, files, switchTo } = openStore(t);
  await switchTo(5);
  const [first, second] = [store.open(), store.open()];
  first?.close();
  first?.close();
  await switchTo(8);
  await until("the deletion", () => files().length === 1);
  await switchTo(9);
  assert.deepEqual(await new Promise((done) => second?.read(0, Buffer.alloc(100), done)), CONTENT);
});

test("snapshot files: once a snapshot is aborted, an ENOSPC error from its pending write is ignored", async (t) => {
  const { store, files } = openStore(t);
  const writes = t.mock.method(await fileHandles(), "write", () =>
    Promise.reject(systemError("ENOSPC")),
  );
  const writer = store.create(5, 1, () => assert.fail("discarded"));
  writer.write(CONTENT, () => assert.fail("written"));
  writer.abort();
  writer.abort();
  await until("the deletion", () => writes.mock.callCount() > 0 && files().length === 0);
});

test("snapshot files: ENOSPC in an abandoned snapshot does not abort the next snapshot", async (t) => {
  const { store } = openStore(t);
  const [clock, full] = [new SimClock(), Promise.withResolvers<never>()];
  const writes = t.mock.method(await fileHandles(), "write", () => full.promise, { times: 1 });
  const taker = new SnapshotTaker({
    store,
    clock,
    stateMachine: new StoreUnderTest().machine,
    random: { below: () => 0 },
    triggerLogBytes: 1,
    latestSnapshotBytes: () => 0,
    catchUpSnapshotBytes: () => null,
    onTaken: () => true,
  });
  const startAt = (index: number): void => {
    taker.reset();
    taker.onEntryApplied({ index, term: 1, kind: "command", data: CONTENT });
    taker.startIfDue();
  };
  startAt(5);
  clock.pass(1);
  await until("the write", () => writes.mock.callCount() > 0);
  startAt(8);
  full.reject(systemError("ENOSPC"));
  await writeSnapshot(store, 1, 1, []);
  assert.equal(taker.inProgressIndex, 8);
  await store.close();
});

test("snapshot files: a file that is truncated while being read fails verification", async (t) => {
  const { disk, store } = openStore(t);
  const name = await writeSnapshot(store, 5, 1, [CONTENT]);
  const path = disk.path("5-1.snap");
  await using handle = await open(path);
  const truncate = (): boolean => {
    fs.truncateSync(path, HEADER_BYTES);
    return true;
  };
  assert.equal(
    await verifyContent(handle, { name, totalBytes: CONTENT.length }, truncate, 10),
    false,
  );
});

test("snapshot files: a dangling symlink named like a partial snapshot is removed at startup", async (t) => {
  const { disk, files } = openStore(t);
  fs.symlinkSync("gone", disk.path("5-1.snap.00.part"));
  assert.equal((await findAndPruneSnapshots(disk.folder, pointAt(0, 0), null)).partialFile, null);
  assert.deepEqual(files(), []);
});

test("snapshot files: an I/O error while reserving disk space is reported as a storage failure", async (t) => {
  const failed = Promise.withResolvers<Error>();
  const { disk, store } = openStore(t, failed.resolve);
  t.mock.method(await fileHandles(), "write", () => Promise.reject(systemError("EIO")));
  new DataVolume(disk.folder, disk, store, () => undefined).setReserve(true);
  assert.match((await failed.promise).message, /while reserving space \(EIO/u);
});
