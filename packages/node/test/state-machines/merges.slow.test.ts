import assert from "node:assert/strict";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const LIMIT_BYTES = 4_000_000;
const MERGE_MS = 10_000;
const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * LIMIT_BYTES };

/** A state of about this size, whose merges on the leader are slow from then on. */
async function start(scene: Scene, sizeBytes: number) {
  const cluster = new ListCluster(scene, { storeLimits });
  await scene.start(cluster);
  await cluster.apply("fill", sizeBytes / 2);
  await cluster.apply("fill", sizeBytes / 2 - 300_000);
  await cluster.apply("fill", 300_000);
  await scene.runFor(60_000);
  const runner =
    cluster.leader?.servingNode?.assembly.stateMachine?.processes.sideJobs ?? assert.fail();
  const merge = runner.merge.bind(runner);
  const merges = { count: 0, durationMs: MERGE_MS, fails: false };
  runner.merge = (state, done) => {
    merges.count += 1;
    scene.after(merges.durationMs, () =>
      merges.fails ? done(new Error("EMFILE")) : merge(state, done),
    );
  };
  /** Whether the command ends in much less time than a merge takes. */
  const isQuick = async (name: string, input?: unknown): Promise<boolean> => {
    const startMs = scene.nowMs;
    await cluster.apply(name, input);
    return scene.nowMs - startMs < 1000;
  };
  return { cluster, merges, isQuick };
}

test("near the limit, commands wait for a merge only once they may have passed it by a quarter", async (scene) => {
  const { isQuick } = await start(scene, 3_900_000);
  for (let n = 0; n < 11; n++) {
    assert.ok(await isQuick("fill", 95_000));
    assert.ok(await isQuick("drop"));
  }
  assert.ok(await isQuick("fill", 95_000));
  assert.equal(await isQuick("drop"), false);
});

test("a full state rests between merges, but not so long that commands wait", async (scene) => {
  const { cluster, merges, isQuick } = await start(scene, 4_200_000);
  const rewrite = async (sizeBytes: number, seconds: number): Promise<void> => {
    for (let n = 0; n < seconds; n++) {
      assert.ok(await isQuick("claim", sizeBytes));
      assert.ok(await isQuick("drop"));
      await scene.runFor(1000);
    }
  };
  await rewrite(1, 100);
  assert.equal(merges.count, 3);
  await rewrite(20_000, 100);
  await cluster.apply("drop");
  await scene.runFor(7 * MERGE_MS);
  await cluster.apply("fill", 1);
});

test("a full state that grows by objects that only seem removed stops at half beyond its limit", async (scene) => {
  const { cluster } = await start(scene, 4_200_000);
  let count = 0;
  await assert.rejects(async () => {
    for (; count < 100; count++) {
      await cluster.apply("hold");
      await cluster.apply("swap", 50_000);
    }
  }, /it would grow the state/u);
  assert.ok(4_200_000 + 50_000 * count <= 1.5 * LIMIT_BYTES, `${count}`);
});

test("a burst that passes the limit is not taken for the growth of a full state", async (scene) => {
  const { cluster } = await start(scene, 3_900_000);
  await cluster.apply("fill", 150_000);
  for (let n = 0; n < 8; n++) await cluster.apply("fill", 100_000);
  await scene.runFor(10 * MERGE_MS);
  await assert.rejects(cluster.apply("fill", 1), /it would grow the state/u);
  await cluster.apply("hold");
  await cluster.apply("swap", 1000);
});

test("a merge that took very long does not delay the next beyond the usual time", async (scene) => {
  const { cluster, merges } = await start(scene, 4_200_000);
  merges.durationMs = 100_000;
  await cluster.apply("claim", 1);
  await cluster.apply("drop");
  merges.durationMs = 0;
  await cluster.apply("drop");
  await scene.runFor(102_000);
  await cluster.apply("fill", 1);
});

test("allowWhenFull: objects that only seem removed refill the reserve for a while, but not for ever", async (scene) => {
  const { cluster, merges } = await start(scene, 4_200_000);
  merges.durationMs = 100;
  const grow = async (): Promise<void> => {
    await cluster.apply("hold");
    await cluster.apply("release");
    await cluster.apply("claim", 200_000);
  };
  let sizeBytes = 4_200_000;
  await assert.rejects(async () => {
    for (; sizeBytes < 3 * LIMIT_BYTES; sizeBytes += 200_000) await grow();
  }, /the reserve for allowWhenFull has \d+ of 250000 left.* or the members restart/u);
  assert.ok(sizeBytes > 1.75 * LIMIT_BYTES && sizeBytes < 2.5 * LIMIT_BYTES, `${sizeBytes}`);
  // It can still be emptied by commands that claim little.
  await cluster.apply("claim", 1000);
  for (let n = 0; n < 10; n++) await cluster.apply("drop");
  await scene.runFor(5000);
  for (let n = 0; n < 2; n++) await grow();
});

test("while merges fail and nobody can take over, commands run until their backlog is full, and go on once a merge succeeds", async (scene) => {
  const { cluster, merges, isQuick } = await start(scene, 3_900_000);
  const { driver } = cluster.leader?.servingNode?.assembly ?? assert.fail();
  driver.transferLeadership = () => undefined;
  merges.durationMs = 10;
  await cluster.apply("rewrite", 1_950_000);
  await scene.runFor(5000);
  merges.fails = true;
  scene.after(20_000, () => (merges.fails = false));
  assert.ok(await isQuick("rewrite", 500_000));
  await scene.runFor(1000);
  assert.ok(await isQuick("rewrite", 500_000));
  assert.ok(await isQuick("rewrite", 500_000));
  assert.equal(await isQuick("rewrite", 500_000), false);
  assert.equal(merges.fails, false);
  await cluster.apply("fill", 1);
});

for (const isFull of [true, false]) {
  test(`after a restart, a state that was ${isFull ? "full" : "not full, but often rewritten,"} is still so`, async (scene) => {
    const cluster = new ListCluster(scene, { hosts: ["n1"], storeLimits });
    await scene.start(cluster);
    for (let n = 0; n < 5; n++) {
      await cluster.apply(isFull ? "fill" : "rewrite", 0.21 * LIMIT_BYTES);
    }
    await scene.runFor(5000);
    const node = cluster.node("n1");
    node.crash();
    node.start();
    const errors = [cluster.client.put("k", "v"), cluster.list.apply("add", "one more")].map(
      (call) =>
        call.then(
          () => "ok",
          ({ reason }) => reason,
        ),
    );
    assert.deepEqual(
      await scene.until(Promise.all(errors), 60_000),
      isFull ? ["storeQuota", "stateFull"] : ["ok", "ok"],
    );
  });
}
