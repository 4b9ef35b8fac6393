import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { op, QuorateClient } from "@quorate/client/lib";
import { Daemons } from "@quorate/testkit/daemons";
import { until } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import type { ReleasedPrograms } from "@quorate/testkit/released-programs";
import { releasedLibrary, RELEASES_0_1, testWithRelease } from "@quorate/testkit/released-programs";

const FLAGS = ["--snapshot-log-bytes=4096", "--trailing-entries=10"];
const TIMEOUT_MS = 30_000;

function clientOf(t: TestContext, { endpoints }: Daemons, Client = QuorateClient): QuorateClient {
  const client = new Client({ endpoints, timeoutMs: TIMEOUT_MS });
  t.after(() => client.close());
  return client;
}

/** Writes until every node has a snapshot, and then one entry more. Returns each key's revision. */
async function fillPastASnapshot(cluster: Daemons, client: QuorateClient): Promise<number[]> {
  const revisions: number[] = [];
  const write = async (): Promise<void> => {
    const key = `key/${revisions.length}`;
    revisions.push((await client.put(key, key.padEnd(1000))).revision);
  };
  const { lastLogIndex } = await cluster.status(await cluster.waitForLeader());
  await until("a snapshot on every node", async () => {
    await write();
    return (await cluster.statuses()).every(({ snapshotIndex }) => snapshotIndex > lastLogIndex);
  });
  await write();
  return revisions;
}

async function crashAndUpgradeAll(cluster: Daemons): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.terminate("SIGKILL")));
  for (const node of cluster.nodes) node.launch({ program: QUORATED });
  const statuses = await cluster.waitForConvergence();
  assert.equal(new Set(statuses.map(({ stateHash }) => stateHash)).size, 1);
}

/** Uses transactions, ranges, history, watches, leases, locks and elections, all below `prefix`. */
async function useWholeStore(
  client: QuorateClient,
  prefix: string,
  { put }: typeof op,
): Promise<void> {
  const key = `${prefix}/key`;
  const lease = await client.grantLease(600_000);
  const { revision } = await client.txn({ success: [put(key, "first", { lease: lease.id })] });
  await client.put(key, "second", { lease: lease.id });
  assert.equal((await client.list({ prefix }, { revision })).kvs[0]?.text(), "first");
  assert.equal((await client.list({ prefix })).kvs.length, 1);
  await client.revokeLease(lease.id);
  const seen: string[] = [];
  for await (const { events } of client.watch({ prefix }, { startRevision: revision })) {
    seen.push(...events.map(({ type }) => type));
    if (seen.length >= 3) break;
  }
  assert.deepEqual(seen, ["put", "put", "delete"]);
  await (await client.lock(`${prefix}-lock`)).release();
  await client.campaign(`${prefix}-election`, "me");
  assert.equal((await client.leader(`${prefix}-election`))?.text(), "me");
}

async function surviveUpgrade(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const cluster = await Daemons.start(t, { size: 3, program: programs.quorated, flags: FLAGS });
  const clients = [
    clientOf(t, cluster),
    clientOf(t, cluster, (await releasedLibrary(programs)).QuorateClient),
  ];
  const [today = assert.fail()] = clients;
  for (const client of clients) await client.put("gone", "soon");
  assert.equal((await today.delete("gone")).deleted, true);
  const revisions = await fillPastASnapshot(cluster, today);
  await crashAndUpgradeAll(cluster);
  for (const client of clients) {
    for (const [at, revision] of revisions.entries()) {
      const { found } = await client.get(`key/${at}`);
      const text = Buffer.from(found?.value ?? []).toString();
      assert.deepEqual([text.trim(), found?.modRevision], [`key/${at}`, revision]);
    }
    assert.equal((await client.get("gone")).found, null);
    await client.put("after", "the upgrade");
  }
  assert.equal((await today.get("after")).found?.version, 2);
}

for (const release of RELEASES_0_1) {
  testWithRelease(
    release,
    "nodes of an older release serve the current client, and their data survives a crash and an upgrade",
    surviveUpgrade,
  );
}

testWithRelease(
  "179b542",
  "old and new clients work with the other version's server, and the upgrade keeps history and leases",
  async (t, programs) => {
    const cluster = await Daemons.start(t, { program: programs.quorated, flags: FLAGS });
    const library = await releasedLibrary(programs);
    const today = clientOf(t, cluster);
    const released = clientOf(t, cluster, library.QuorateClient);
    await useWholeStore(today, "new on old", op);
    await assert.rejects(
      today.saveBackup(() => assert.fail("an old node sent a backup")),
      { code: "notUpgraded" },
    );
    const { id } = await released.grantLease(600_000);
    const { revision } = await released.put("leased", "older", { lease: id });
    await released.put("leased", "newer", { lease: id });
    await fillPastASnapshot(cluster, released);
    await crashAndUpgradeAll(cluster);
    await useWholeStore(released, "old on new", library.op);
    assert.equal((await today.list({ prefix: "leased" }, { revision })).kvs[0]?.text(), "older");
    await today.revokeLease(id);
    assert.equal((await today.get("leased")).found, null);
  },
);
