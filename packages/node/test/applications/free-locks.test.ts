import assert from "node:assert/strict";
import { VALUE_MAX_BYTES } from "@quorate/wire";
import { type Scene, test } from "./scene.ts";

const ROUND_TRIP_MS = 200;

async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const line = { bytesPerMs: 100_000, delayUs: ROUND_TRIP_MS * 500 };
  scene.streams.links.limit("far", { up: line, down: line });
  const connect = (name: string) => scene.program(name, { endpoints: cluster.endpoints }).client;
  const [far, near] = [connect("far"), connect("near")];
  await scene.until(far.put("connected", ""));
  const roundTrips = async (acquire: () => Promise<unknown>): Promise<number> => {
    const startMs = scene.nowMs;
    assert.notEqual(await scene.until(acquire()), null);
    return Math.floor((scene.nowMs - startMs) / ROUND_TRIP_MS);
  };
  return { cluster, far, near, roundTrips };
}

test("a free lock, leadership or unused semaphore takes two round trips", async (scene) => {
  const { far, near, roundTrips } = await setUp(scene);
  await scene.until((await scene.until(near.lock("lock"))).release());
  await scene.until(near.put("lock/today", "not a contender"));
  assert.equal(await roundTrips(() => far.lock("lock")), 2);
  assert.equal(await roundTrips(() => far.campaign("election", "me")), 2);
  assert.equal(await roundTrips(() => far.semaphore("pool", 2).acquire()), 2);
  // The same name is held outside the namespace.
  assert.equal(await roundTrips(() => far.namespace("shop/").lock("lock")), 2);
  // This one reads first, so that polling a held lock writes nothing.
  assert.equal(await roundTrips(() => far.tryLock("tried")), 3);
  await assert.rejects(scene.until(near.lock("shop/lock", { timeoutMs: 500 })), {
    code: "timeout",
  });
});

test("a free lock takes two round trips in a loop too", async (scene) => {
  const { far, roundTrips } = await setUp(scene);
  for (let turn = 0; turn < 4; turn++) {
    const locking = far.lock("lock");
    assert.equal(await roundTrips(() => locking), 2);
    await scene.until((await locking).release());
  }
});

test("the queue is read if it may hold another contender", async (scene) => {
  const { far, near, roundTrips } = await setUp(scene);
  await scene.until(near.put("lock/data", "in the range of the contenders' keys"));
  await scene.until(near.semaphore("pool", 2).acquire());
  assert.equal(await roundTrips(() => far.lock("lock")), 3);
  assert.equal(await roundTrips(() => far.semaphore("pool", 2).acquire()), 3);
});

test("a contender whose reply is lost learns from its retry whether it was first", async (scene) => {
  const { cluster, far, near } = await setUp(scene);
  const held = await scene.until(near.lock("taken"));
  const { onChange } = cluster;
  const { leader } = cluster;
  let putCount = 0;
  cluster.onChange = (event) => {
    onChange(event);
    if (event.type === "put" && ++putCount === 1) scene.streams.block(leader?.host ?? "", "far");
  };
  const [free, taken] = [far.lock("free"), far.lock("taken", { timeoutMs: 5000 })];
  assert.ok(await scene.runUntil(() => putCount === 2, 1000));
  const second = near.lock("free");
  leader?.crash(true);
  const first = await scene.until(free);
  await assert.rejects(scene.until(taken), { code: "timeout" });
  await scene.until(held.release());
  await scene.until(first.release());
  assert.ok((await scene.until(second)).token > first.token);
  assert.equal(putCount, 3);
});

test("a candidate's value may be as large as any value", async (scene) => {
  const { near } = await setUp(scene);
  await scene.until(near.campaign("election", Buffer.alloc(VALUE_MAX_BYTES)));
});
