import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test, type TestContext } from "node:test";
import { refuseForMemory } from "@quorate/wire/founding";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import { BackupReceiver } from "../../src/founding/backup-receiver.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { StagedRestore } from "../../src/storage/directory/staged-restore.ts";
import { DirectoryGuard } from "../../src/storage/failures/directory-guard.ts";

/** Uploads a backup of revision 1, whose header announces `keys`, to a node with 256 MiB. */
function upload(t: TestContext, { keys = 1, revision = 2 } = {}) {
  const directory = temporaryFolder(t);
  const restoreStaging = new StagedRestore(new DirectoryGuard(directory));
  const log = { debug: () => undefined, info: () => undefined, warn: () => undefined };
  const intake = new BackupReceiver({
    restoreStaging,
    clock: systemClock,
    log,
    onUnexpectedError: assert.ifError,
    hasCertificate: false,
    memoryLimitBytes: 2 ** 28,
  });
  const { id: backupId, sizeBytes, bytes } = simBackup({ a: "1" }, { keys });
  const plan = { backupId, sizeBytes, revision, replaces: [], addresses: [] };
  const reply = intake.acceptChunk("new", plan, {
    type: "Upload",
    requestId: 1,
    ballot: 1,
    offset: 0,
    bytes,
  });
  return { directory, stage: restoreStaging, intake, reply: JSON.stringify(reply) };
}

test("restore: a node rejects a backup that has too many keys for its memory, or too high a revision", (t) => {
  assert.match(upload(t, { keys: 1e6 }).reply, /needs at least 276 MiB/u);
  assert.match(upload(t, { revision: 1 }).reply, /its revision 1 is not below 1/u);
});

test("restore: stopping before or during the write of the initial snapshot leaves no file", async (t) => {
  for (const hasBegun of [false, true]) {
    const { directory, stage, intake } = upload(t);
    // The write begins after a few promises, and cannot end before the event loop turns.
    if (hasBegun) for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    await intake.stop();
    assert.equal(stage.state, null);
    assert.deepEqual(readdirSync(directory, { recursive: true }), hasBegun ? ["restoring"] : []);
  }
});

test("restore: the memory check assumes that loading application state takes twice the state's size", () => {
  const backup = { sizeBytes: 200 * 2 ** 20, keys: 0 };
  const withApplication = { ...backup, applicationBytes: backup.sizeBytes };
  assert.equal(refuseForMemory(backup, 512 * 2 ** 20), null);
  assert.match(refuseForMemory(withApplication, 512 * 2 ** 20) ?? "", /at least 528 MiB/u);
  assert.equal(refuseForMemory(withApplication, 528 * 2 ** 20), null);
});

test("restoring a backup with 100 MiB of application state requires no more memory than it did in release 0.4", () => {
  const backup = { sizeBytes: 100 * 2 ** 20, applicationBytes: 100 * 2 ** 20, keys: 0 };
  assert.equal(refuseForMemory(backup, 337 * 2 ** 20), null);
  assert.match(refuseForMemory(backup, 336 * 2 ** 20) ?? "", /at least 337 MiB/u);
});
