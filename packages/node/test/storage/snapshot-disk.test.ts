import assert from "node:assert/strict";
import { link, open } from "node:fs/promises";
import { test } from "node:test";
import { SnapshotDisk } from "../../src/storage/snapshot-disk.ts";
import { temporaryFolder } from "../harness/temporary-folder.ts";

const MEBIBYTE = 1024 * 1024;

test("snapshot disk: a removed file shrinks before it is closed, unless it has another name", async (t) => {
  const disk = new SnapshotDisk(temporaryFolder(t), (error) => assert.fail(error));
  const path = disk.path("1-1.snap");
  for (const hasBackup of [false, true]) {
    const handle = await disk.create(path);
    await handle.truncate(9 * MEBIBYTE);
    await using witness = await open(path);
    if (hasBackup) await link(path, disk.path("backup"));
    await disk.remove(path);
    await disk.releaseRemoved(handle);
    assert.equal(handle.fd, -1);
    assert.equal((await witness.stat()).size, (hasBackup ? 9 : 1) * MEBIBYTE);
  }
});

test("snapshot disk: a removed file shrinks only after a pause, which a stop ends", async (t) => {
  const disk = new SnapshotDisk(temporaryFolder(t), (error) => assert.fail(error));
  const path = disk.path("1-1.snap");
  const handle = await disk.create(path);
  await handle.truncate(9 * MEBIBYTE);
  await using witness = await open(path);
  await disk.remove(path);
  const released = disk.releaseRemoved(handle);
  disk.stop();
  await released;
  assert.equal(handle.fd, -1);
  assert.equal((await witness.stat()).size, 9 * MEBIBYTE);
});
