import assert from "node:assert/strict";
import { after, test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import type { LockResponse } from "@quorate/wire/etcd";
import { Code, EtcdClient } from "@quorate/wire/etcd";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { bytes, get, grant, keysOf, revisionOf, text, under } from "./kv-calls.ts";

const cluster = await startEtcdCluster({ size: 1 });
const client = new EtcdClient(cluster.endpoints[0] ?? "");
after(async () => {
  client.close();
  await cluster.stop();
});

interface Waiter {
  readonly lease: string;
  readonly key: string;
  readonly locked: Promise<LockResponse>;
  cancel(): void;
}

/** Returns once the call has written its key. */
async function queueUp(name: string, given?: string): Promise<Waiter> {
  const lease = given ?? (await grant(client));
  const key = `${name}/${lease}`;
  const before = (await get(client, key))?.version ?? 0;
  const abort = new AbortController();
  const locked = client.call("Lock", { name: bytes(name), lease }, { signal: abort.signal });
  locked.catch(() => undefined);
  await until(
    `${key} is written`,
    async () => ((await get(client, key))?.version ?? 0) > before,
    2,
  );
  return { lease, key, locked, cancel: () => abort.abort() };
}

test("etcd Lock: waiters acquire the lock one at a time, in order", async () => {
  const waiters: Waiter[] = [];
  for (let count = 0; count < 4; count++) waiters.push(await queueUp("order"));
  let unlockedAt = 0;
  for (const { locked, key } of waiters) {
    const lock = await locked;
    assert.equal(text(lock.key), key);
    assert.ok(revisionOf(lock) >= unlockedAt);
    unlockedAt = revisionOf(await client.call("Unlock", { key: lock.key }));
  }
});

test("etcd Lock: a waiter whose lease is revoked fails at once, and the next waiter still waits for the holder", async () => {
  const [holder, doomed, last] = [
    await queueUp("dead"),
    await queueUp("dead"),
    await queueUp("dead"),
  ];
  await holder.locked;
  await client.call("LeaseRevoke", { id: doomed.lease });
  await assert.rejects(doomed.locked, { code: Code.unknown, message: "mutex: session is expired" });
  const revokedAt = revisionOf(await client.call("LeaseRevoke", { id: holder.lease }));
  assert.ok(revisionOf(await last.locked) >= revokedAt);
  await assert.rejects(client.call("Lock", { name: bytes("dead"), lease: doomed.lease }), {
    code: Code.unknown,
    message: "etcdserver: requested lease not found",
  });
});

test("etcd Lock: cancelling a waiting call deletes its key", async () => {
  const [holder, waiter] = [await queueUp("cancel"), await queueUp("cancel")];
  waiter.cancel();
  await until("the key is withdrawn", async () => (await get(client, waiter.key)) === undefined, 2);
  assert.deepEqual(keysOf(await client.call("Range", under("cancel"))), [holder.key]);
});

test("etcd Lock: when two Lock calls wait with the same lease, cancelling the first does not delete their shared lock key", async () => {
  const [holder, first] = [await queueUp("retry"), await queueUp("retry")];
  const other = await queueUp("retry");
  const retry = await queueUp("retry", first.lease);
  // The withdrawals are sent in this order.
  first.cancel();
  other.cancel();
  await until("the key is withdrawn", async () => (await get(client, other.key)) === undefined, 2);
  await client.call("Unlock", { key: bytes(holder.key) });
  assert.equal(text((await retry.locked).key), first.key);
  assert.equal(text((await (await queueUp("retry", first.lease)).locked).key), first.key);
});

test("etcd Lock: the lock key contains the lease ID as a signed hexadecimal number", async () => {
  await client.call("LeaseGrant", { id: "fffffffffffffff6", ttl: 600 });
  const signed = await client.call("Lock", { name: bytes("signed"), lease: "fffffffffffffff6" });
  assert.equal(text(signed.key), "signed/-a");
  const { key } = await client.call("Lock", { name: bytes("free") });
  const id = (await get(client, text(key)))?.lease ?? null;
  assert.equal((await client.call("LeaseTimeToLive", { id })).grantedTtl, 60);
});

test("etcd Lock: waits while the same lock is held by a client of Quorate's native API", async () => {
  await using native = new QuorateClient({
    endpoints: cluster.nativeEndpoints,
    timeoutMs: GENEROUS_MS,
  });
  const lock = await native.lock("mixed", { ttlMs: 600_000 });
  const waiter = await queueUp("mixed");
  const heldAt = (await native.put("mixed-guarded", "")).revision;
  await lock.release();
  assert.ok(revisionOf(await waiter.locked) > heldAt);
});

test("etcd Election: observers see each value and each leader", async () => {
  const name = bytes("election");
  await assert.rejects(client.call("Leader", { name }), { message: "election: no leader" });
  const observer = client.stream("Observe");
  observer.end({ name });
  const seen = async (): Promise<string> => text((await observer.next())?.kv?.value);
  const [one, two] = [await grant(client), await grant(client)];
  const { leader } = await client.call("Campaign", { name, lease: one, value: bytes("a") });
  assert.deepEqual([text(leader?.key), leader?.lease], [`election/${one}`, one]);
  assert.equal(await seen(), "a");
  const second = client.call("Campaign", { name, lease: two, value: bytes("z") });
  await until("it campaigns", async () => (await get(client, `election/${two}`)) !== undefined, 2);
  for (const value of ["b", "c"]) await client.call("Proclaim", { leader, value: bytes(value) });
  assert.deepEqual([await seen(), await seen()], ["b", "c"]);
  assert.equal(text((await client.call("Leader", { name })).kv?.value), "c");
  const resignedAt = revisionOf(await client.call("Resign", { leader }));
  assert.ok(revisionOf(await second) >= resignedAt);
  assert.equal(await seen(), "z");
  await assert.rejects(client.call("Proclaim", { leader }), { message: "election: not leader" });
  assert.equal(revisionOf(await client.call("Resign", { leader })), resignedAt);
  await assert.rejects(client.call("Resign", {}), { message: '"leader" field must be provided' });
  observer.cancel();
});
