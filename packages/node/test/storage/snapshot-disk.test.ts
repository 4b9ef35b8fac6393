import assert from "node:assert/strict";
import { open } from "node:fs/promises";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { SnapshotDisk } from "../../src/storage/snapshot/snapshot-disk.ts";

const MEBIBYTE = 1024 * 1024;

test("snapshot disk: when a file is removed while a reader has it open, the reader can still read the whole file", async (t) => {
  const disk = new SnapshotDisk(temporaryFolder(t), (error) => assert.fail(error));
  const path = disk.path("1-1.snap");
  const content = Buffer.alloc(9 * MEBIBYTE, "snapshot");
  const handle = await disk.create(path);
  await disk.write(handle, content, 0);
  await using backup = await open(path);
  await disk.remove(path);
  await disk.closeRemovedFile(handle);
  assert.equal(handle.fd, -1);
  assert.ok(content.equals(await backup.readFile()));
});

test("snapshot disk: a removed file is closed when the storage stops", async (t) => {
  const disk = new SnapshotDisk(temporaryFolder(t), (error) => assert.fail(error));
  const path = disk.path("1-1.snap");
  const handle = await disk.create(path);
  await handle.truncate(9 * MEBIBYTE);
  await disk.remove(path);
  const released = disk.closeRemovedFile(handle);
  disk.stop();
  await released;
  assert.equal(handle.fd, -1);
});
