import assert from "node:assert/strict";
import { op } from "@quorate/client/lib";
import type { MemoryBudget } from "../../src/budget/memory-budget.ts";
import type { Deployment } from "../../../sim/src/applications/deployment.ts";
import { checkTightBudget } from "../../../sim/src/applications/tight-budget.ts";
import { SIM_CONNECTIONS_MAX } from "../../../sim/src/network/sim-fabric.ts";
import { type Scene, test } from "./scene.ts";

const KIB = 1024;
const SMALL = { memoryBudgetBytes: 4096 * KIB };

function budgetsOf({ servers }: Deployment): MemoryBudget[] {
  return servers.map(({ servingNode }) => servingNode?.budget ?? assert.fail("a node is down"));
}

/** Fills every node's budget with pending requests of `host`. Returns a function that frees them. */
function fill(cluster: Deployment, host: string): () => void {
  const accounts = budgetsOf(cluster).map((budget) => {
    const account = budget.openAccount({ kind: "user", name: `host ${host}` }, () => undefined);
    const { capacityBytes, usage } = budget.authenticatedPool;
    account.charge("pending", (capacityBytes * 15) / 16 - usage.total);
    return account;
  });
  return () => {
    for (const account of accounts) account.release("pending", account.usage.pending);
  };
}

async function untilFree(scene: Scene, cluster: Deployment): Promise<void> {
  const used = (): number[] => budgetsOf(cluster).map(({ usedBytes }) => usedBytes);
  assert.ok(await scene.runUntil(() => Math.max(...used()) === 0, 15_000), used().join(" "));
}

for (const seed of [2, 3]) {
  test(
    `clients that overload a node with a tiny memory limit still get correct outcomes (${seed})`,
    checkTightBudget,
  );
}

for (const route of ["at the leader", "through a follower"]) {
  test(`when the memory for requests is exhausted, lease renewals and deletes still work ${route}`, async (scene) => {
    const cluster = await scene.cluster(SMALL);
    const leads = route === "at the leader";
    const at = cluster.servers.findIndex(({ isLeader }) => isLeader === leads);
    scene.partition("app", cluster.hosts.toSpliced(at, 1));
    const endpoints = cluster.endpoints.slice(at, at + 1);
    const { client } = scene.program("app", { endpoints, timeoutMs: 30_000 });
    await scene.until(client.put("old", "1"));
    const lock = await scene.until(client.lock("m", { ttlMs: 2000 }));
    const free = fill(cluster, "app");
    let written = 0;
    const writes = [1, 2, 3].map((n) =>
      client.put(`${n}`, Buffer.alloc(100 * KIB)).then(() => (written += 1)),
    );
    await scene.runFor(7000);
    await scene.until(client.delete("old"), 1000);
    assert.deepEqual([written, lock.signal.aborted], [0, false]);
    free();
    await scene.until(Promise.all(writes));
    await scene.until(client.close());
    await untilFree(scene, cluster);
  });
}

test("memory budget: a transaction is not proposed until there is memory for its reply", async (scene) => {
  const cluster = await scene.cluster({ ...SMALL, hosts: ["n1"] });
  const { client } = scene.program("app", { endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const { revision } = await scene.until(client.put("large", Buffer.alloc(300 * KIB)));
  const free = fill(cluster, "app");
  await scene.until(client.txn({ success: [op.put("small", "1"), op.list("small")] }), 100);
  const large = client.txn({ success: [op.put("a", "1"), op.list("large")] });
  await scene.runFor(1000);
  assert.equal(cluster.lineage.revision, revision + 1);
  free();
  assert.equal((await scene.until(large, 200)).revision, revision + 2);
});

test("a transaction is applied only once, even if its reply has to wait for memory", async (scene) => {
  const cluster = await scene.cluster({ ...SMALL, hosts: ["n1"] });
  const { client } = scene.program("app", { endpoints: cluster.endpoints, timeoutMs: 60_000 });
  const { revision } = await scene.until(client.put("grows", ""));
  cluster.servers[0]?.stallDisk(300);
  const grown = client.put("grows", Buffer.alloc(500 * KIB));
  const reads = Array.from({ length: 20 }, (_, at) =>
    client.txn({ success: [op.put(`k${at}`, ""), op.list("grows")] }),
  );
  await scene.until(Promise.all([grown, ...reads]), 60_000);
  assert.equal(cluster.lineage.revision, revision + 21);
  const [budget] = budgetsOf(cluster);
  assert.deepEqual([(budget?.refusals.get("pending") ?? 0) > 0, budget?.evictions], [true, 0]);
});

test("memory budget: one user's many watches do not stop another user from opening a watch", async (scene) => {
  const cluster = await scene.cluster({ ...SMALL, hosts: ["n1"] });
  const { endpoints } = cluster;
  const [hog, other] = ["hog", "other"].map((name) => scene.program(name, { endpoints }).client);
  const [budget] = budgetsOf(cluster);
  assert.ok(hog !== undefined && other !== undefined && budget !== undefined);
  for (let at = 0; at < 800; at++) hog.watch(`k${at}`).opened.catch(() => undefined);
  assert.ok(await scene.runUntil(() => (budget.refusals.get("watches") ?? 0) > 0, 1000));
  assert.ok(budget.authenticatedPool.usage.watches <= budget.authenticatedPool.capacityBytes / 2);
  await scene.until(other.watch("k").opened, 1000);
  await scene.until(Promise.all([hog.close(), other.close()]));
  await untilFree(scene, cluster);
});

test("a watch resumes after the node drops it to free memory", async (scene) => {
  const cluster = await scene.cluster({ ...SMALL, hosts: ["n1"] });
  const { endpoints } = cluster;
  const { client } = scene.program("app", { endpoints });
  const [budget = assert.fail()] = budgetsOf(cluster);
  const losses: string[] = [];
  const watch = client.watch("k", { onDisconnect: ({ message }) => losses.push(message) });
  await scene.until(watch.opened);
  const idle = budget.openAccount({ kind: "user", name: "host app" }, () => assert.fail("evicted"));
  idle.charge("connections", 0.75 * budget.authenticatedPool.capacityBytes);
  const { revision } = await scene.until(client.put("k", "v"));
  assert.ok(await scene.runUntil(() => losses.length > 0, 10_000));
  assert.match(losses.join(), /memory budget/u);
  idle.close();
  assert.equal((await scene.until(watch.next())).value?.revision, revision);
});

test("when one host has filled a node's connection limit, Raft peers and other hosts can still connect", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1", "n2"] });
  const [full, peer] = cluster.servers;
  const endpoints = cluster.endpoints.slice(0, 1);
  const hogs = Array.from(
    { length: 2 * SIM_CONNECTIONS_MAX },
    () => scene.program("hog", { endpoints }).client,
  );
  for (const hog of hogs) hog.watch("k").opened.catch(() => undefined);
  await scene.runFor(1000);
  const held = full?.servingNode?.budget.authenticatedPool.users.get("host hog")?.accounts.size;
  assert.equal(held, SIM_CONNECTIONS_MAX);
  peer?.crash(true);
  peer?.start();
  const { client } = scene.program("other", { endpoints, timeoutMs: 5000 });
  await scene.until(client.put("k", "needs both members"));
});
