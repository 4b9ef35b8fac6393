import assert from "node:assert/strict";
import { once } from "node:events";
import type { Holding, Permit, QuorateClient, RequestError } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function twoClients(scene: Scene): Promise<[QuorateClient, QuorateClient]> {
  const { endpoints } = await scene.cluster({ hosts: ["n1"] });
  return [scene.program("a", { endpoints }).client, scene.program("b", { endpoints }).client];
}

async function countKeys(scene: Scene, client: QuorateClient): Promise<number> {
  return (await scene.until(client.list({ prefix: "m/" }))).kvs.length;
}

test("tryLock: acquires a free lock, and returns null without writing if the lock is held", async (scene) => {
  const [a, b] = await twoClients(scene);
  const lock = await scene.until(a.tryLock("m"));
  assert.ok(lock !== null);
  assert.equal(await scene.until(b.tryLock("m"), 100), null);
  assert.equal((await scene.until(b.get("m"))).revision, lock.token);
  await scene.until(lock.release());
  assert.ok(((await scene.until(b.tryLock("m")))?.token ?? 0) > lock.token);
});

test("tryLock: exactly one of several concurrent calls wins, and the others leave no key or lease", async (scene) => {
  const [a, b] = await twoClients(scene);
  const locks = await scene.until(Promise.all([a, b, a, b].map((one) => one.tryLock("m"))));
  assert.equal(locks.filter((lock) => lock !== null).length, 1);
  assert.equal(await countKeys(scene, a), 1);
  assert.equal((await scene.until(a.leases())).length, 1);
});

test("tryLock: fails within the client's timeout if the cluster is unreachable", async (scene) => {
  const { client } = scene.program("a", { endpoints: ["n1:7001"], timeoutMs: 500 });
  await scene.until(assert.rejects(client.tryLock("m"), { code: "unreachable" }), 1000);
});

test("withLock: passes on the callback's result or error, and releases the lock", async (scene) => {
  const [a, b] = await twoClients(scene);
  const seen: Holding[] = [];
  const result = a.withLock("m", async (holding) => {
    seen.push(holding);
    return [holding.signal.aborted, await b.tryLock("m"), (await b.leader("m"))?.createRevision];
  });
  assert.deepEqual(await scene.until(result), [false, null, seen[0]?.token]);
  assert.equal(seen[0]?.signal.aborted, true);
  const failure = new Error("no paper");
  const failing = a.withLock("m", () => {
    throw failure;
  });
  await scene.until(assert.rejects(failing, (error) => error === failure));
  assert.equal(await countKeys(scene, a), 0);
});

test("withLock: rejects if the lock was lost, whether or not the callback noticed", async (scene) => {
  const [a, b] = await twoClients(scene);
  const lost = { code: "leaseNotFound", outcome: "unknown", message: /the lock "m" was lost/u };
  const unaware = a.withLock("m", ({ key }) => b.delete(key));
  await scene.until(assert.rejects(unaware, lost));

  const stopped = new Error("stopped");
  const aware = a.withLock("m", async ({ key, signal }) => {
    await Promise.all([once(signal, "abort"), b.delete(key)]);
    throw stopped;
  });
  await scene.until(assert.rejects(aware, { ...lost, cause: stopped }));

  const closed = a.withLock("m", () => a.close());
  await scene.until(assert.rejects(closed, lost));
});

test("semaphore: grants at most `limit` permits at a time, in order of arrival", async (scene) => {
  const clients = await twoClients(scene);
  const held: Permit[] = [];
  const order: number[] = [];
  for (let at = 0; at < 20; at++) {
    const waiting = clients[at < 15 ? 0 : 1].semaphore("m", 3).acquire();
    void waiting.then((permit) => held.push(permit) + order.push(at));
    await scene.runFor(20);
  }
  assert.equal(await scene.until(clients[1].semaphore("m", 3).tryAcquire()), null);
  for (let left = 20; left > 0; left--) {
    assert.equal(held.length, Math.min(3, left));
    assert.ok(held.every(({ token }, at) => token > (held[at - 1]?.token ?? 0)));
    // The newest holder releases, while the two oldest stay.
    await scene.until(held.pop()?.release() ?? Promise.resolve());
    await scene.runFor(20);
  }
  assert.deepEqual(order, [...order.keys()]);
  assert.equal(await scene.until(clients[1].semaphore("m", 3).withPermit(() => "done")), "done");
  assert.equal(await countKeys(scene, clients[0]), 0);
});

test("semaphore: a client cannot acquire a permit if it specifies a different permit limit than the current holders did", async (scene) => {
  const [a, b] = await twoClients(scene);
  const permit = await scene.until(a.semaphore("m", 2).acquire());
  const other = b.semaphore("m", 5);
  const refusal = { code: "conditionFailed", message: /"m" is in use with a limit of 2, not 5/u };
  await scene.until(assert.rejects(other.acquire(), refusal));
  await scene.until(assert.rejects(other.tryAcquire(), refusal));
  await scene.runFor(20);
  assert.equal(await countKeys(scene, a), 1);
  await scene.until(permit.release());
  assert.notEqual(await scene.until(other.tryAcquire()), null);
});

test("semaphore: a permit and a lock with the same name are never held at the same time", async (scene) => {
  const [a, b] = await twoClients(scene);
  const semaphore = a.semaphore("m", 5);
  const first = await scene.until(semaphore.acquire());
  const locking = b.lock("m");
  await scene.runFor(20);
  const second = semaphore.acquire();
  await scene.runFor(20);
  await scene.until(first.release());
  const lock = await scene.until(locking);
  await assert.rejects(scene.until(second, 200), /not settled/u);
  await scene.until(assert.rejects(semaphore.acquire(), /in use as a lock or an election/u));
  await scene.until(lock.release());
  await scene.until(second);
});

test("semaphore: a waiting acquire fails on a timeout, an abort or the client's close", async (scene) => {
  const [a, b] = await twoClients(scene);
  await scene.until(a.semaphore("m", 1).acquire());
  const semaphore = b.semaphore("m", 1);
  const caller = new AbortController();
  const codes = [{ timeoutMs: 50 }, { signal: caller.signal }, {}].map((options) =>
    semaphore.acquire(options).catch((error: RequestError) => error.code),
  );
  await scene.runFor(100);
  caller.abort();
  // Withdrawing takes a commit, which can be slow. A leaked key would stay for its whole TTL.
  await scene.runFor(200);
  assert.equal(await countKeys(scene, a), 2);
  await scene.until(b.close());
  assert.deepEqual(await scene.until(Promise.all(codes)), ["timeout", "canceled", "closed"]);
});

test("semaphore, withLock: wrong arguments are refused before any request", async (scene) => {
  const { client } = scene.program("a", { endpoints: ["n1:7001"] });
  const invalid = { code: "invalid" };
  for (const limit of [0, 1.5, "2", undefined]) {
    assert.throws(() => client.semaphore("m", limit as number), { ...invalid, message: /limit/u });
  }
  assert.throws(() => client.semaphore("", 2), invalid);
  await assert.rejects(client.withLock("m", {} as never), { ...invalid, message: /a function/u });
  await assert.rejects(client.semaphore("m", 2).acquire({ ttlMs: -1 }), invalid);
  await assert.rejects(client.tryLock("m", { timeoutMs: 0 }), invalid);
});

test("semaphore: two semaphores with the same name in different namespaces are independent", async (scene) => {
  const [a, b] = await twoClients(scene);
  const acquire = (client: QuorateClient, prefix: string): Promise<Permit> =>
    client.namespace(prefix).semaphore("m", 1).acquire();
  const [x] = await scene.until(Promise.all([acquire(a, "x/"), acquire(a, "y/")]));
  const [nextX, nextY] = [acquire(b, "x/"), acquire(b, "y/")];
  await scene.runFor(20);
  await scene.until(x.release());
  assert.ok((await scene.until(nextX)).token > x.token);
  await assert.rejects(scene.until(nextY, 200), /not settled/u);
});
