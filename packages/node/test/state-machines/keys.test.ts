/* A state machine's commands write keys. */
import assert from "node:assert/strict";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import { defineStateMachine } from "@quorate/client/lib";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { type Act, ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const BUG = { code: "invalid", outcome: "notApplied", reason: "handlerFailed" };
const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * 40_000 };

async function start(scene: Scene, options?: Partial<DeploymentOptions>) {
  const cluster = new ListCluster(scene, options);
  await scene.start(cluster);
  const read = async () => {
    const { kvs, revision } = await scene.until(cluster.client.list({ prefix: "" }));
    return { revision, keys: kvs.map((kv) => `${kv.keyText()}=${kv.text()}`) };
  };
  return { cluster, read };
}

test("command keys: the last write of each key takes effect, in one revision that a watch sees and a restart keeps", async (scene) => {
  const { cluster, read } = await start(scene);
  await cluster.act(["put", "list/old", "0"]);
  const { revision } = await read();
  await cluster.act(
    ["put", "list/a", "1"],
    ["put", Buffer.from("list/a"), Buffer.from("2")],
    ["put", "list/never", ""],
    ["delete", "list/never"],
    ["delete", "list/old"],
  );
  await using watch = cluster.client.watch({ prefix: "list/" }, { startRevision: revision + 1 });
  const { value: change } = await scene.until(watch.next());
  assert.deepEqual(
    change?.events.map(({ type, kv }) => `${type} ${kv.keyText()}`),
    ["put list/a", "delete list/old"],
  );
  await cluster.act(["delete", "list/missing"]);
  await cluster.restart(cluster.hosts);
  assert.deepEqual(await read(), { revision: revision + 1, keys: ["list/a=2"] });
});

test("command keys: a command that fails, or leaves its prefixes, writes nothing", async (scene) => {
  const { cluster, read } = await start(scene);
  await scene.until(cluster.client.put("lock/a", "held"));
  const before = await read();
  const mistakes: [Act, RegExp][] = [
    [["throw"], /a bug/u],
    [["put", "list", ""], /"list" begins with none of the keyPrefixes/u],
    [["put", "x/list/a", ""], /keyPrefixes/u],
    [["delete", "lock/a"], /keyPrefixes/u],
    [["delete", ""], /keyPrefixes/u],
    [["put", "list/".padEnd(5000, "x"), ""], /a key has at most/u],
    [["put", "list/b", { a: 1 }], /text or bytes/u],
    [["put", "list/b", "", { lease: "1" }], /only option/u],
  ];
  for (const [mistake, message] of mistakes) {
    await assert.rejects(cluster.act(["put", "list/a", "1"], mistake), { ...BUG, message });
  }
  assert.deepEqual(await read(), before);
  for (const keyPrefixes of [[""], "list/", [1]]) {
    assert.throws(() => defineStateMachine({}, { keyPrefixes } as never), /keyPrefixes/u);
  }
});

test("command keys: a stale read at a lagging member sees its client's own command", async (scene) => {
  const { cluster } = await start(scene);
  const endpoint = cluster.servers.find(({ isLeader }) => !isLeader)?.address ?? assert.fail();
  const play = async (): Promise<void> => {
    for (let count = 0; count < 20; count++) {
      await cluster.list.apply("act", [["put", "list/a", String(count)]]);
      const { found } = await cluster.client.get("list/a", { consistency: "stale", endpoint });
      assert.equal(found?.text(), String(count));
    }
  };
  await scene.until(play());
});

test("command keys: a command that is resent after a failover writes once", async (scene) => {
  const { cluster } = await start(scene);
  await cluster.apply("add", "first");
  const { leader } = cluster;
  cluster.onChange = () => scene.after(0, () => leader?.crash());
  await cluster.act(["put", "list/a", "1"]);
  assert.equal(leader?.isRunning, false);
  assert.equal((await scene.until(cluster.client.get("list/a"))).found?.version, 1);
});

test("command keys: a full store refuses a put with its own reason, and takes a delete", async (scene) => {
  const { cluster, read } = await start(scene, { storeLimits });
  for (const key of ["list/a", "list/b"]) await cluster.act(["put", key, "x".repeat(700_000)]);
  await assert.rejects(cluster.act(["put", "list/c", "1"]), {
    ...BUG,
    reason: "stateFull",
    message: /its keys/u,
  });
  await assert.rejects(cluster.apply("add", "a"), { ...BUG, reason: "stateFull" });
  await cluster.act(["delete", "list/a"], ["delete", "list/b"]);
  await cluster.act(["put", "list/c", "1"]);
  assert.deepEqual((await read()).keys, ["list/c=1"]);
  assert.equal(cluster.leader?.status()?.stateMachineActivity?.handlerFailures, 0);
});

test("command keys: while old values cannot be freed, commands that write keys wait", async (scene) => {
  const { cluster } = await start(scene, { storeLimits });
  await cluster.act(["put", "list/a", ""]);
  const { store } = cluster.leader?.servingNode?.assembly ?? assert.fail();
  const snapshot = store.storeView();
  let count = 0;
  const rewrite = async (): Promise<void> => {
    for (; count < 40; count++) {
      await cluster.list.apply("act", [["put", "list/a", "x".repeat(500_000)]]);
    }
  };
  const rewritten = rewrite();
  await scene.runFor(10_000);
  assert.ok(count < 25, String(count));
  snapshot.release();
  await scene.until(rewritten);
});

test("state machine: a bad call, a bug and a stopped handler have their reasons, and only the last two count as failures", async (scene) => {
  const { cluster } = await start(scene);
  for (const [name, input] of [["unknown"], ["drop", 1], ["add", () => 1]] as const) {
    await assert.rejects(cluster.apply(name, input), { ...BUG, reason: "invalidCall" });
  }
  await assert.rejects(cluster.apply("ring", "refused"), { refusal: "no" });
  await assert.rejects(cluster.act(["throw"]), BUG);
  await assert.rejects(cluster.apply("endless"), BUG);
  assert.equal(cluster.leader?.status()?.stateMachineActivity?.handlerFailures, 2);
});

test("command keys: an object that only seems removed does not pay for keys without end", async (scene) => {
  const maxBytes = 2 ** 18;
  const cluster = new ListCluster(scene, { storeLimits: { ...storeLimits, maxBytes } });
  await scene.start(cluster);
  const point = async (): Promise<void> => {
    for (let count = 0; count < 600; count++) await cluster.apply("point", String(count));
  };
  await assert.rejects(point(), { reason: "stateFull" });
  const { store } = cluster.leader?.servingNode?.assembly ?? assert.fail();
  assert.ok(store.payloadBytes < 1.25 * maxBytes, String(store.payloadBytes));
  assert.ok(store.payloadBytes > 0.9 * maxBytes, String(store.payloadBytes));
});
