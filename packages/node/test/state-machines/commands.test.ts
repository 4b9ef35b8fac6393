import assert from "node:assert/strict";
import { readReplyStatus, STATE_QUOTA_FACTOR } from "@quorate/wire";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { SimDevice } from "../../../sim/src/disk/sim-device.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const FAILED = { code: "invalid", outcome: "notApplied" };
const QUOTA_BYTES = 40_000;
const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * QUOTA_BYTES };

async function start(scene: Scene, options?: Partial<DeploymentOptions>): Promise<ListCluster> {
  const cluster = new ListCluster(scene, options);
  await scene.start(cluster);
  await cluster.apply("add", "first");
  return cluster;
}

test("state machine: commands that are not awaited keep their order, across batches and around one of several entries", async (scene) => {
  const cluster = await start(scene);
  const items = Array.from({ length: 300 }, (_, at) => (at === 100 ? 600_000 : `item ${at}`));
  const calls = items.map((item) =>
    cluster.list.apply(typeof item === "number" ? "fill" : "add", item),
  );
  assert.deepEqual(
    await scene.until(Promise.all(calls)),
    items.map((_, at) => at + 2),
  );
  await cluster.assertItems(["first", ...items]);
});

test("state machine: an endless command runs once and fails alone, while puts and queries go on", async (scene) => {
  const cluster = await start(scene);
  const { list, client } = cluster;
  const term = cluster.leader?.view()?.currentTerm;
  const calls = Promise.all([
    list.apply("add", "before"),
    assert.rejects(list.apply("endless"), { ...FAILED, message: /endless failed/u }),
    list.apply("add", "after"),
  ]);
  await scene.runFor(1000);
  await scene.until(Promise.all([client.put("k", "v"), list.query("at", 0)]), 200);
  await scene.until(calls, 16_000);
  await cluster.assertItems(["first", "before", "after"]);
  assert.equal(cluster.begun.filter((name) => name === "endless").length, 1);
  assert.equal(cluster.leader?.view()?.currentTerm, term);
});

test("state machine: an endless command is not run again when its client reconnects and resends it", async (scene) => {
  const cluster = await start(scene);
  const failed = assert.rejects(cluster.list.apply("endless"), FAILED);
  await scene.runFor(1000);
  for (const connection of scene.streams.holdConnections("app")) connection.reset();
  await scene.until(failed, 16_000);
  assert.equal(cluster.begun.filter((name) => name === "endless").length, 1);
});

test("state machine: an endless query fails, holds up no command, and later queries see the whole state", async (scene) => {
  const cluster = await start(scene);
  const failed = assert.rejects(
    cluster.list.query("endless", undefined, { endpoint: cluster.leader?.address }),
    FAILED,
  );
  await scene.runFor(1000);
  await scene.until(cluster.list.apply("add", "second"), 200);
  await scene.until(failed, 16_000);
  await cluster.assertItems(["first", "second"]);
});

test("state machine: a waiting query is answered at every member by the commit, and not by the leader's draft", async (scene) => {
  const cluster = await start(scene);
  const { list, endpoints } = cluster;
  assert.equal(await scene.until(list.query("at", 1, { waitMs: 100 })), null);
  const answers: unknown[] = [];
  const waiting = endpoints.map(async (endpoint) =>
    answers.push(await list.query("at", 1, { endpoint, waitMs: Infinity })),
  );
  await scene.runFor(200);
  for (const server of cluster.servers) server.stallDisk(300);
  const added = list.apply("add", "second");
  await scene.runFor(100);
  assert.equal(cluster.begun.at(-1), "add");
  const atLeader = { endpoint: cluster.leader?.address, consistency: "stale" } as const;
  assert.equal(await scene.until(list.query("at", 1, atLeader)), null);
  assert.deepEqual(answers, []);
  await scene.until(Promise.all([added, ...waiting]), 1000);
  assert.deepEqual(answers, ["second", "second", "second"]);
});

test("state machine: a new cluster takes commands as soon as a majority runs, and its last founder gets them", async (scene) => {
  const cluster = new ListCluster(scene);
  await cluster.restart(["n1", "n2"]);
  assert.equal(await cluster.apply("add", "early"), 1);
  await cluster.restart(["n3"]);
  await cluster.assertItems(["early"]);
});

test("state machine: a session from before the last founder started carries its first command through a failover", async (scene) => {
  const cluster = new ListCluster(scene);
  await cluster.restart(["n1", "n2"]);
  await scene.until(cluster.client.put("k", "v"));
  await cluster.restart(["n3"]);
  const first = cluster.list.apply("slow");
  assert.ok(await scene.runUntil(() => cluster.begun.includes("slow"), 1000));
  cluster.leader?.crash();
  assert.equal(await scene.until(first), 1);
});

test("state machine: a state at the quota stops growing and stops puts, until a command shrinks it", async (scene) => {
  const cluster = await start(scene, { storeLimits });
  const put = () => scene.until(cluster.client.put("k", "v", { timeoutMs: 500 }));
  await assert.rejects(cluster.apply("fill", QUOTA_BYTES), {
    ...FAILED,
    message: /split the work/u,
  });
  await cluster.apply("fill", QUOTA_BYTES - 1000);
  await scene.runFor(1000);
  await put();
  await cluster.apply("fill", 2000);
  await scene.runFor(1000);
  await assert.rejects(cluster.apply("add", "more"), { ...FAILED, message: /store-max-bytes/u });
  await assert.rejects(put(), { outcome: "notApplied", message: /shrink the state machine/u });
  await cluster.apply("drop");
  await scene.runFor(1000);
  await put();
  await cluster.apply("add", "again");
  await cluster.assertItems(["first", QUOTA_BYTES - 1000, "again"]);
});

test("state machine: a put right after the command that made room waits for the state to be measured", async (scene) => {
  const cluster = await start(scene, { storeLimits });
  await cluster.apply("fill", QUOTA_BYTES - 1000);
  await cluster.apply("fill", 2000);
  await scene.runFor(1000);
  await assert.rejects(scene.until(cluster.client.put("k", "v"), 100), { reason: "storeQuota" });
  await cluster.apply("drop");
  await scene.until(cluster.client.put("k", "v"));
});

test("state machine: a full store refuses a put for good while commands keep changing the state", async (scene) => {
  const cluster = await start(scene, { storeLimits });
  await cluster.apply("rewrite", QUOTA_BYTES / 2);
  await scene.runFor(20_000);
  await scene.until(cluster.client.put("ballast", "x".repeat(0.6 * storeLimits.maxBytes)));
  let isBusy = true;
  const keepBusy = async (): Promise<void> => {
    while (isBusy) await cluster.list.apply("rewrite", QUOTA_BYTES / 2);
  };
  const busy = keepBusy();
  await scene.runFor(100);
  for (let round = 0; round < 3; round++) {
    await assert.rejects(scene.until(cluster.client.put("k", "v"), 3000), { reason: "storeQuota" });
  }
  isBusy = false;
  await scene.until(busy);
});

test("state machine: a store that keys have filled does not blame a small state", async (scene) => {
  const cluster = await start(scene, { storeLimits });
  await scene.until(cluster.client.put("k", "x".repeat(storeLimits.maxBytes - 2)));
  await assert.rejects(scene.until(cluster.client.put("k", "v")), { message: /\): delete keys;/u });
});

test("state machine: keys that fill the quota stop the state from growing, until they are deleted", async (scene) => {
  const cluster = await start(scene, { storeLimits });
  await scene.until(cluster.client.put("k", "x".repeat(storeLimits.maxBytes)));
  await assert.rejects(cluster.apply("add", "more"), { ...FAILED, message: /store-max-bytes/u });
  await scene.until(cluster.client.delete("k"));
  await cluster.apply("add", "again");
  await cluster.assertItems(["first", "again"]);
});

test("state machine: a command whose handler outlasts the disk's space is refused, and leaves nothing in the draft", async (scene) => {
  const device = new SimDevice();
  const cluster = await start(scene, { hosts: ["n1"], device });
  const refused = assert.rejects(cluster.list.apply("slow"), {
    code: "storageFull",
    outcome: "notApplied",
  });
  assert.ok(await scene.runUntil(() => cluster.begun.includes("slow"), 1000));
  device.otherProgramsBytes = device.capacityBytes - 100_000;
  await scene.until(refused, 31_000);
  await cluster.assertItems(["first"]);
  device.otherProgramsBytes = 0;
  assert.equal(await cluster.apply("add", "second"), 2);
  await cluster.assertItems(["first", "second"]);
});

test("state machine: lead() goes on after its job met a full state, and ends at a bug", async (scene) => {
  const { client, list } = await start(scene, { storeLimits });
  await scene.until(client.put("k", "x".repeat(storeLimits.maxBytes - 2000)));
  await scene.until(client.put("filler", "x"));
  const reasons: unknown[] = [];
  const job = async (): Promise<void> => {
    if (reasons.length > 0) await list.apply("act", [["throw"]]);
    await client.put("filler", "x".repeat(4000));
    try {
      await list.apply("add", "more");
    } finally {
      await client.delete("filler");
    }
  };
  const onError = (error: Error) => void reasons.push(Reflect.get(error, "reason"));
  await assert.rejects(scene.until(client.lead("job", "a", job, { onError })), {
    reason: "handlerFailed",
  });
  assert.deepEqual(reasons, ["stateFull"]);
});

test("state machine: a call in JSON is refused if an integer would be rounded", async (scene) => {
  const { client } = await start(scene);
  const statusOf = async (reply: Promise<Uint8Array | null>) =>
    readReplyStatus((await scene.until(reply)) ?? assert.fail());
  for (const id of ["1234567890123456789", "1234567890123456800", "[-9007199254740993]"]) {
    assert.equal(await statusOf(client.apply(`add ${id}`)), "invalid");
    assert.equal(await statusOf(client.query(`at ${id}`)), "invalid");
  }
  for (const id of [
    "9007199254740991",
    '"1234567890123456789"',
    "0.12345678901234567890",
    "1e30",
  ]) {
    assert.equal(await statusOf(client.apply(`add ${id}`)), "ok");
  }
  assert.equal(await scene.until(client.application().apply("add", 2n ** 63n + 1n)), 6);
});
