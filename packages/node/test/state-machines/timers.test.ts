/* A state machine's timers. */
import assert from "node:assert/strict";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { type Act, ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

async function start(scene: Scene, options?: Partial<DeploymentOptions>): Promise<ListCluster> {
  const cluster = new ListCluster(scene, options);
  await scene.start(cluster);
  return cluster;
}

const ring = (id: string, afterMs: number): Act => ["schedule", id, afterMs, "ring", id];
const idsUpTo = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at));
const YEAR_MS = 365 * 24 * 3600 * 1000;
const activityOf = (cluster: ListCluster) => cluster.leader?.status()?.stateMachineActivity;

test("timers: they run in order, at their time, unless they are replaced or cancelled", async (scene) => {
  const cluster = await start(scene);
  await cluster.act(ring("b", 2000), ring("a", 1000), ring("moved", 500), ring("gone", 500));
  const results = await cluster.act(ring("moved", 3000), ["cancel", "gone"], ["cancel", "none"]);
  assert.deepEqual(results, [undefined, true, false]);
  await scene.runFor(900);
  await cluster.assertItems([]);
  assert.equal(activityOf(cluster)?.timers, 3);
  await scene.runFor(2200);
  await cluster.assertItems(["a", "b", "moved"]);
  assert.equal(activityOf(cluster)?.timers, 0);
});

test("timers: one that is cancelled while it is queued does not run", async (scene) => {
  const cluster = await start(scene);
  await cluster.act(ring("a", 1000));
  await scene.until(
    Promise.all([cluster.list.apply("slow"), cluster.list.apply("act", [["cancel", "a"]])]),
  );
  await cluster.act(ring("b", 0));
  await scene.runFor(1000);
  await cluster.assertItems(["slow", "b"]);
});

test("timers: a cluster that only waits writes nothing, and a timer outlives its leader, a snapshot and an outage", async (scene) => {
  const cluster = await start(scene);
  await cluster.act(ring("a", 60_000), ring("b", 90_000));
  await scene.until(cluster.client.close());
  await scene.runFor(10_000);
  const lastIndex = cluster.leader?.disk.lastIndex;
  await scene.runFor(30_000);
  assert.equal(cluster.leader?.disk.lastIndex, lastIndex);
  for (const server of cluster.servers) server.servingNode?.assembly.driver.takeSnapshot();
  await scene.runFor(1000);
  const changed: string[] = [];
  cluster.onChange = ({ kv }) => void changed.push(Buffer.from(kv.key).toString());
  cluster.leader?.crash();
  await scene.runFor(25_000);
  assert.deepEqual(changed, ["list/a"]);
  cluster.stop(false);
  await scene.runFor(60_000);
  cluster.start();
  await scene.runFor(5000);
  assert.deepEqual(changed, ["list/a", "list/b"]);
});

test("timers: a mistake in schedule fails the command that made it", async (scene) => {
  const cluster = await start(scene);
  const mistakes: [Act, RegExp][] = [
    [["schedule", "t", 0, "rnig"], /unknown command "rnig"/u],
    [["schedule", "t", 0, "drop", 1], /argument of drop is not valid/u],
    [["schedule", "t", 0], /name of a command/u],
    [["schedule", "t", Number.NaN, "drop"], /number of ms/u],
    [["schedule", "t", -11 * YEAR_MS, "drop"], /0 for now, and \S+ is over ten years ago/u],
    [["schedule", 1, 0, "drop"], /must be a string/u],
  ];
  for (const [mistake, message] of mistakes) {
    await assert.rejects(cluster.act(ring("a", 0), mistake), { reason: "handlerFailed", message });
  }
  assert.equal(activityOf(cluster)?.timers, 0);
});

test("timers: a refusal ends a timer", async (scene) => {
  const cluster = await start(scene);
  await cluster.act(ring("refused", 0));
  await scene.runFor(5000);
  assert.partialDeepStrictEqual(activityOf(cluster), {
    timers: 0,
    timerRefusals: 1,
    timerFailures: 0,
    handlerFailures: 0,
  });
});

for (const fault of ["throws", "missing"] as const) {
  test(`timers: under a release whose command ${fault === "throws" ? "throws" : "is missing"}, they are postponed, and run once after the repair`, async (scene) => {
    const cluster = await start(scene);
    await cluster.act(ring("a", 5000));
    await cluster.restart(cluster.hosts, { ring: fault });
    // It runs after 5 s, and again 1, 3, 7 and 15 s later.
    await scene.runFor(25_000);
    const { moduleHash: _, ...activity } = activityOf(cluster) ?? assert.fail();
    assert.deepEqual(activity, {
      timers: 1,
      postponedTimers: 1,
      overdueMs: 0,
      timerFailures: 5,
      timerRefusals: 0,
      handlerFailures: fault === "throws" ? 5 : 0,
      ...(fault === "missing" ? { missingCommands: ["ring"] } : {}),
    });
    await cluster.restart(cluster.hosts);
    assert.equal(activityOf(cluster)?.postponedTimers, 1);
    await scene.runFor(15_000);
    await cluster.assertItems(["a"]);
    assert.partialDeepStrictEqual(activityOf(cluster), { timers: 0, postponedTimers: 0 });
  });
}

test("timers: a full state postpones a timer that would grow it", async (scene) => {
  const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * 40_000 };
  const cluster = await start(scene, { storeLimits });
  await cluster.act(["schedule", "t", 1000, "fill", 500]);
  await scene.until(cluster.client.put("k", "x".repeat(storeLimits.maxBytes)));
  await scene.runFor(3000);
  assert.partialDeepStrictEqual(activityOf(cluster), { postponedTimers: 1, handlerFailures: 0 });
  await scene.until(cluster.client.delete("k"));
  await scene.runFor(5000);
  await cluster.assertItems([500]);
});

test("timers: an endless timer shows as overdue, is postponed, and lets commands and other timers go on", async (scene) => {
  const cluster = await start(scene);
  await cluster.act(["schedule", "t", 0, "endless"], ring("a", 1000));
  await scene.runFor(10_000);
  assert.ok(Number(activityOf(cluster)?.overdueMs) > 9000);
  await cluster.apply("add", "client");
  await scene.runFor(30_000);
  await cluster.assertItems(["client", "a"]);
  assert.equal(cluster.begun.filter((name) => name === "endless").length, 1);
  assert.partialDeepStrictEqual(activityOf(cluster), {
    timers: 1,
    postponedTimers: 1,
    handlerFailures: 1,
  });
});

test("timers: a backlog runs once each, while a client's commands go on", async (scene) => {
  const cluster = await start(scene);
  const ids = Array.from({ length: 2000 }, (_, at) => String(at).padStart(4, "0"));
  await cluster.act(...ids.map((id) => ring(id, 1000)));
  assert.ok(await scene.runUntil(() => cluster.begun.includes("ring"), 2000));
  const position = Number(await cluster.apply("add", "client")) - 1;
  assert.ok(position < 500, String(position));
  await scene.runFor(5000);
  await cluster.assertItems(ids.toSpliced(position, 0, "client"));
});

test("timers: overdue ones run by time, and equal ones as they were last set, also under the next leader", async (scene) => {
  const cluster = await start(scene);
  await cluster.act(ring("close", -1000), ring("open", -9 * YEAR_MS), ring("warn", -2000));
  const ids = idsUpTo(300).toReversed();
  const sets = [ring("again", 9000), ring("moved", 1e6), ...ids.map((id) => ring(id, 9000))];
  await cluster.act(...sets, ring("moved", 9000), ring("again", 9000), ring("early", 8999));
  for (const server of cluster.servers) server.servingNode?.assembly.driver.takeSnapshot();
  await scene.runFor(1000);
  await cluster.restart(cluster.hosts);
  await scene.runFor(10_000);
  await cluster.assertItems(["open", "warn", "close", "early", ...ids, "moved", "again"]);
});

test("timers: one that a timer sets goes ahead of later ones that are already queued", async (scene) => {
  const cluster = await start(scene);
  const ids = idsUpTo(200);
  const setter: Act = ["schedule", "setter", -2000, "act", [ring("middle", -1500)]];
  await cluster.act(...ids.map((id) => ring(id, -3000)), setter, ring("last", -1000));
  await scene.runFor(2000);
  await cluster.assertItems([...ids, "middle", "last"]);
});

for (const time of ["0", "its own time"]) {
  test(`timers: one that repeats at ${time} lets the others run`, async (scene) => {
    const cluster = await start(scene);
    await cluster.act(ring("clock", 0));
    await scene.runFor(100);
    const { found } = await scene.until(cluster.client.get("list/clock"));
    await cluster.apply("again", time === "0" ? 0 : Number(found?.text()));
    await cluster.act(ring("a", 50));
    await scene.runFor(200);
    await cluster.assertItems(["clock", "a"]);
  });
}

for (const position of [0, 20, 400]) {
  test(`timers: one that ends the handlers' process behind ${position} others is postponed, and no other`, async (scene) => {
    const cluster = await start(scene);
    const ids = idsUpTo(500);
    const sets = ids.map((id) => ring(id, 1000));
    const term = cluster.leader?.status()?.currentTerm;
    const deathCount = () => cluster.begun.filter((name) => name === "fatal").length;
    await cluster.act(...sets.toSpliced(position, 0, ["schedule", "t", 1000, "fatal"]));
    await scene.runFor(30_000);
    await cluster.assertItems(ids);
    assert.equal(deathCount(), 2);
    assert.partialDeepStrictEqual(activityOf(cluster), { postponedTimers: 1, timerFailures: 1 });
    await scene.runFor(60_000);
    assert.deepEqual([deathCount(), cluster.leader?.status()?.currentTerm], [4, term]);
  });
}

for (const [pattern, offsetsMs] of [
  ["for one time", [0, 0]],
  ["back and forth", [0, 5, 2]],
] as const) {
  test(`timers: those that set each other ${pattern} let the others run`, async (scene) => {
    const cluster = await start(scene, { hosts: ["n1"] });
    await cluster.apply("relay", { offsetsMs, left: Infinity });
    await cluster.act(ring("a", 50));
    const { store } = cluster.leader?.servingNode?.assembly ?? assert.fail();
    assert.ok(await scene.runUntil(() => store.keyCount > 0, 3000));
  });
}

for (const [speed, stepMs, items] of [
  ["more slowly than the clock let a later timer go ahead", 0.1, ["later", "relayed"]],
  ["faster than the clock keep their order", 1000, ["relayed", "later"]],
] as const) {
  test(`timers: 1200 overdue steps that move on ${speed}`, async (scene) => {
    const cluster = await start(scene, { hosts: ["n1"] });
    const fromMs = (cluster.leader?.servingNode?.assembly.wallMs() ?? assert.fail()) - 3_600_000;
    await cluster.act(
      ["schedule", "first", -3000, "relay", { offsetsMs: [], stepMs, left: 1200, fromMs }],
      ring("later", -10),
    );
    await scene.runFor(20_000);
    await cluster.assertItems(items);
  });
}

for (const [steps, offsetsMs] of [
  ["90 steps at one time", Array.from({ length: 90 }, () => 0)],
  ["500 steps that move on", Array.from({ length: 500 }, (_, at) => Math.floor(at / 2))],
] as const) {
  test(`timers: ${steps}, all overdue, come before a later timer`, async (scene) => {
    const cluster = await start(scene);
    await cluster.act(
      ["schedule", "first", -3000, "relay", { offsetsMs, left: offsetsMs.length }],
      ring("later", -10),
    );
    await scene.runFor(20_000);
    await cluster.assertItems(["relayed", "later"]);
  });
}

for (const [change, counts] of [
  ["crashes", [1]],
  ["crashes", [50, 300]],
  ["crashes", [300, 320]],
  ["hands over", [1, 2, 3, 4, 50, 51, 52]],
] as const) {
  test(`timers: a leader that ${change} after ${counts.join(", ")} attempts neither postpones nor reorders any`, async (scene) => {
    const cluster = await start(scene);
    const ids = idsUpTo(600);
    await cluster.act(...ids.map((id) => ring(id, 1000)));
    for (const count of counts) {
      const untilCount = Math.max(count, cluster.begun.length);
      while (cluster.begun.length <= untilCount) await scene.runFor(0.2);
      const leader = cluster.leader ?? assert.fail();
      if (change === "crashes") {
        leader.crash();
        leader.start();
      } else leader.servingNode?.assembly.driver.transferLeadership(null, () => undefined);
      assert.ok(await scene.runUntil(() => !leader.isLeader, 5000));
    }
    await scene.runFor(8000);
    await cluster.assertItems(ids);
  });
}
