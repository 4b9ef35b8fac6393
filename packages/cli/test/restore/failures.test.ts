import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import type { CommandContext } from "../../src/input/context.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { openBackupArgument } from "../../src/restore/backup-argument.ts";
import { checkRestoreAllowed, restoreLocally } from "../../src/restore/local-restore.ts";
import { storeCluster } from "../local-cluster/stored-folders.ts";

const context = { environment: {}, stderr: {}, options: { quiet: true } } as CommandContext;
const backup = {
  ...simBackup({}),
  path: "a.snap",
  pointInTimeFlag: "",
  archive: null,
  close: assert.fail,
};

test("restore: --to and --to-rev are valid only if --from names an archive", async () => {
  for (const flags of [{ toRev: 1 }, { to: new Date(0), from: import.meta.filename }]) {
    await assert.rejects(openBackupArgument(context, flags), {
      code: "usage",
      message: /needs --from with an archive/u,
    });
  }
});

test("restore: fails with the storage error if the archive cannot be listed", async (t) => {
  const from = temporaryFolder(t);
  symlinkSync("loop", join(from, "loop"));
  await assert.rejects(openBackupArgument(context, { from }), {
    failure: "unreachable",
    message: /cannot be listed/u,
  });
});

test("restore: an interrupt is reported as an interrupt, not as a problem with the backup", async (t) => {
  const stateRoot = temporaryFolder(t);
  storeCluster(stateRoot, "demo");
  const cluster = LocalCluster.open(stateRoot, "demo") ?? assert.fail();
  const reason = new Error("interrupted");
  await assert.rejects(restoreLocally(context, cluster, backup, AbortSignal.abort(reason)), reason);
});

test("restore: refuses to overwrite an existing local cluster, unless that cluster is left from an unfinished restore", (t) => {
  const stateRoot = temporaryFolder(t);
  storeCluster(stateRoot, "existing");
  storeCluster(stateRoot, "unfinished", { restoreFrom: "/a.snap" });
  const open = (name: string): LocalCluster => LocalCluster.open(stateRoot, name) ?? assert.fail();
  assert.throws(() => checkRestoreAllowed(open("existing"), backup), {
    code: "localConflict",
    message: /already exists, so nothing was restored/u,
  });
  assert.doesNotThrow(() => checkRestoreAllowed(open("existing"), null));
  assert.doesNotThrow(() => checkRestoreAllowed(open("unfinished"), backup));
});
