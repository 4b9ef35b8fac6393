import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import { compare, op, QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import { startServers } from "./local-servers.ts";

async function startClients(t: TestContext, count: number): Promise<QuorateClient[]> {
  const servers = await startServers(t, 3);
  const endpoints = servers.map((server) => server.status().address);
  return Array.from({ length: count }, () => {
    const client = new QuorateClient({ endpoints, timeoutMs: 20_000 });
    t.after(() => client.close());
    return client;
  });
}

/** Waits until `length` clients hold or wait for the lock `name`. */
async function waitForQueue(
  client: QuorateClient,
  name: string,
  length: number,
): Promise<string[]> {
  return await eventually(`${length} clients that want ${name}`, async () => {
    const { kvs } = await client.list(
      { prefix: `${name}/` },
      { order: "ascend", sortBy: "create" },
    );
    return kvs.length === length ? kvs.map((record) => record.keyText()) : undefined;
  });
}

test("lock: clients acquire the lock one at a time, in arrival order, with increasing fencing tokens", async (t) => {
  const clients = await startClients(t, 4);
  const [first] = clients;
  assert.ok(first !== undefined);
  let holders = 0;
  const tokens: number[] = [];
  const order: number[] = [];
  const turns: Promise<void>[] = [];
  const holding = Promise.withResolvers<void>();
  for (const [at, client] of clients.entries()) {
    turns.push(
      (async () => {
        const lock = await client.lock("m");
        holders += 1;
        assert.equal(holders, 1);
        tokens.push(lock.token);
        order.push(at);
        if (at === 0) await holding.promise;
        holders -= 1;
        await lock.release();
        assert.equal(lock.signal.aborted, true);
      })(),
    );
    await waitForQueue(first, "m", at + 1);
  }
  holding.resolve();
  await Promise.all(turns);
  assert.deepEqual(order, [0, 1, 2, 3]);
  assert.deepEqual(
    tokens,
    tokens.toSorted((a, b) => a - b),
  );
  assert.equal(new Set(tokens).size, 4);
  await waitForQueue(first, "m", 0);
});

test("lock: a client that gives up or loses its lease is never told it has the lock", async (t) => {
  const [holder, hasty, dead, next] = await startClients(t, 4);
  assert.ok(holder !== undefined && hasty !== undefined && dead !== undefined);
  assert.ok(next !== undefined);
  const lock = await holder.lock("m");
  await assert.rejects(hasty.lock("m", { timeoutMs: 200 }), { code: "timeout" });
  const caller = new AbortController();
  const canceled = hasty.lock("m", { signal: caller.signal });
  await waitForQueue(holder, "m", 2);
  caller.abort();
  await assert.rejects(canceled, { code: "canceled" });
  await waitForQueue(holder, "m", 1);

  const lost = assert.rejects(dead.lock("m"), { code: "leaseNotFound", outcome: "notApplied" });
  const [, key = ""] = await waitForQueue(holder, "m", 2);
  const waiting = next.lock("m");
  await waitForQueue(holder, "m", 3);
  await holder.revokeLease(key.slice("m/".length));
  await lock.release();
  await lost;
  const taken = await waiting;
  assert.ok(taken.token > lock.token);
  const late = await holder.txn({
    compare: [compare(lock.key, "create", "=", lock.token)],
    success: [op.put("protected", "late")],
  });
  assert.equal(late.succeeded, false, "the holder before it writes nothing any more");
});

test("lock: the lock 'jobs' is not blocked by ordinary keys under 'jobs/' or by the lock 'jobs/a'", async (t) => {
  const [first, second] = await startClients(t, 2);
  assert.ok(first !== undefined && second !== undefined);
  const lease = await first.grantLease(60_000);
  await first.put("jobs/today", "done");
  await first.put("jobs/00000000000000ab", "looks like a contender");
  await first.put("jobs/worker", "has a lease", { lease });
  for (let from = 0; from < 1200; from += 100) {
    const days = Array.from({ length: 100 }, (_, at) => op.put(`jobs/2026-${from + at}`, ""));
    await first.txn({ success: days });
  }
  await using nested = await first.lock("jobs/a");
  await using lock = await second.lock("jobs");
  assert.ok(lock.token > nested.token);
  assert.equal((await first.leader("jobs"))?.createRevision, lock.token);
  await assert.rejects(first.lock("jobs", { timeoutMs: 100 }), { code: "timeout" });
});

test("lock: the holder's AbortSignal fires when the lock key is deleted, is overwritten or loses its lease", async (t) => {
  const [holder, other] = await startClients(t, 2);
  assert.ok(holder !== undefined && other !== undefined);
  const causes = [
    (key: Uint8Array) => other.delete(key),
    (key: Uint8Array) => other.put(key, "without its lease"),
    (key: Uint8Array) => other.revokeLease(Buffer.from(key).toString().slice("m/".length)),
  ];
  for (const cause of causes) {
    // The next keep-alive is 20 minutes away.
    const { key, signal } = await holder.lock("m", { ttlMs: 3_600_000 });
    await Promise.all([once(signal, "abort"), cause(key)]);
    assert.equal(signal.reason.code, "leaseNotFound");
  }
  const lease = await holder.grantLease(3_600_000);
  await Promise.all([once(lease.signal, "abort"), other.revokeLease(lease.id)]);
});

test("lock: a closed client's lock becomes free after its TTL", async (t) => {
  const [holder, next] = await startClients(t, 2);
  assert.ok(holder !== undefined && next !== undefined);
  const lock = await holder.lock("m", { ttlMs: 2000 });
  await holder.close();
  assert.equal(lock.signal.aborted, true);
  const taken = await next.lock("m");
  assert.ok(taken.token > lock.token);
});

test("election: an observer sees the leader, each proclaimed value and the leader's successor", async (t) => {
  const [first, second, observer] = await startClients(t, 3);
  assert.ok(first !== undefined && second !== undefined && observer !== undefined);
  assert.equal(await observer.leader("e"), null);
  const leaders = observer.observe("e");
  const seen: Promise<string>[] = [];
  const see = async (): Promise<string> => {
    const { value } = await leaders.next();
    return value?.text() ?? "end";
  };
  seen.push(see());
  const leadership = await first.campaign("e", "one");
  assert.equal(await seen[0], "one");
  const following = second.campaign("e", "two");
  await waitForQueue(first, "e", 2);
  const proclaimed = see();
  await leadership.proclaim("one again");
  assert.equal(await proclaimed, "one again");
  assert.equal((await observer.leader("e"))?.text(), "one again");
  const followed = see();
  await leadership.resign();
  const successor = await following;
  assert.equal(await followed, "two");
  assert.ok(successor.token > leadership.token);
  await assert.rejects(leadership.proclaim("late"), { code: "conditionFailed" });
  await leaders.return?.();
  await successor.resign();
});

test("lock: a lock name is limited to 4,079 bytes", async (t) => {
  const [client] = await startClients(t, 1);
  assert.ok(client !== undefined);
  await (await client.lock("n".repeat(4079))).release();
  await assert.rejects(client.lock("n".repeat(4080)), { code: "tooLarge", message: /4079 bytes/u });
});
