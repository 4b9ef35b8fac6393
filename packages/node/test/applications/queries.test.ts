import assert from "node:assert/strict";
import type { QueryOptions } from "@quorate/client/lib";
import { Deployment } from "../../../sim/src/applications/deployment.ts";
import { SimDevice } from "../../../sim/src/disk/sim-device.ts";
import type { NodeSettings } from "../../../sim/src/machine/node-settings.ts";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import { type Scene, test } from "./scene.ts";

const FOREVER = { waitMs: Infinity };

/** Counts commands. The query N gets the count once that is at least N. */
class Counter {
  answersQueries = true;
  count = 0;
  evaluations = 0;
  /** A result replaces the answer. */
  onQuery: () => unknown = () => undefined;
  loaded = Promise.resolve();

  apply(): Uint8Array {
    return Uint8Array.of(++this.count);
  }

  query([min = 0]: Uint8Array): unknown {
    this.evaluations += 1;
    return this.onQuery() ?? (this.count < min ? null : Uint8Array.of(this.count));
  }

  *save(): Iterable<Uint8Array> {
    yield Uint8Array.of(this.count);
  }

  async loadChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.count = -1;
    await this.loaded;
    for await (const [count = 0] of chunks) this.count = count;
  }
}

async function start(scene: Scene, settings: Partial<NodeSettings> = {}) {
  const cluster = new Deployment(scene, { name: "main", hosts: ["n1", "n2", "n3"] });
  const counters = new Map(cluster.servers.map((node) => [node, new Counter()]));
  const counterAt = (node: SimNode): Counter => counters.get(node) ?? assert.fail();
  for (const node of cluster.servers) {
    const own = { createApplication: () => counterAt(node), device: new SimDevice() };
    node.settings = { ...node.settings, ...settings, ...own };
  }
  await scene.start(cluster);
  const leader = cluster.leader ?? assert.fail("no leader");
  const follower = cluster.servers.find((node) => node !== leader) ?? assert.fail();
  const connect = (name: string) => {
    const { client } = scene.program(name, { endpoints: cluster.endpoints });
    const query = async (min: number, options: QueryOptions = {}) =>
      (await client.query(Uint8Array.of(min), options))?.[0] ?? null;
    return { client, query, add: (bytes = 1) => scene.until(client.apply(new Uint8Array(bytes))) };
  };
  const isolate = ({ id }: SimNode) =>
    scene.partition(
      id,
      cluster.hosts.filter((host) => host !== id),
    );
  return { cluster, leader, follower, counterAt, isolate, connect, ...connect("user") };
}

function times<T>(length: number, call: () => Promise<T>): Promise<Set<T>> {
  return Promise.all(Array.from({ length }, call)).then((results) => new Set(results));
}

test("a query at any member reflects the latest command, without appending a log entry", async (scene) => {
  const { cluster, leader, query, add } = await start(scene);
  for (const endpoint of cluster.endpoints) {
    const [count] = await add();
    const before = leader.view()?.lastLogIndex;
    assert.equal(await scene.until(query(0, { endpoint })), count);
    assert.equal(await scene.until(query(9, { endpoint })), null);
    assert.equal(leader.view()?.lastLogIndex, before);
  }
});

test("a partitioned member answers a query only if the client accepts stale data and the member's data is recent enough", async (scene) => {
  const { follower, isolate, connect, query, add } = await start(scene);
  isolate(follower);
  await add();
  await scene.runFor(2000);
  const endpoint = follower.address;
  const stale = { endpoint, consistency: "stale" } as const;
  const other = connect("other");
  assert.equal(await scene.until(other.query(0, stale)), 0);
  await assert.rejects(scene.until(other.query(0, { endpoint })), { code: "noLeader" });
  await assert.rejects(scene.until(other.query(0, { endpoint, maxStalenessMs: 1000 })), {
    code: "tooStale",
  });
  await assert.rejects(scene.until(query(0, stale)), { code: "behind" });
});

test("queries are answered while every disk is full", async (scene) => {
  const { cluster, query, add } = await start(scene);
  await add();
  for (const { settings, data } of cluster.servers) {
    const device = settings.device ?? assert.fail();
    device.otherProgramsBytes = device.freeBytes(data);
  }
  await scene.runFor(2000);
  await assert.rejects(add(), { code: "storageFull" });
  assert.equal(await scene.until(query(0)), 1);
  assert.equal(await scene.until(query(2, { waitMs: 3000 })), null);
});

test("an application's query method is never called unless answersQueries is set", async (scene) => {
  const { leader, counterAt, query } = await start(scene);
  counterAt(leader).answersQueries = false;
  await assert.rejects(
    scene.until(query(0, { endpoint: leader.address })),
    /needs answersQueries/u,
  );
  assert.equal(counterAt(leader).evaluations, 0);
});

test("a query handler that throws or returns the wrong type fails only that query, even if it is a long-polling query", async (scene) => {
  const { leader, counterAt, query, add } = await start(scene);
  const counter = counterAt(leader);
  const options = { ...FOREVER, endpoint: leader.address };
  for (const [fault, message] of [
    [() => JSON.parse("{"), /threw SyntaxError/u],
    [() => "text", /neither a Uint8Array/u],
    [() => Promise.reject(new Error("late")), /must be synchronous/u],
  ] as const) {
    const waiting = assert.rejects(query(9, options), { code: "invalid", message });
    await scene.runFor(100);
    counter.onQuery = fault;
    await assert.rejects(scene.until(query(0, options)), { code: "invalid", message });
    await add();
    await scene.until(waiting);
    counter.onQuery = () => undefined;
  }
  assert.equal(await scene.until(query(0, options)), 3);
});

test("while a member is loading a snapshot, it runs no queries", async (scene) => {
  const { follower, counterAt, isolate, connect, add } = await start(scene);
  const counter = counterAt(follower);
  const load = Promise.withResolvers<void>();
  counter.loaded = load.promise;
  const heal = isolate(follower);
  await scene.runFor(5000);
  for (let sent = 0; sent < 120; sent += 1) await add(500);
  await scene.runFor(5000);
  heal();
  assert.ok(await scene.runUntil(() => counter.count === -1, 10_000));
  const { query } = connect("other");
  const endpoint = follower.address;
  await assert.rejects(scene.until(query(0, { endpoint, consistency: "stale" })), {
    code: "behind",
  });
  const linearizable = query(0, { endpoint });
  await scene.runFor(100);
  assert.equal(counter.evaluations, 0);
  load.resolve();
  assert.equal(await scene.until(linearizable), 120);
});

test("a long-polling query is not re-evaluated for unrelated writes, and returns null after waitMs", async (scene) => {
  const { leader, counterAt, client, query } = await start(scene);
  await scene.until(client.put("k", "1"));
  const beganMs = scene.nowMs;
  const waiting = query(1, { waitMs: 8000, timeoutMs: 1000 });
  await scene.runFor(100);
  await scene.until(client.put("k", "2"));
  assert.equal(await scene.until(waiting), null);
  assert.equal(Math.round((scene.nowMs - beganMs) / 100), 80);
  assert.equal(counterAt(leader).evaluations, 2);
  await assert.rejects(query(1, { waitMs: -1 }), { code: "invalid" });
});

test("when a long-polling query is aborted or the client closes, the node frees the query's memory", async (scene) => {
  const { leader, counterAt, connect, query, add } = await start(scene);
  await add();
  const usedBytes = leader.servingNode?.budget.usedBytes;
  const abort = new AbortController();
  const other = connect("other");
  const ended = [
    assert.rejects(query(2, { ...FOREVER, signal: abort.signal }), { code: "canceled" }),
    assert.rejects(other.query(2, FOREVER), { code: "closed" }),
  ];
  await scene.runFor(100);
  abort.abort();
  await scene.until(Promise.all([...ended, other.client.close()]));
  await scene.runFor(100);
  assert.equal(leader.servingNode?.budget.usedBytes, usedBytes);
  const { evaluations } = counterAt(leader);
  await add();
  assert.equal(counterAt(leader).evaluations, evaluations);
});

for (const fault of ["crashed", "frozen", "partitioned", "stuck"]) {
  test(`long-polling queries, both linearizable and stale, fail over from a ${fault} member`, async (scene) => {
    const { leader, follower, isolate, connect, query } = await start(scene);
    await scene.until(query(0));
    await scene.runFor(100);
    const waiting = Promise.all([
      query(2, FOREVER),
      times(6, () => query(2, { ...FOREVER, consistency: "stale" })),
    ]);
    await scene.runFor(100);
    if (fault === "crashed") leader.crash();
    else if (fault === "frozen") leader.pause();
    else if (fault === "partitioned") isolate(leader);
    else (follower.settings.device ?? assert.fail()).capacityBytes = 0;
    const other = connect("other");
    await other.add();
    await scene.runFor(1000);
    await other.add();
    assert.deepEqual(await scene.until(waiting), [2, new Set([2])]);
  });
}

test("600 slow long-polling queries block neither their connection nor the node's event loop", async (scene) => {
  const { leader, counterAt, query, add } = await start(scene);
  await add();
  const process = leader.process ?? assert.fail();
  let [inTurn, most] = [0, 0];
  counterAt(leader).onQuery = () => {
    process.jumpClock(0.25);
    if (inTurn === 0) process.soon(() => (inTurn = 0));
    most = Math.max(most, ++inTurn);
  };
  const waiting = times(600, () => query(3, FOREVER));
  await scene.runFor(500);
  await add();
  await add();
  assert.deepEqual(await scene.until(waiting), new Set([3]));
  assert.ok(most > 1 && most < 100, `${most} evaluations in one turn`);
});

test("when long-polling queries exceed the node's memory budget, memory stays bounded and every query is still answered", async (scene) => {
  // With 2 MiB, the waiters leave room for one more request of this size only by chance.
  const memoryBudgetBytes = 4 * 1024 * 1024;
  const { leader, client, add } = await start(scene, { memoryBudgetBytes });
  await add();
  const wait = (min: number) => client.query(new Uint8Array(50_000).fill(min), FOREVER);
  const many = times(90, () => wait(3));
  await scene.runFor(500);
  const late = wait(2);
  await scene.runFor(200);
  const usedBytes = leader.servingNode?.budget.usedBytes ?? 0;
  assert.ok(
    usedBytes > memoryBudgetBytes / 4 && usedBytes < memoryBudgetBytes,
    `${usedBytes} bytes`,
  );
  await add();
  assert.equal((await scene.until(late))?.[0], 2);
  await add();
  assert.equal((await scene.until(many)).size, 90);
});

test("a cluster without a custom state machine rejects application queries immediately", async (scene) => {
  const { client } = scene.program("user", { endpoints: (await scene.cluster()).endpoints });
  await assert.rejects(scene.until(client.query("q", FOREVER)), /no custom state machine/u);
});

test("a waiting query reports a rebuild, and the next request does not", async (scene) => {
  const { cluster, client, query, add } = await start(scene);
  await add();
  const waiting = assert.rejects(query(5, FOREVER), { code: "historyChanged" });
  await scene.runFor(1000);
  cluster.rebuildEmpty();
  await scene.start(cluster);
  await scene.until(waiting, 20_000);
  assert.equal((await scene.until(client.get("a"))).found, null);
});
