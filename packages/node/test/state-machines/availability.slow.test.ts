import assert from "node:assert/strict";
import { it } from "node:test";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import { defineStateMachine } from "@quorate/client/lib";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const QUOTA_BYTES = 32_000;
const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * QUOTA_BYTES };

/** A cluster whose state takes 2 s to load, and has been loaded for commands. */
async function start(scene: Scene): Promise<ListCluster> {
  const cluster = new ListCluster(scene, { storeLimits });
  await cluster.restart(["n1", "n2", "n3"], { loadMs: 2000 });
  await cluster.apply("add", "first");
  await scene.runFor(5000);
  cluster.loads.length = 0;
  return cluster;
}

async function causeMerges(cluster: ListCluster): Promise<void> {
  for (let n = 0; n < 10; n++) {
    await cluster.apply("fill", 15_000);
    await cluster.apply("drop");
  }
}

/** Returns the host that led before. */
async function moveLeader(scene: Scene, cluster: ListCluster, to?: string): Promise<string> {
  const from = cluster.leader?.host ?? assert.fail();
  await scene.until(cluster.client.moveLeader(to ?? (from === "n1" ? "n2" : "n1")));
  return from;
}

test("warm copies: neither a new leader nor a returning one loads the state", async (scene) => {
  const cluster = await start(scene);
  await causeMerges(cluster);
  const former = await moveLeader(scene, cluster);
  await causeMerges(cluster);
  await moveLeader(scene, cluster, former);
  assert.equal(await cluster.apply("add", "second"), 2);
  cluster.leader?.crash();
  assert.equal(await cluster.apply("add", "third"), 3);
  assert.deepEqual(cluster.loads, []);
});

test("warm copies: a leader that is deposed during a command loads the state before it leads again", async (scene) => {
  const cluster = await start(scene);
  const slow = cluster.list.apply("slow");
  await scene.runFor(100);
  const former = await moveLeader(scene, cluster);
  assert.equal(await scene.until(slow), 2);
  await scene.runFor(3000);
  assert.deepEqual(cluster.loads, [former]);
  await moveLeader(scene, cluster, former);
  assert.equal(await scene.until(cluster.list.apply("add", "third"), 500), 3);
});

test("warm copies: the queries' copy is loaded once, although effects are merged during and after its load", async (scene) => {
  const cluster = await start(scene);
  const ask = () => cluster.list.query("at", 0, { endpoint: cluster.node("n2").address });
  const first = ask();
  await causeMerges(cluster);
  await scene.until(first);
  // These are more effects than a member keeps for a copy that lags.
  for (let n = 0; n < 32; n++) await causeMerges(cluster);
  assert.equal(await scene.until(ask()), "first");
  assert.deepEqual(cluster.loads, ["n2"]);
});

test("warm copies: a load that fails is repeated after a pause", async (scene) => {
  const cluster = await start(scene);
  const follower = cluster.leader?.host === "n1" ? "n2" : "n1";
  await cluster.restart([follower], { loadMs: "exits" });
  await causeMerges(cluster);
  assert.deepEqual(cluster.loads, [follower]);
  await scene.runFor(31_000);
  assert.deepEqual(cluster.loads, [follower, follower]);
});

for (const way of ["closes", "goes on writing"]) {
  test(`a caller that gives up a command and ${way} causes no load, whenever it does so`, async (scene) => {
    const cluster = await start(scene);
    for (const timeoutMs of [1000, ...Array.from({ length: 16 }, (_, n) => 2992 + n)]) {
      const { client } = scene.program(`visitor${timeoutMs}`, { endpoints: cluster.endpoints });
      await scene.until(client.put("k", "v"));
      const length = (await cluster.apply("add", "before")) as number;
      const left = client
        .application()
        .apply("slow", undefined, { timeoutMs })
        .catch<unknown>(() => (way === "closes" ? client.close() : client.put("k", "w")));
      await scene.runFor(100);
      const others = [cluster.list.apply("add", "a"), cluster.list.apply("add", "b")];
      assert.deepEqual(await scene.until(Promise.all(others)), [length + 2, length + 3]);
      await scene.until(left);
    }
    assert.deepEqual(cluster.loads, []);
  });
}

test("allowWhenFull: a state that is far beyond its limit has the whole reserve, and removals refill it", async (scene) => {
  const cluster = await start(scene);
  await cluster.apply("claim", 30_000);
  await cluster.apply("claim", 30_000);
  await scene.runFor(1000);
  await assert.rejects(cluster.apply("fill", 1), /declare it with \{ allowWhenFull: true \}/u);
  for (let round = 0; round < 2; round++) {
    await cluster.apply("claim", 1990);
    await scene.runFor(1000);
    await assert.rejects(cluster.apply("claim", 1), {
      outcome: "notApplied",
      message: /has 2 of 2000 left/u,
    });
    await cluster.apply("drop");
  }
  await cluster.apply("claim", 1990);
  const former = await moveLeader(scene, cluster);
  await cluster.apply("drop");
  await moveLeader(scene, cluster, former);
  await cluster.apply("claim", 1990);
});

test("a full state stops growing by objects that only seem to be removed, and can still be emptied", async (scene) => {
  const cluster = await start(scene);
  await cluster.apply("claim", 20_000);
  await cluster.apply("claim", 20_000);
  const grow = async (): Promise<void> => {
    await scene.runFor(1000);
    await cluster.apply("hold");
    await cluster.apply("swap", 1500);
  };
  for (let round = 0; round < 3; round++) await grow();
  await assert.rejects(grow(), /it would grow the state/u);
  await cluster.apply("claim", 1000);
  for (let round = 0; round < 2; round++) await cluster.apply("drop");
  await grow();
});

test("a merge that has failed is repeated soon, however small its effects", async (scene) => {
  const cluster = new ListCluster(scene);
  await scene.start(cluster);
  for (let round = 0; round < 6; round++) await cluster.apply("fill", 900_000);
  await scene.runFor(70_000);
  const runner =
    cluster.leader?.servingNode?.assembly.stateMachine?.processes.sideJobs ?? assert.fail();
  let hasFailed = false;
  runner.merge = (_state, done) => {
    hasFailed = Reflect.deleteProperty(runner, "merge");
    done(new Error("EMFILE"));
  };
  await cluster.apply("add", "a");
  assert.ok(await scene.runUntil(() => hasFailed, 70_000));
  await assert.rejects(cluster.apply("add", "b"), /it would grow the state/u);
  await scene.runFor(1000);
  await cluster.apply("add", "b");
});

it("allowWhenFull: it follows a handler with or without a schema, and a misspelling is an error", () => {
  const machine = defineStateMachine({});
  machine.command("a", Boolean, { allowWhenFull: true }).command("b", String, Boolean, undefined);
  for (const options of [{ allowIfFull: true }, { allowWhenFull: 1 }, true]) {
    assert.throws(
      () => machine.command("a", Boolean, options as never),
      /takes only \{ allowWhenFull/u,
    );
  }
  assert.throws(() => machine.command("a", String, undefined as never), /needs a handler/u);
});
