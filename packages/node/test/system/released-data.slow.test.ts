/* Each release writes data with its own client and nodes. The current nodes must then open it whole. */
import assert from "node:assert/strict";
import type { QuorateClient } from "@quorate/client/lib";
import { Daemons } from "@quorate/testkit/daemons";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import { releasedLibrary, RELEASES, testWithRelease } from "@quorate/testkit/released-programs";
import { formatNumberOfLevel, NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";

const FLAGS = ["--snapshot-log-bytes=4096", "--trailing-entries=10"];

/** Writes until every node has a new snapshot, and then one entry more. Returns each key's revision. */
async function fillPastASnapshot({ endpoints }: Daemons, client: QuorateClient): Promise<number[]> {
  const revisions: number[] = [];
  const write = async (): Promise<number> => {
    const key = `key/${revisions.length}`;
    const { revision, index } = await client.put(key, key.padEnd(1000));
    revisions.push(revision);
    return index;
  };
  const firstIndex = await write();
  await until("a snapshot on every node", async () => {
    await write();
    const statuses = endpoints.map((address) => client.status(address).catch(() => null));
    return (await Promise.all(statuses)).every((one) => (one?.snapshotIndex ?? 0) > firstIndex);
  });
  await write();
  return revisions;
}

for (const release of RELEASES) {
  testWithRelease(release, "its data survives a crash and an upgrade", async (t, programs) => {
    const cluster = await Daemons.prepare(t, { size: 3, program: programs.quorated, flags: FLAGS });
    for (const node of cluster.nodes) node.launch({ flags: ["--bootstrap"] });
    const { QuorateClient: ReleasedClient } = await releasedLibrary(programs);
    const released = new ReleasedClient({ endpoints: cluster.endpoints, timeoutMs: GENEROUS_MS });
    t.after(() => released.close());
    await released.put("gone", "soon");
    await released.delete("gone");
    // The first release has neither leases nor history.
    const lease = release === "787ceaa" ? null : (await released.grantLease(600_000)).id;
    const older = await released.put("leased", "older", lease === null ? {} : { lease });
    await released.put("leased", "newer", lease === null ? {} : { lease });
    const revisions = await fillPastASnapshot(cluster, released);

    await Promise.all(cluster.nodes.map((node) => node.terminate("SIGKILL")));
    for (const node of cluster.nodes) node.launch({ program: QUORATED });
    await until("the newest format", async () => {
      const formats = (await cluster.waitForConvergence()).map(({ format }) => format);
      return formats.every((format) => format === formatNumberOfLevel(NEWEST_LEVEL));
    });
    const statuses = await cluster.waitForConvergence();
    assert.equal(new Set(statuses.map(({ stateHash }) => stateHash)).size, 1);
    const { client } = cluster;
    for (const [at, revision] of revisions.entries()) {
      const { found } = await client.get(`key/${at}`);
      assert.deepEqual([found?.text().trim(), found?.modRevision], [`key/${at}`, revision]);
    }
    assert.equal((await client.get("gone")).found, null);
    assert.equal((await client.get("leased")).found?.text(), "newer");
    if (lease === null) return;
    const { kvs } = await client.list("leased", { revision: older.revision });
    assert.equal(kvs[0]?.text(), "older");
    await client.revokeLease(lease);
    assert.equal((await client.get("leased")).found, null);
  });
}
