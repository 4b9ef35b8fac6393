import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Gate } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { Code, EtcdClient } from "@quorate/wire/etcd";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { RawClient } from "../server/raw-client.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { bytes, get, grant, pair, responsesOf, revisionOf, text, under } from "./kv-calls.ts";

const cluster = await startEtcdCluster({
  settings: { "allow-faults": true, "election-timeout-ms": 1000 },
});
const clients = cluster.endpoints.map((endpoint) => new EtcdClient(endpoint));
const native = new QuorateClient({ endpoints: cluster.nativeEndpoints, timeoutMs: GENEROUS_MS });
after(async () => {
  for (const client of clients) client.close();
  await native.close();
  await cluster.stop();
});

/** The client of the node that is `offset` places after the node `index`. */
function clientAt(index: number, offset = 0): EtcdClient {
  return clients[(index + offset) % clients.length] as EtcdClient;
}

/** Makes a node hold back messages, until the returned function is called. */
async function hold(
  index: number,
  gate: Pick<Gate, "direction" | "message" | "index">,
): Promise<() => Promise<void>> {
  const node = native.inspect(cluster.nativeEndpoints[index] ?? "");
  const anything = { peer: null, commit: null, term: null };
  await node.aim({ kind: "gate", action: "hold", ...gate, ...anything }, 10 * GENEROUS_MS);
  return () => node.aim(null, 0);
}

/** Puts `key` at a follower. Returns once that is applied, with the leader's reply held back. */
async function putWithoutReply(leader: number, key: string): Promise<{ put: Promise<number> }> {
  await hold(leader, { direction: "to", message: "PutReply", index: null });
  // It must outlast whatever the test does meanwhile.
  const patient = { timeoutMs: 10 * GENEROUS_MS };
  const put = clientAt(leader, 1).call("Put", pair(key), patient).then(revisionOf);
  put.catch(() => undefined);
  await until("it is applied", async () => (await get(clientAt(leader, 2), key)) !== undefined, 2);
  return { put };
}

test("etcd writes: hundreds of concurrent writes are each applied once across a leader crash", async () => {
  const leader = await cluster.leader();
  const write = (round: number, offset: number): Promise<number>[] =>
    Array.from({ length: 200 }, async (_unused, at) => {
      const put = pair(`many/${round}/${offset}/${at}`);
      const client = clientAt(leader, offset);
      const success = [{ requestPut: put }];
      return revisionOf(
        await (at % 2 === 0 ? client.call("Put", put) : client.call("Txn", { success })),
      );
    });
  const calm = await Promise.all([0, 1, 2].flatMap((offset) => write(1, offset)));
  const disturbed = [1, 2].flatMap((offset) => write(2, offset));
  await Promise.race(disturbed);
  await cluster.halt(leader);
  const revisions = [...calm, ...(await Promise.all(disturbed))];
  const { kvs } = await clientAt(leader, 1).call("Range", under("many"));
  assert.deepEqual(new Set(kvs.map(({ version }) => version)), new Set([1]));
  assert.deepEqual(
    kvs.map(({ modRevision }) => modRevision).sort((a, b) => a - b),
    revisions.sort((a, b) => a - b),
  );
  await cluster.restart(leader);
});

test("etcd writes: a write whose reply was lost in a leader crash is answered without being applied again", async () => {
  const leader = await cluster.leader();
  const [client, name] = [clientAt(leader, 1), bytes("lock")];
  const [first, second] = [await grant(client), await grant(client)];
  const { key } = await client.call("Lock", { name, lease: first });
  const waiter = clientAt(leader, 2).call("Lock", { name, lease: second });
  const { put } = await putWithoutReply(leader, "once");
  await cluster.halt(leader);
  const keepAlive = client.stream("LeaseKeepAlive");
  keepAlive.end({ id: first });
  const [revision, kv] = [await put, await get(client, "once")];
  assert.deepEqual([kv?.version, kv?.modRevision], [1, revision]);
  assert.deepEqual(
    (await responsesOf(keepAlive)).map(({ ttl }) => ttl),
    [600],
  );
  const unlockedAt = revisionOf(await client.call("Unlock", { key }));
  assert.ok(revisionOf(await waiter) >= unlockedAt);
  await cluster.restart(leader);
});

test("etcd writes: a write fails with 'request timed out' if its reply is lost and the cluster then evicts its session", async () => {
  const leader = await cluster.leader();
  await clientAt(leader, 2).call("Put", pair("before"));
  const { put } = await putWithoutReply(leader, "doubt");
  // The store keeps 10,000 sessions.
  const crowd = await RawClient.connect(cluster.nativeEndpoints[leader] ?? "");
  for (let count = 0; count < 10_000; count++) crowd.send({ type: "OpenSession" });
  await crowd.until(() => (crowd.replies.length === 10_000 ? true : undefined));
  crowd.close();
  await cluster.halt(leader);
  await assert.rejects(put, { code: Code.unavailable, message: "etcdserver: request timed out" });
  await clientAt(leader, 2).call("Put", pair("after"));
  for (const key of ["doubt", "after"]) {
    assert.equal((await get(clientAt(leader, 1), key))?.version, 1);
  }
  await cluster.restart(leader);
});

test("etcd reads: after a write through a lagging follower, a serializable read at that follower sees it", async () => {
  const leader = await cluster.leader();
  const client = clientAt(leader, 1);
  await client.call("Put", pair("lag", "old"));
  await get(client, "lag");
  const index = (cluster.servers[leader]?.status().lastLogIndex ?? 0) + 1;
  const release = await hold((leader + 1) % 3, {
    direction: "from",
    message: "AppendEntries",
    index,
  });
  const revision = revisionOf(await client.call("Put", pair("lag", "new")));
  const reading = client.call("Range", { key: bytes("lag"), serializable: true });
  // After this round trip, the node has the read.
  await client.call("LeaseLeases", {});
  await release();
  const reply = await reading;
  assert.deepEqual([text(reply.kvs[0]?.value), revisionOf(reply)], ["new", revision]);
});

test("etcd Lock: when two Lock calls share a lease, cancelling one does not delete the lock key that the other needs", async () => {
  const leader = await cluster.leader();
  const [slow, quick, name] = [clientAt(leader, 1), clientAt(leader, 2), bytes("late")];
  const [held, lease, other] = [await grant(slow), await grant(slow), await grant(slow)];
  const versionOf = async (id: string): Promise<number> =>
    (await get(quick, `late/${id}`))?.version ?? 0;
  const holder = await quick.call("Lock", { name, lease: held });
  const retry = quick.call("Lock", { name, lease });
  retry.catch(() => undefined);
  await until("the retry is queued", async () => (await versionOf(lease)) === 1, 2);
  const release = await hold((leader + 1) % 3, {
    direction: "to",
    message: "ReadIndex",
    index: null,
  });
  const abort = new AbortController();
  for (const id of [lease, other]) {
    slow.call("Lock", { name, lease: id }, { signal: abort.signal }).catch(() => undefined);
  }
  await until("both are written", async () => (await versionOf(other)) === 1, 2);
  abort.abort();
  // After this round trip, the node has the cancellations.
  await slow.call("LeaseLeases", {});
  await release();
  await until("the other key is withdrawn", async () => (await versionOf(other)) === 0, 2);
  await slow.call("Unlock", { key: holder.key });
  assert.equal(text((await retry).key), `late/${lease}`);
});
