import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { BOOT_NUMBER_SETTLE_MS } from "../../../sim/src/copies/copy-faults.ts";
import { CopiedDiskCluster, installImage } from "../../../sim/src/copies/copied-disk-cluster.ts";
import { simAddress } from "../../../sim/src/network/sim-fabric.ts";

async function startSite(t: TestContext, size: number): Promise<CopiedDiskCluster> {
  const site = new CopiedDiskCluster(1, size);
  site.testbed.promiseLoop.start();
  t.after(() => site.testbed.promiseLoop.stop());
  site.startAll();
  await site.initAndWait();
  await site.writeNewKeys(1);
  await site.testbed.runFor(BOOT_NUMBER_SETTLE_MS);
  return site;
}

// Rules: 36
test("a node whose disk is rolled back to a one-node configuration stops leading for good once it meets the other members", async (t) => {
  const site = await startSite(t, 1);
  const { leaderHost: first } = site;
  const image = first.data.copy();
  // After the revert it leads this next term again.
  await site.restart(first);
  await site.untilHealthy();
  const term = first.status()?.currentTerm;
  site.keepApprovingJoins();
  for (const name of ["n2", "n3"]) {
    const initialCluster = ["n1", name].map((id) => ({ id, address: simAddress(id) }));
    site.addHost({ name, machine: name, initialCluster }).start();
    await site.untilVoters();
  }
  const others = site.hosts.filter((host) => host !== first);
  installImage(first, image);
  const heal = site.partition(first, others);
  await site.untilHealthy(others);
  first.start();
  await site.until("it elects itself", () => first.status()?.role === "leader");
  heal();
  await site.until("it is excluded", () => typeof first.status()?.exclusion === "string");
  assert.equal(first.status()?.role, "follower");
  await site.testbed.runFor(BOOT_NUMBER_SETTLE_MS);

  site.partition(first, others);
  await site.restart(first);
  await site.testbed.runFor(10_000);
  const status = first.status();
  assert.deepEqual([status?.role, status?.leaderId, status?.currentTerm], ["follower", null, term]);
  await site.untilHealthy(others);
});

test("when both followers' disks are rolled back to old copies, the cluster bans the followers and keeps the leader", async (t) => {
  const site = await startSite(t, 3);
  const { leaderHost: leader } = site;
  const images = site.peersOf(leader).map((host) => ({ host, image: host.data.copy() }));
  await site.writeNewKeys(2);
  for (const { host, image } of images) installImage(host, image);
  site.startAll();
  await site.testbed.runFor(10_000);
  const refusals = (): unknown[] => {
    const { exclusion, peers = [] } = leader.status() ?? {};
    return [exclusion, ...peers.map(({ refusal }) => refusal)];
  };
  assert.deepEqual(refusals(), [null, null, null]);
  for (const { host } of images) {
    assert.match(host.status()?.exclusion ?? "", /had acknowledged entry.*NEW-ID HOST:PORT/u);
    host.crash();
  }
  await site.testbed.runFor(10_000);
  assert.deepEqual(refusals(), [null, null, null]);
});

test("fork detection: a restarted node's first handshake reports its last committed revision", async (t) => {
  const site = await startSite(t, 3);
  const { leaderHost: leader } = site;
  for (const follower of site.peersOf(leader)) {
    await site.restart(follower);
    await site.untilHealthy();
    assert.equal(leader.servingNode?.assembly.transport.callOf(follower.id)?.revision, 1);
  }
});
