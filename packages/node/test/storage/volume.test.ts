import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";

import type { VolumeSpace } from "../../src/storage/index.ts";
import { bootstrapped, open } from "./data-place.ts";

test("volume: if snapshots are on a second file system, free space is measured and reserved on both file systems", async (t) => {
  const directory = bootstrapped(t);
  const other = ["/tmp", "/dev/shm"].find(
    (path) => fs.existsSync(path) && fs.statSync(path).dev !== fs.statSync(directory).dev,
  );
  if (other === undefined) return t.skip("there is no second file system");
  const isSmall = [directory, other]
    .map((path) => fs.statfsSync(path))
    .some(({ bavail, bsize }) => bavail * bsize < 2 ** 28);
  if (isSmall) return t.skip("a file system has too little space for a reserve");
  const folder = fs.mkdtempSync(join(other, "quorate-volume-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const storage = await open(directory);
  const measure = async (): Promise<VolumeSpace> =>
    (await new Promise<VolumeSpace | null>((done) => storage.volume.measure(done))) ??
    assert.fail();
  assert.equal((await measure()).logFreeBytes, undefined);

  fs.symlinkSync(folder, join(directory, "snapshots"));
  const { totalBytes, logFreeBytes = 0 } = await measure();
  const { blocks, bsize } = fs.statfsSync(folder);
  assert.equal(totalBytes, blocks * bsize);
  assert.ok(logFreeBytes > 0);

  const reserves = [join(folder, "reserve"), join(directory, "raft.db.bootstrap-reserve")];
  for (const isHeld of [true, false]) {
    await until("both reserves to change", () => {
      storage.volume.setReserve(isHeld);
      return reserves.every((path) => fs.existsSync(path) === isHeld);
    });
  }
  await storage.close();
});
