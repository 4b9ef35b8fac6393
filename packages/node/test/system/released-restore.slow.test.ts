/** A restored cluster's revisions need more than 32 bits, which no client has met before. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import * as today from "@quorate/client/lib";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { releasedLibrary, releasedPrograms } from "@quorate/testkit/released-programs";
import { startCluster } from "../../src/embedding/index.ts";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";

async function check(t: TestContext, library: typeof today, hasStore: boolean): Promise<void> {
  const restoreFrom = join(temporaryFolder(t), "backup.snap");
  writeFileSync(restoreFrom, simBackup({ old: "1" }).bytes);
  await using cluster = await startCluster({ size: 1, restoreFrom });
  const first = cluster.nodes[0]?.status().revision ?? 0;
  assert.ok(first > 2 ** 50);
  const client = new library.QuorateClient({
    endpoints: cluster.endpoints,
    timeoutMs: GENEROUS_MS,
  });
  try {
    assert.equal((await client.put("old", "2", { ifRevision: 1 })).revision, first + 1);
    const truncated = (first + 1) % 2 ** 32;
    await assert.rejects(client.put("old", "3", { ifRevision: truncated }), {
      code: "conditionFailed",
    });
    await client.put("old", "3", { ifRevision: first + 1 });
    const { createRevision, modRevision } = (await client.get("old")).found ?? {};
    assert.deepEqual([createRevision, modRevision], [1, first + 2]);
    if (hasStore) await checkStore(client, first);
  } finally {
    await client.close();
  }
}

async function checkStore(client: today.QuorateClient, first: number): Promise<void> {
  const { kvs } = await client.list({ prefix: "old" }, { revision: first + 1 });
  assert.deepEqual(
    kvs.map(({ modRevision }) => modRevision),
    [first + 1],
  );
  for await (const { revision } of client.watch({ prefix: "old" }, { startRevision: first + 2 })) {
    assert.equal(revision, first + 2);
    break;
  }
  const lock = await client.lock("lock");
  assert.equal(lock.token, first + 3);
  await lock.release();
  await client.compact(first + 2);
  await assert.rejects(client.list({ prefix: "old" }, { revision: first + 1 }), {
    code: "compacted",
  });
}

test("the current client handles revisions beyond 32 bits", (t) => check(t, today, true));

for (const commit of ["787ceaa", "179b542"] as const) {
  const released = releasedPrograms(commit);
  const skip = typeof released === "string" ? released : false;

  test(`the client of release ${commit} handles revisions beyond 32 bits`, { skip }, async (t) => {
    assert.ok(typeof released !== "string");
    await check(t, await releasedLibrary(released), commit === "179b542");
  });
}
