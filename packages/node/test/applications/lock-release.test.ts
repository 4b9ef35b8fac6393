import assert from "node:assert/strict";
import type { QuorateClient } from "@quorate/client/lib";
import { checkIdleQueues } from "../../../sim/src/applications/idle-queues.ts";
import { OUTAGES } from "./outage-kinds.ts";
import { type Scene, test } from "./scene.ts";

const LONG_TTL = { ttlMs: 60_000 };

async function queuedKeys(scene: Scene, client: QuorateClient): Promise<string[]> {
  const { kvs } = await scene.until(client.list({ prefix: "" }));
  return kvs.map((record) => record.keyText().split("/")[0] ?? "");
}

for (const [state, takeAway] of Object.entries(OUTAGES)) {
  test(`what is released while the cluster is ${state} is free when it returns, and the rest stays held`, async (scene) => {
    const cluster = await scene.cluster();
    const { endpoints } = cluster;
    const { client } = scene.program("holder", { endpoints, timeoutMs: 1000 });
    const kept = await scene.until(client.lock("kept", LONG_TTL));
    const lock = await scene.until(client.lock("lock", LONG_TTL));
    const permit = await scene.until(client.semaphore("permit", 2).acquire(LONG_TTL));
    const leadership = await scene.until(client.campaign("election", "", LONG_TTL));
    // A lock that is taken in a loop is released by a delete, instead of a revocation.
    await scene.until((await scene.until(client.lock("loop", LONG_TTL))).release());
    const looped = await scene.until(client.lock("loop", LONG_TTL));
    let bringBack = (): void => undefined;
    const work = (): void => void (bringBack = takeAway(cluster));
    await scene.until(client.withLock("scoped", work, LONG_TTL));
    const releases = [lock.release(), permit.release(), leadership.resign(), looped.release()];
    await scene.until(Promise.all(releases.map((release) => assert.rejects(release))));
    await scene.runFor(10_000);
    bringBack();
    await scene.runFor(3000);
    assert.deepEqual(await queuedKeys(scene, scene.program("other", { endpoints }).client), [
      "kept",
    ]);
    assert.equal(kept.signal.aborted, false);
    await scene.until(lock.release());
  });
}

test("a canceled wait leaves no key, even if the leader dies with the retried revocation", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("waiter", { endpoints: cluster.endpoints, timeoutMs: 200 });
  const semaphore = client.semaphore("pool", 1);
  await scene.until(semaphore.acquire(LONG_TTL));
  const cancel = new AbortController();
  const canceled = assert.rejects(semaphore.acquire({ ...LONG_TTL, signal: cancel.signal }));
  await scene.runFor(100);
  cluster.leader?.process?.pause();
  cancel.abort();
  await scene.until(canceled);
  // The first revocation times out, and the retry is sent to the same leader.
  await scene.runFor(250);
  cluster.stop();
  await scene.start(cluster);
  await scene.runFor(2000);
  assert.deepEqual(await queuedKeys(scene, client), ["pool"]);
});

for (const round of [1, 2, 3]) {
  test(`soon after faults end, no idle client has a key in a queue (run ${round})`, async (scene) => {
    const cluster = await scene.cluster();
    const { endpoints } = cluster;
    await checkIdleQueues(scene, cluster, (name) => scene.program(name, { endpoints }));
  });
}
