import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

import type { DaemonCluster } from "@quorate/testkit/daemon-cluster";
import { eventually, until } from "@quorate/testkit/eventually";
import { RESERVE_BYTES } from "../../src/storage/index.ts";
import { smallCluster } from "./small-disk.ts";

const VALUE = new Uint8Array(256 * 1024).fill(1);

async function write({ client }: DaemonCluster, mib: number, keys = Infinity): Promise<void> {
  for (let count = 0; count < 4 * mib; count++) await client.put(`k/${count % keys}`, VALUE);
}

/** Writes until puts are refused, and returns the revision that the error advises to compact, or 0. */
async function fill(cluster: DaemonCluster, keys = Infinity): Promise<number> {
  await assert.rejects(write(cluster, 64, keys));
  const leader = await cluster.currentLeaderStatus();
  assert.equal(leader?.commitIndex, leader?.lastLogIndex, "no write is left hanging");
  // The client retries a refusal, and reports a timeout if its deadline falls within an attempt.
  return eventually("a refusal", async () => {
    const error = await cluster.client.put("k/0", "", { timeoutMs: 500 }).then(() => "", String);
    const advice = /quorate compact (\d+)|delete keys, then/u.exec(error);
    return advice === null ? null : Number(advice[1] ?? 0);
  });
}

function reaches(cluster: DaemonCluster, ...states: string[]): Promise<true> {
  return eventually(`the disks to be ${states.join()}`, async () => {
    const found = (await cluster.statuses()).map(({ storageState }) => storageState);
    return found.join() === states.join() ? true : null;
  });
}

async function deleteAndRecover(cluster: DaemonCluster): Promise<void> {
  const { revision } = await cluster.client.deleteRange({ prefix: "k/" });
  await cluster.client.compact(revision);
  await reaches(cluster, ...cluster.nodes.map(() => "ok"));
  await write(cluster, 2);
  await cluster.waitForConvergence();
}

test("full disk: when old revisions fill the disk, the error suggests a compaction, and that compaction frees space", async (t) => {
  const { cluster } = (await smallCluster(t, [64])) ?? {};
  if (cluster === undefined) return;
  await cluster.client.compact(await fill(cluster, 4));
  await reaches(cluster, "ok");
  await write(cluster, 8, 4);
});

for (const sizes of [
  [64, 64, 64],
  [256, 64, 64],
]) {
  test(`full disk: nodes with full disks of ${sizes.join(", ")} MiB refuse puts, but accept deletes after a crash`, async (t) => {
    const { cluster } = (await smallCluster(t, sizes)) ?? {};
    if (cluster === undefined) return;
    await fill(cluster);
    for (const node of cluster.nodes) await node.terminate();
    for (const node of cluster.nodes) node.launch();
    await cluster.waitForLeader();
    await deleteAndRecover(cluster);
  });
}

test("full disk: one follower with a full disk does not block writes, and catches up after keys are deleted", async (t) => {
  const { cluster } = (await smallCluster(t, [256, 256, 48])) ?? {};
  if (cluster === undefined) return;
  await write(cluster, 50);
  await reaches(cluster, "ok", "ok", "full");
  await deleteAndRecover(cluster);
});

test("full disk: a node restarts and can free space although an unrelated file has filled the disk", async (t) => {
  const made = await smallCluster(t, [160]);
  if (made === null) return;
  const { cluster, ballast } = made;
  const n1 = cluster.node("n1");
  await write(cluster, 30);
  const reserve = join((await cluster.status(n1)).dataDirectory, "snapshots", "reserve");
  await until(
    "the reserve",
    () => fs.statSync(reserve, { throwIfNoEntry: false })?.size === RESERVE_BYTES,
  );
  await n1.terminate("SIGTERM");
  const { bavail, bsize } = fs.statfsSync(dirname(ballast));
  fs.writeFileSync(ballast, new Uint8Array(bavail * bsize));
  n1.launch();
  await cluster.waitForLeader();
  await reaches(cluster, "full");
  await deleteAndRecover(cluster);
});
