import assert from "node:assert/strict";
import { compare, op, type QuorateClient } from "@quorate/client/lib";
import type { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import type { ServingNode } from "../../../sim/src/machine/node-settings.ts";
import { type Scene, test } from "./scene.ts";

const KEYS = 30_000;
const FOLDER = { prefix: "dir/" };

async function filledCluster(scene: Scene, maxBytes = DEFAULT_STORE_LIMITS.maxBytes) {
  const stores: KvStateMachine[] = [];
  const processes: ServingNode["process"][] = [];
  const onServing = ({ assembly, process }: ServingNode): void => {
    stores.push(assembly.store);
    processes.push(process);
  };
  const cluster = await scene.cluster({
    etcd: { sessionTtlMs: 60_000, onServing },
    storeLimits: { ...DEFAULT_STORE_LIMITS, maxBytes, maxTxnOps: 10_000 },
  });
  const clientOf = (name: string): QuorateClient =>
    scene.program(name, { endpoints: cluster.endpoints, timeoutMs: 30_000 }).client;
  const client = clientOf("app");
  for (let from = 0; from < KEYS; from += 10_000) {
    const success = Array.from({ length: 10_000 }, (_, at) => op.put(`dir/${from + at}`, "value"));
    await scene.until(client.txn({ success }), 30_000);
  }
  return { cluster, stores, processes, client, clientOf };
}

test("a large range delete is applied once and atomically, even if every node crashes midway", async (scene) => {
  const { cluster, stores, client, clientOf } = await filledCluster(scene);
  const { revision } = await scene.until(client.put("mark", ""));
  const watch = clientOf("watcher").watch(FOLDER, { startRevision: revision + 1 });
  const change = watch[Symbol.asyncIterator]().next();
  const deleted = client.txn({
    compare: [compare(FOLDER, "version", ">", 0)],
    success: [op.deleteRange(FOLDER)],
  });
  const store = stores[0] ?? assert.fail();
  const { work } = store;
  await scene.promiseLoop.repeat(() => {
    scene.scheduler.runNext();
    return store.work < work + 20 * KEYS && store.revision === revision;
  });
  assert.equal(store.revision, revision, "the delete is under way");
  cluster.stop();
  await scene.start(cluster);
  const result = await scene.until(deleted, 30_000);
  assert.deepEqual([result.succeeded, result.revision], [true, revision + 1]);
  const { value } = await scene.until(change, 30_000);
  assert.deepEqual([value?.revision, value?.events.length], [revision + 1, KEYS]);
});

test("large transactions: a lease is renewed while a delete is being applied", async (scene) => {
  const { stores, processes, client, clientOf } = await filledCluster(scene);
  const holder = clientOf("holder");
  const lease = await scene.until(holder.grantLease(60_000));
  const { revision } = await scene.until(client.put("mark", ""));
  // A turn of the event loop otherwise takes no simulated time.
  for (const process of processes) process.soon = (fn) => void process.after(20, fn);
  const deleted = client.txn({
    compare: Array.from({ length: 15 }, () => compare(FOLDER, "version", ">", 0)),
    success: [op.deleteRange(FOLDER)],
  });
  await scene.runFor(100);
  assert.equal(await scene.until(holder.keepLeaseAlive(lease)), 60_000);
  assert.equal(Math.max(...stores.map((store) => store.revision)), revision, "still under way");
  assert.equal((await scene.until(deleted, 30_000)).revision, revision + 1);
});

test("large transactions: one range delete empties a full store, which then accepts puts again", async (scene) => {
  const { client } = await filledCluster(scene, 350_000);
  await assert.rejects(scene.until(client.put("more", "", { timeoutMs: 1000 })), {
    code: "storageFull",
  });
  assert.equal((await scene.until(client.deleteRange(FOLDER))).deleted, KEYS);
  await scene.runFor(2000);
  await scene.until(client.put("more", ""));
});
