import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { link, open, rm, statfs } from "node:fs/promises";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { LOCAL_FILE_SYSTEMS, shrinkDeletedFile } from "../../src/storage/snapshot/shrink-file.ts";
import { SnapshotDisk } from "../../src/storage/snapshot/snapshot-disk.ts";

const MEBIBYTE = 1024 * 1024;

async function createFile(t: TestContext) {
  const folder = temporaryFolder(t);
  const path = join(folder, "1-1.snap");
  const handle = await open(path, "wx+");
  t.after(() => handle.close());
  await handle.truncate(13 * MEBIBYTE);
  /** Deletes the file, and returns its size in MiB after each step. */
  const shrink = async (): Promise<number[]> => {
    await rm(path, { force: true });
    const sizes = [];
    for await (const bytes of shrinkDeletedFile(handle, folder, t.signal)) {
      assert.equal((await handle.stat()).size, bytes);
      if (sizes.push(bytes / MEBIBYTE) > 3) break;
    }
    return sizes;
  };
  const { type, blocks, bsize } = await statfs(folder);
  const hasLeases =
    process.platform === "linux" && isBuiltin("node:ffi") && LOCAL_FILE_SYSTEMS.has(type);
  return {
    folder,
    path,
    handle,
    shrink,
    steps: hasLeases ? [12, 8, 4] : [],
    diskBytes: blocks * bsize,
  };
}

test("an obsolete snapshot file is not truncated while another process has it open", async (t) => {
  const { path, shrink, steps } = await createFile(t);
  const reader = spawn("sh", ["-c", 'exec 3<"$0"; echo; read line', path]);
  t.after(() => reader.kill());
  await once(reader.stdout, "data");
  assert.deepEqual(await shrink(), []);
  reader.stdin.end();
  await once(reader, "exit");
  assert.deepEqual(await shrink(), steps);
});

test("an obsolete snapshot file is not truncated while a backup has a hard link to it", async (t) => {
  const { path, shrink, steps } = await createFile(t);
  await link(path, `${path}.backup`);
  assert.deepEqual(await shrink(), []);
  await rm(`${path}.backup`);
  assert.deepEqual(await shrink(), steps);
});

test("when disk space is low, the node skips the gradual truncation of an obsolete snapshot file", async (t) => {
  const { handle, shrink, diskBytes } = await createFile(t);
  await handle.truncate(diskBytes);
  assert.deepEqual(await shrink(), []);
});

for (const isInterrupted of [false, true]) {
  const when = isInterrupted ? "at once when" : "gradually unless";
  test(`the node frees the disk space of an obsolete snapshot ${when} it starts writing a new snapshot`, async (t) => {
    const { folder, path, handle, steps } = await createFile(t);
    const disk = new SnapshotDisk(folder, (error) => assert.fail(error));
    t.after(() => disk.close());
    disk.adopt(handle, 13 * MEBIBYTE);
    const truncate = t.mock.method(handle, "truncate");
    await disk.remove(path);
    const released = disk.closeRemovedFile(handle);
    if (isInterrupted) await disk.create(disk.path("2-1.snap"));
    await released;
    assert.equal(truncate.mock.callCount(), isInterrupted ? 0 : steps.length);
    assert.deepEqual([handle.fd, disk.openBytes], [-1, 0]);
  });
}
