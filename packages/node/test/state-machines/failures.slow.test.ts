import assert from "node:assert/strict";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import { resultOrError } from "../../../sim/src/clients/sim-program.ts";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * 1_000_000 };

async function start(scene: Scene) {
  const cluster = new ListCluster(scene, { storeLimits });
  await scene.start(cluster);
  await cluster.apply("fill", 100_000);
  return { cluster, leader: cluster.leader ?? assert.fail() };
}

/** Makes one kind of work fail, until the returned function is called. */
function breakRunner(scene: Scene, node: SimNode, what: "merge" | "run"): () => void {
  const runner = node.servingNode?.assembly.stateMachine?.processes ?? assert.fail();
  if (what === "merge") {
    runner.sideJobs.merge = (_, done) => scene.after(10, () => done(new Error("gone")));
  } else {
    runner.run = (_, done) => scene.after(10, () => done({ kind: "notLoaded", reason: "gone" }));
  }
  return () => Reflect.deleteProperty(what === "merge" ? runner.sideJobs : runner, what);
}

const failureOf = (node: SimNode): unknown => node.status()?.stateMachineActivity?.failure;

for (const what of ["merge", "run"] as const) {
  test(`a leader that cannot ${what} hands over to the one member that can, and no command fails`, async (scene) => {
    const { cluster, leader } = await start(scene);
    const [other, fit] = cluster.servers.filter((node) => node !== leader);
    const repairs = [leader, other ?? assert.fail()].map((node) => breakRunner(scene, node, what));
    for (let n = 0; n < 8; n++) await cluster.apply("rewrite", 100_000);
    await scene.runFor(5000);
    assert.equal(cluster.leader, fit);
    assert.match(String(failureOf(leader)), /gone/u);
    for (const repair of repairs) repair();
    await scene.runFor(31_000);
    assert.deepEqual(cluster.servers.map(failureOf), [undefined, undefined, undefined]);
  });

  test(`if no member can ${what}, all stay up, and one keeps serving the store`, async (scene) => {
    const { cluster } = await start(scene);
    const repairs = cluster.servers.map((node) => breakRunner(scene, node, what));
    const rewrite = async (): Promise<void> => {
      for (let n = 0; n < 50; n++) await cluster.apply("rewrite", 100_000);
    };
    await assert.rejects(
      rewrite,
      what === "run" ? /cannot run its state machine: gone/u : { code: "timeout" },
    );
    const term = cluster.leader?.status()?.currentTerm;
    await scene.runFor(100_000);
    await scene.until(cluster.client.put("k", "v"));
    assert.equal(cluster.leader?.status()?.currentTerm, term);
    assert.ok(cluster.servers.every((node) => failureOf(node) !== undefined));
    for (const repair of repairs) repair();
    await scene.runFor(1000);
    await cluster.apply("drop");
  });
}

test("a timer that a leader cannot run makes it hand over, and runs once on its successor", async (scene) => {
  const { cluster, leader } = await start(scene);
  await cluster.act(["schedule", "t", 2000, "ring", "due"]);
  breakRunner(scene, leader, "run");
  await scene.runFor(6000);
  assert.notEqual(cluster.leader, leader);
  assert.deepEqual(await scene.until(cluster.list.query("items")), [100_000, "due"]);
  assert.equal(leader.status()?.stateMachineActivity?.timerFailures, 0);
});

test("a handler that ends its thread causes no election", async (scene) => {
  const { cluster, leader } = await start(scene);
  await assert.rejects(cluster.apply("endless"), /ran out of time/u);
  await scene.runFor(5000);
  assert.deepEqual([cluster.leader?.id, failureOf(leader)], [leader.id, undefined]);
});

test("a follower that cannot merge exits once it holds far too many changes, and can be spared", async (scene) => {
  const { cluster, leader } = await start(scene);
  const [follower, other] = cluster.servers.filter((node) => node !== leader);
  breakRunner(scene, follower ?? assert.fail(), "merge");
  const rewrite = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n++) await cluster.apply("rewrite", 100_000);
    await scene.runFor(10_000);
  };
  await rewrite(10);
  other?.crash();
  await rewrite(30);
  other?.start();
  await assert.rejects(scene.runFor(10_000), /would exhaust the memory/u);
});

test("a query that reaches a member without its module is answered by another", async (scene) => {
  const { cluster, leader } = await start(scene);
  for (const node of cluster.servers.toSorted(
    (a, b) => Number(b === leader) - Number(a === leader),
  )) {
    const repair = breakRunner(scene, node, "run");
    for (const consistency of ["linearizable", "stale"] as const) {
      assert.deepEqual(
        await scene.until(cluster.list.query("items", undefined, { consistency })),
        [100_000],
      );
    }
    repair();
    await scene.runFor(31_000);
  }
});

test("a leader that cannot run it does not pause the store for a successor that is far behind", async (scene) => {
  const { cluster, leader } = await start(scene);
  const [other, fit] = cluster.servers.filter((node) => node !== leader);
  scene.streams.links.limit(fit?.host ?? "", { down: { bytesPerMs: 100, delayUs: 1000 } });
  for (const node of [leader, other ?? assert.fail()]) breakRunner(scene, node, "run");
  for (let n = 0; n < 4; n++) await scene.until(cluster.client.put("k", Buffer.alloc(500_000)));
  void resultOrError(cluster.list.apply("drop"));
  for (let n = 0; n < 40; n++) {
    await scene.runFor(200);
    await scene.until(cluster.client.put("k", "v"), 250);
  }
  await scene.runFor(20_000);
  assert.equal(cluster.leader, fit);
});
