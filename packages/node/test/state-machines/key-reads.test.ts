/* Handlers read keys, in one order with all other writes to them. */
import assert from "node:assert/strict";
import { op } from "@quorate/client/lib";
import { NODE_DEFAULTS } from "../../../sim/src/machine/node-settings.ts";
import { BASE_LEVEL } from "../../src/kv/primitives/features.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { drawSteps, SLOW_MS, startKeysCluster, type Step } from "./keys-cluster.ts";
import { test } from "../applications/scene.ts";

const ONE = { hosts: ["n1"] };
const PROMPT_MS = 500;

test("key reads: pipelined commands see their own and each other's writes, as in a Map", async (scene) => {
  const { app } = await startKeysCluster(scene);
  const [random, model] = [scene.random.fork("steps"), new Map<string, string>()];
  for (let round = 0; round < 6; round++) {
    const checks = [];
    for (let n = 0; n < 50; n++) {
      const [steps, results] = drawSteps(random, model);
      checks.push(app.apply("steps", steps).then((got) => assert.deepEqual(got, results)));
      if (random.chance(0.3)) await scene.runFor(1);
    }
    await scene.until(Promise.all(checks));
  }
});

test("key reads: commands and a client's increments of one key lose no update, and neither side starves", async (scene) => {
  const { app, connect, read } = await startKeysCluster(scene);
  const rival = connect("rival");
  const counts = [0, 0];
  const endMs = scene.nowMs + 1000;
  const loop = async (side: number): Promise<void> => {
    for (; scene.nowMs < endMs; counts[side] = (counts[side] ?? 0) + 1) {
      await (side === 0
        ? app.apply("count", "k/n")
        : rival.txn({ success: [op.increment("k/n")] }));
    }
  };
  await scene.until(Promise.all([0, 0, 0, 0, 1, 1, 1, 1].map(loop)));
  assert.ok(Math.min(...counts) > 40, String(counts));
  assert.equal(Number(await read("k/n")), (counts[0] ?? 0) + (counts[1] ?? 0));
});

test("key reads: a command sees the write that waited before it, even if entries commit one by one", async (scene) => {
  const raft = { ...NODE_DEFAULTS.raft, appendEntriesMaxBytes: 1, inFlightMaxMessages: 1 };
  const { app, connect } = await startKeysCluster(scene, { raft });
  const slow = app.apply("slow", []);
  await scene.runFor(100);
  const put = connect("rival").put("k/a", "client");
  const later = app.apply("steps", [["get", "k/a"]]);
  assert.deepEqual((await scene.until(Promise.all([slow, put, later])))[2], ["client"]);
});

test("key reads: a write also waits for an outcome that is proposed again, because its caller gave it up", async (scene) => {
  const { cluster, app, client, connect, read } = await startKeysCluster(scene, ONE);
  const givenUp = app.apply("slow", [["put", "k/a", "command"]], { timeoutMs: SLOW_MS - 50 });
  // This write tells the session, and the stall keeps it from being applied before the handler ends.
  const told = assert.rejects(givenUp).then(() => client.put("other", "x"));
  await scene.runFor(100);
  const waiting = connect("rival").put("k/a", "client");
  await scene.runFor(SLOW_MS - 200);
  cluster.leader?.stallDisk(200);
  await scene.until(Promise.all([told, waiting]));
  await scene.runFor(PROMPT_MS);
  assert.equal(await read("k/a"), "client");
  assert.equal((await scene.until(client.list("k/a"))).kvs[0]?.version, 2);
});

test("key reads: a write to a module's key waits for a slow command, and no other write does", async (scene) => {
  const { app, client, read } = await startKeysCluster(scene);
  const [plain, holding] = [
    await scene.until(client.grantLease(60_000)),
    await scene.until(client.grantLease(60_000)),
  ];
  await scene.until(client.put("k/held", "x", { lease: holding.id }));
  await scene.until(client.put("k/gone", "x"));
  const slow = app.apply("slow", [
    ["get", "k/a"],
    ["get", "k/held"],
    ["get", "k/gone"],
    ["put", "k/a", "command"],
  ]);
  await scene.runFor(100);
  let doneCount = 0;
  const waiting = [
    client.put("k/a", "client"),
    holding.revoke(),
    client.deleteRange({ from: "j", to: "k/h" }),
  ];
  for (const write of waiting) void write.then(() => (doneCount += 1));
  const later = app.apply("steps", [
    ["get", "k/held"],
    ["get", "k/gone"],
  ]);
  const others = [
    client.put("k0", "x"),
    client.deleteRange({ prefix: "j" }),
    plain.revoke(),
    client.put("t", "x", { ttlMs: 9000 }),
  ];
  await scene.until(Promise.all(others), PROMPT_MS);
  assert.equal(doneCount, 0);
  assert.deepEqual(await scene.until(slow), ["undefined", "x", "x", "undefined"]);
  assert.deepEqual(await scene.until(later), ["undefined", "undefined"]);
  assert.deepEqual([doneCount, await read("k/a")], [3, undefined]);
});

test("key reads: the end of a TTL waits for a command that has read its key, and other keys expire meanwhile", async (scene) => {
  const { app, client, run, read } = await startKeysCluster(scene);
  await scene.until(client.put("k/client", "x", { ttlMs: 2000 }));
  await scene.until(client.put("other", "x", { ttlMs: 2000 }));
  await run(["put", "k/command", "x", { ttlMs: 2000 }]);
  const slow = app.apply("slow", [
    ["get", "k/client"],
    ["get", "k/command"],
  ]);
  await scene.runFor(SLOW_MS - 200);
  assert.deepEqual(
    [await read("other"), await read("k/client"), await read("k/command")],
    [undefined, "x", "x"],
  );
  assert.deepEqual(await scene.until(slow), ["x", "x"]);
  assert.deepEqual(await run(["range", { prefix: "k/" }]), [""]);
});

test("command TTLs: a key ends on time, outlives its leader, and loses its TTL by a plain put", async (scene) => {
  const { cluster, client, run, read, leader } = await startKeysCluster(scene);
  await run(
    ["put", "k/short", "x", { ttlMs: 5000 }],
    ["put", "k/stays", "x", { ttlMs: 5000 }],
    ["put", "k/twice", "x", { ttlMs: 5000 }],
    ["put", "k/twice", "y"],
  );
  await run(["put", "k/stays", "y"]);
  for (let first = 0; first < 1000; first += 100) {
    await run(
      ...Array.from({ length: 100 }, (_, n): Step => [
        "put",
        `k/${first + n}`,
        "",
        { ttlMs: 3_600_000 + 1000 * (first + n) },
      ]),
    );
  }
  assert.equal(leader().store.leaseCount, 0);
  const leftMs = (await scene.until(client.expiresInMs("k/0"))) ?? 0;
  assert.ok(leftMs > 3_599_000 && leftMs <= 3_600_000, String(leftMs));
  await scene.runFor(4000);
  assert.equal(await read("k/short"), "x");
  cluster.leader?.crash();
  await scene.runFor(6000);
  assert.deepEqual(
    [await read("k/short"), await read("k/stays"), await read("k/twice")],
    [undefined, "y", "y"],
  );
  for (const options of [{ ttlMs: 60 }, { ttl: 5000 }, 5000]) {
    await assert.rejects(run(["put", "k/a", "x", options]), /ttlMs/u);
  }
});

const KEEP = { keepTtl: true };

test("command TTLs: keepTtl and expiresInMs see writes in flight, and a client's time or lease", async (scene) => {
  const { app, client, run } = await startKeysCluster(scene);
  const record = async (key: string) => (await scene.until(client.list(key))).kvs[0];
  const lease = await scene.until(client.grantLease(60_000, { keepAlive: false }));
  await scene.until(client.put("k/leased", "old", { lease: lease.id }));
  await scene.until(client.put("k/timed", "old", { ttlMs: 40_000 }));
  const timed = await record("k/timed");
  const keys = ["k/leased", "k/timed", "k/new"];
  const touch = keys.flatMap((key): Step[] => [
    ["put", key, "new", KEEP],
    ["expiresInMs", key],
  ]);
  const calls: Step[][] = [[["put", "k/new", "old", { ttlMs: 20_000 }]], touch, touch];
  const replies = await scene.until(Promise.all(calls.map((steps) => app.apply("steps", steps))));
  const asked = await scene.until(
    app.query(
      "steps",
      keys.map((key) => ["expiresInMs", key]),
    ),
  );
  for (const results of [...replies.slice(1), asked ?? []]) {
    const seconds = results
      .filter((one) => one !== "undefined")
      .map((ms) => Math.ceil(Number(ms) / 1000));
    assert.deepEqual(seconds, [60, 40, 20]);
  }
  assert.equal((await record("k/leased"))?.lease, lease.id);
  assert.equal((await record("k/timed"))?.expiresAtMs, timed?.expiresAtMs);
  await scene.runFor(20_000 + PROMPT_MS);
  assert.deepEqual(await run(["range", { prefix: "k/" }]), ["k/leased,new k/timed,new"]);
});

test("command TTLs: while data format 15 is held, they share leases, and keepTtl waits for the finish", async (scene) => {
  const { client, run, read, leader } = await startKeysCluster(scene, { heldAtLevel: BASE_LEVEL });
  const put = (key: string): Step => ["put", key, "x", { ttlMs: 20_000 }];
  assert.deepEqual(await run(put("k/old"), ["expiresInMs", "k/old"]), ["undefined", "20000"]);
  await assert.rejects(run(["put", "k/old", "y", KEEP]), /data format 16: .* finish-upgrade/u);
  await scene.until(client.finishUpgrade());
  await run(put("k/new"), ["put", "k/old", "y", KEEP]);
  const { store } = leader();
  assert.deepEqual([store.leaseCount, store.expiringKeyCount, await read("k/old")], [1, 1, "y"]);
  await scene.runFor(21_000 + PROMPT_MS);
  assert.equal(store.keyCount, 0);
});

test("key reads: a query that waits runs again for a client's put and an expiry, and not for other keys", async (scene) => {
  const { app, client, begun } = await startKeysCluster(scene, ONE);
  const waiting = app.query("value", "k/job", { waitMs: 20_000 });
  await scene.runFor(100);
  const runCount = (): number => begun.filter((name) => name === "value").length;
  const countBefore = runCount();
  await scene.until(client.put("other", "x"));
  await scene.runFor(100);
  assert.equal(runCount(), countBefore);
  await scene.until(client.put("k/brief", "x", { ttlMs: 2000 }));
  assert.equal(
    await scene.until(app.query("isGone", "k/brief", { waitMs: 20_000 }), 2000 + PROMPT_MS),
    true,
  );
  await scene.until(client.put("k/job", "ready"));
  assert.equal(await scene.until(waiting, PROMPT_MS), "ready");
});

for (const isOutrun of [false, true]) {
  test(`key reads: a query ${isOutrun ? "whose revision is lost is asked again" : "keeps its revision through a compaction"}`, async (scene) => {
    const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: 8 * 2 ** 20 };
    const { app, client, leader } = await startKeysCluster(scene, { ...ONE, storeLimits });
    await scene.until(client.put("k/a", "old"));
    const runner = leader().stateMachine?.processes ?? assert.fail();
    const run = runner.run.bind(runner);
    let begin: (() => void) | undefined;
    runner.run = (batch, done) => {
      if (batch.kind === "command" || begin !== undefined) run(batch, done);
      else begin = () => run(batch, done);
    };
    const answer = app.query("value", "k/a");
    assert.ok(await scene.runUntil(() => begin !== undefined, PROMPT_MS));
    for (let n = 0; n < (isOutrun ? 12 : 2); n++) {
      await scene.until(client.put("large", "x".repeat(1_000_000)));
      const { revision } = await scene.until(client.put("k/a", "new"));
      await scene.until(client.compact(revision));
    }
    begin?.();
    assert.equal(await scene.until(answer), isOutrun ? "new" : "old");
    assert.equal(leader().status().stateMachineActivity?.handlerFailures, 0);
  });
}

test("key reads: a full store takes the commands that make nothing larger", async (scene) => {
  const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: 100_000, roomBytes: 100_000 };
  const { client, run } = await startKeysCluster(scene, { ...ONE, storeLimits });
  const value = "x".repeat(1000);
  await run(["put", "k/a", value], ["put", "k/b", "9"], ["put", "k/c", value]);
  await scene.until(client.put("ballast", "x".repeat(200_000)));
  await run(["put", "k/a", value], ["put", "k/b", "8"]);
  await run(["delete", "k/a"], ["put", "k/d", value]);
  for (const step of [
    ["put", "k/new", ""],
    ["put", "k/b", "10"],
    ["put", "k/c", `${value}x`],
  ] as Step[]) {
    await assert.rejects(run(step), { reason: "stateFull" });
  }
  await assert.rejects(run(["delete", "k/missing"], ["put", "k/new", ""]), { reason: "stateFull" });
});

test("key reads: in a store that is just full, a number may gain digits, but only for so long", async (scene) => {
  const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: 100_000, roomBytes: 100_000 };
  const { client, run } = await startKeysCluster(scene, { ...ONE, storeLimits });
  await run(["put", "k/a", "9"]);
  await scene.until(client.put("ballast", "x".repeat(102_000)));
  await run(["put", "k/a", "1000"]);
  await assert.rejects(run(["put", "k/a", "x".repeat(100)]), { reason: "stateFull" });
  await assert.rejects(run(["put", "k/b", ""]), { reason: "stateFull" });
  let length = 4;
  await assert.rejects(
    async () => {
      for (; length < 5000; length += 16) await run(["put", "k/a", "x".repeat(length)]);
    },
    { reason: "stateFull" },
  );
  assert.ok(length > 100 && length < 1000, String(length));
});
