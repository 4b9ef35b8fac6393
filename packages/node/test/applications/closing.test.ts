import assert from "node:assert/strict";
import { once } from "node:events";
import { QuorateClient } from "@quorate/client/lib";
import type { Address, ByteStream, StackTimer } from "@quorate/wire/net";
import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimStack } from "../../../sim/src/network/sim-stack.ts";
import { OUTAGES } from "./outage-kinds.ts";
import { type Scene, test } from "./scene.ts";

const ABOUT_A_SECOND_MS = 1100;

/** Tracks the sockets and timers that would keep a real process alive. */
class TrackingStack extends SimStack {
  readonly handles = new Set<object>();

  override connect(address: Address): ByteStream {
    const socket = super.connect(address);
    this.handles.add(socket);
    socket.once("close", () => this.handles.delete(socket));
    return socket;
  }

  override after(delayMs: number, fn: () => void): StackTimer {
    const handle = { delayMs, fn };
    const unref = (): void => void this.handles.delete(handle);
    const timer = super.after(delayMs, () => {
      unref();
      fn();
    });
    this.handles.add(handle);
    const cancel = (): void => {
      unref();
      timer.cancel();
    };
    return { cancel, unref };
  }
}

function trackedClient(scene: Scene, endpoints: readonly string[]) {
  const process = new SimProcess(scene.scheduler, 1, () => undefined);
  const stack = new TrackingStack(scene.streams, "busy", process);
  const random = (): number => scene.random.below(2 ** 32) / 2 ** 32;
  const platform = { stack, random, newBootId: () => "busy" };
  return { client: new QuorateClient({ endpoints }, platform), stack };
}

/** A program that uses every kind of long-lived resource. */
async function busyProgram(scene: Scene, endpoints: readonly string[]) {
  const { client, stack } = trackedClient(scene, endpoints);
  const held = await scene.until(
    Promise.all([
      client.lock("lock"),
      client.semaphore("permit", 2).acquire(),
      client.campaign("election", ""),
      client.register("web", ""),
      client.mirror({ prefix: "" }),
      client.discover("web"),
      client.grantLease(10_000).then(async (lease) => {
        await client.put("leased", "", { lease });
        return lease;
      }),
    ]),
  );
  const pending: Promise<unknown>[] = [
    client.lead("lead", "", ({ signal }) => once(signal, "abort")),
    client.lock("lock-of-another"),
    client.watch("quiet").next(),
    client.observe("nobody").next(),
  ];
  for (const call of pending) call.catch(() => undefined);
  await scene.runFor(500);
  /** As at the end of a block with `await using`. */
  const dispose = async (): Promise<void> => {
    for (const each of [...held, client]) await each[Symbol.asyncDispose]();
  };
  return { client, stack, pending, dispose };
}

async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const other = scene.program("other", { endpoints: cluster.endpoints }).client;
  const othersLock = await scene.until(other.lock("lock-of-another"));
  return { cluster, other, othersLock, ...(await busyProgram(scene, cluster.endpoints)) };
}

for (const [state, takeAway] of Object.entries(OUTAGES)) {
  for (const way of ["close", "await using"]) {
    test(`client shutdown: ${way} finishes in about a second while the cluster is ${state}`, async (scene) => {
      const { cluster, client, stack, pending, dispose } = await setUp(scene);
      takeAway(cluster);
      const unlimited = { timeoutMs: Infinity };
      const inFlight = Promise.allSettled([
        ...pending,
        client.get("k", unlimited),
        client.put("k", Buffer.alloc(100_000), unlimited),
        client.withLock("other", () => 1),
      ]);
      await scene.runFor(50);
      await scene.until(way === "close" ? client.close() : dispose(), ABOUT_A_SECOND_MS);
      await scene.until(inFlight, 20);
      // A socket lingers, so that the node can read the last requests.
      await scene.runFor(ABOUT_A_SECOND_MS);
      assert.deepEqual([...stack.handles], []);
    });
  }
}

test("client shutdown: leaving an 'await using' block releases held locks and leases at once while the cluster is up", async (scene) => {
  const { other, othersLock, stack, dispose } = await setUp(scene);
  await scene.until(othersLock.release());
  await scene.until(dispose(), 300);
  const { kvs } = await scene.until(other.list({ prefix: "" }));
  // The program never disposed of the lock that it was waiting for.
  assert.deepEqual(
    kvs.map((record) => record.keyText().split("/")[0]),
    ["lock-of-another"],
  );
  await scene.runFor(100);
  assert.deepEqual([...stack.handles], []);
});

test("a lock disposed during an outage is still released once the cluster returns", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("holder", { endpoints: cluster.endpoints });
  const lock = await scene.until(client.lock("l", { ttlMs: 60_000 }));
  cluster.stop();
  await scene.until(Promise.resolve(lock[Symbol.asyncDispose]()), ABOUT_A_SECOND_MS);
  await scene.start(cluster);
  const next = await scene.until(client.lock("l"), 1000);
  // The outage is over, so disposal waits for the reply again.
  await scene.until(Promise.resolve(next[Symbol.asyncDispose]()));
  assert.equal(await scene.until(client.leader("l")), null);
});

test("the retries of failed releases let the process exit, and end when the client is closed", async (scene) => {
  const cluster = await scene.cluster();
  const { client, stack } = trackedClient(scene, cluster.endpoints);
  const locks = await scene.until(
    Promise.all(["a", "b", "c", "d"].map((name) => client.lock(name, { ttlMs: 60_000 }))),
  );
  cluster.stop();
  const isIdle = (): boolean => stack.handles.size === 0;
  const releases = locks.map((lock, at) => lock.release({ timeoutMs: 100 + 700 * at }));
  await scene.until(Promise.all(releases.map((release) => assert.rejects(release))));
  for (let round = 0; round < 3; round++) {
    assert.ok(await scene.runUntil(isIdle, 2100), "something keeps the process alive");
    await scene.runFor(1100);
  }
  await scene.until(client.close());
  await scene.start(cluster);
  await scene.runFor(5000);
  const other = scene.program("other", { endpoints: cluster.endpoints }).client;
  assert.equal((await scene.until(other.leases())).length, locks.length);
});

test("a process can exit as soon as its release has failed", async (scene) => {
  const cluster = await scene.cluster();
  const { client, stack } = trackedClient(scene, cluster.endpoints);
  const lock = await scene.until(client.lock("l", { ttlMs: 60_000 }));
  cluster.stop();
  await scene.until(assert.rejects(lock.release({ timeoutMs: 300 })));
  assert.ok(await scene.runUntil(() => stack.handles.size === 0, 50));
});

test("the retries of two clients pause together, so that their process can exit", async (scene) => {
  const cluster = await scene.cluster();
  const programs = [0, 1].map(() => trackedClient(scene, cluster.endpoints));
  const locks = await scene.until(
    Promise.all(programs.map(({ client }, at) => client.lock(`l${at}`, { ttlMs: 60_000 }))),
  );
  cluster.stop();
  const releases = locks.map((lock, at) => lock.release({ timeoutMs: 100 + 1500 * at }));
  await scene.until(Promise.all(releases.map((release) => assert.rejects(release))));
  await scene.runFor(5000);
  const isIdle = (): boolean => programs.every(({ stack }) => stack.handles.size === 0);
  assert.ok(await scene.runUntil(isIdle, 2100));
});
