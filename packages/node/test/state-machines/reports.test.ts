/* What a member tells its operator about a state machine. */
import assert from "node:assert/strict";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { MEMBER_METRICS } from "../../src/monitoring/member-metrics.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const LIMIT_BYTES = 40 * 1024;
const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * LIMIT_BYTES };

function eventTexts(cluster: ListCluster, host: string, pattern: RegExp): string[] {
  const { telemetry } = cluster.node(host).servingNode?.assembly ?? assert.fail();
  const texts = telemetry.events.since(0, 10_000).events.map(({ text }) => text);
  return texts.filter((text) => pattern.test(text));
}

/** The state's size and its limit. */
function metricsOf(cluster: ListCluster): unknown[] {
  const status = cluster.leader?.status() ?? assert.fail();
  return MEMBER_METRICS.filter(([name]) => name.startsWith("quorate_state_machine_")).map(
    (metric) => metric[2]({ ...status, proposals: { size: 0, failedCount: 0 } }),
  );
}

test("state machine: the log and a refused put give the size of a state that fills the store, and blame no keys", async (scene) => {
  const cluster = new ListCluster(scene, { storeLimits });
  await scene.start(cluster);
  for (const sizeKib of [35, 6]) await cluster.apply("fill", sizeKib * 1024);
  await scene.runFor(15_000);
  const lastText = () =>
    eventTexts(cluster, cluster.leader?.host ?? "", /full store/u).at(-1) ?? "";
  assert.match(lastText(), /are refused: shrink.*\(41 KiB of at most 40 KiB\)$/u);
  await assert.rejects(scene.until(cluster.client.put("k", "v", { timeoutMs: 500 })), {
    message: /: shrink the state machine's state \(41 KiB of at most 40 KiB\);/u,
  });
  await cluster.apply("drop");
  await scene.runFor(15_000);
  assert.match(lastText(), /nearly full.*state \(35 KiB of at most 40 KiB\)$/u);
});

test("state machine: the metrics have the state's size once it counts, and keys lower its limit", async (scene) => {
  const cluster = new ListCluster(scene, { storeLimits });
  await cluster.restart(cluster.hosts, { logsCalls: true });
  await cluster.apply("fill", 1000);
  assert.deepEqual(metricsOf(cluster), [null, null]);
  await cluster.restart(cluster.hosts);
  await scene.runFor(10_000);
  const [sizeBytes, maxBytes] = metricsOf(cluster);
  assert.deepEqual([Math.floor(Number(sizeBytes) / 100), maxBytes], [10, LIMIT_BYTES]);
  await scene.until(cluster.client.put("k", "x".repeat(storeLimits.maxBytes / 2)));
  assert.deepEqual(metricsOf(cluster), [sizeBytes, LIMIT_BYTES / 2]);
  await scene.until(cluster.client.put("k", "x".repeat(storeLimits.maxBytes + 100)));
  assert.deepEqual(metricsOf(cluster), [sizeBytes, 0]);
});

/** The log then holds calls, and the hashes of the states that they led to. */
async function logCalls(scene: Scene, cluster: ListCluster): Promise<void> {
  for (const item of ["a", "b", "c"]) {
    await cluster.apply("add", item);
    await scene.runFor(11_000);
  }
}

test("move to effects: a member that replays old calls with edited handlers reports no divergence", async (scene) => {
  const cluster = new ListCluster(scene);
  await cluster.restart(cluster.hosts, { logsCalls: true });
  cluster.node("n3").crash();
  await logCalls(scene, cluster);
  await cluster.restart(["n1", "n2"]);
  await cluster.restart(["n3"], { suffix: " edited" });
  await scene.runFor(25_000);
  await cluster.assertItems(["a", "b", "c"]);
  assert.deepEqual(eventTexts(cluster, "n3", /diverged/u), []);
});

test("move to effects: a member whose handlers were edited too early reports its divergence", async (scene) => {
  const cluster = new ListCluster(scene);
  await cluster.restart(cluster.hosts, { logsCalls: true });
  cluster.node("n3").crash();
  await logCalls(scene, cluster);
  await cluster.restart(["n3"], { suffix: " edited" });
  await logCalls(scene, cluster);
  assert.equal(cluster.node("n3").status()?.differsFrom, cluster.leader?.host);
});

test("state machine: a growing state is reported as nearly full before it is full", async (scene) => {
  const cluster = new ListCluster(scene, { storeLimits });
  await scene.start(cluster);
  for (let sizeKib = 0; sizeKib < 37; sizeKib++) {
    await cluster.apply("fill", 1024);
    await scene.runFor(300);
  }
  await scene.runFor(15_000);
  assert.equal(eventTexts(cluster, cluster.leader?.host ?? "", /nearly full/u).length, 1);
});

test("state machine: a change that is far from the limit is measured after forty seconds", async (scene) => {
  const cluster = new ListCluster(scene);
  await scene.start(cluster);
  const sizeKb = () => Math.round((cluster.leader?.status()?.stateMachineBytes ?? -1000) / 1000);
  await cluster.apply("fill", 5000);
  await scene.runFor(41_000);
  assert.equal(sizeKb(), 5);
  await cluster.apply("drop");
  await scene.runFor(35_000);
  assert.equal(sizeKb(), 5);
  await scene.runFor(6000);
  assert.equal(sizeKb(), 0);
});
