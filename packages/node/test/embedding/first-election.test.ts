import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { startCluster } from "../../src/embedding/index.ts";
import { LONG_TIMEOUT } from "./embedded-members.ts";

/** Longer than any test may take, so that a test that waits for it fails. */
const settings = { "election-timeout-ms": 600_000 };

for (const daemons of [false, true]) {
  test(`startCluster, daemons ${daemons}: no election timeout delays a start, a restore or a stop`, async (t) => {
    const restoreFrom = join(temporaryFolder(t), "backup.snap");
    {
      await using cluster = await startCluster({ daemons, settings });
      await cluster.client.put("a", "1", LONG_TIMEOUT);
      await cluster.client.saveBackup(restoreFrom, LONG_TIMEOUT);
    }
    await using restored = await startCluster({ size: 2, daemons, settings, restoreFrom });
    assert.equal((await restored.client.get("a", LONG_TIMEOUT)).found?.text(), "1");
  });
}

test("a sole voter leads at once after a restart", async () => {
  await using cluster = await startCluster({ size: 1, daemons: true, settings });
  await cluster.restart("n1");
  assert.equal(await cluster.leader(), "n1");
});
