import assert from "node:assert/strict";
import { after, test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import type { Init, MethodName, RangeRequest, RequestOf, RequestOp } from "@quorate/wire/etcd";
import {
  Code,
  EtcdClient,
  CompareResult,
  CompareTarget,
  SortOrder,
  SortTarget,
} from "@quorate/wire/etcd";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { startEtcdCluster } from "./etcd-cluster.ts";
import {
  bytes,
  get,
  grant,
  keysOf,
  pair,
  responsesOf,
  revisionOf,
  text,
  under,
} from "./kv-calls.ts";

const cluster = await startEtcdCluster({ size: 1 });
const client = new EtcdClient(cluster.endpoints[0] ?? "");
after(async () => {
  client.close();
  await cluster.stop();
});

function refuses<Name extends MethodName>(
  name: Name,
  request: Init<RequestOf<Name>>,
  code: number,
  words: string,
): Promise<void> {
  return assert.rejects(client.call(name, request), { code, message: `etcdserver: ${words}` });
}

function putStep(key: string, value = ""): Init<RequestOp> {
  return { requestPut: pair(key, value) };
}

test("etcd KV: the etcd API and the native API see the same records", async () => {
  await using native = new QuorateClient({
    endpoints: cluster.nativeEndpoints,
    timeoutMs: GENEROUS_MS,
  });
  const first = await native.put("same", "1");
  const second = await client.call("Put", { ...pair("same", "2"), prevKv: true });
  assert.deepEqual([text(second.prevKv?.value), second.prevKv?.modRevision], ["1", first.revision]);
  const { found } = await native.get("same");
  assert.deepEqual([text(found?.value), found?.modRevision], ["2", revisionOf(second)]);
  const removed = await client.call("DeleteRange", { key: bytes("same") });
  const again = await client.call("DeleteRange", { key: bytes("same") });
  assert.deepEqual([removed.deleted, again.deleted, revisionOf(again)], [1, 0, first.revision + 2]);
});

test("etcd KV: a connection may begin with a burst of writes", async () => {
  using fresh = new EtcdClient(cluster.endpoints[0] ?? "");
  const puts = Array.from({ length: 60 }, (_unused, at) => pair(`burst/${at}`, "x".repeat(3000)));
  await Promise.all(puts.map((put) => fresh.call("Put", put)));
  assert.equal((await fresh.call("Range", { ...under("burst"), countOnly: true })).count, 60);
});

test("etcd KV: invalid requests get etcd's error messages, with etcd's order of checks", async () => {
  const { invalidArgument, notFound, outOfRange } = Code;
  const [key, huge] = [bytes("absent"), Buffer.alloc(1536 * 1024)];
  await refuses("Put", { value: huge }, invalidArgument, "key is not provided");
  await refuses("Put", { key, value: huge }, invalidArgument, "request is too large");
  await refuses(
    "Put",
    { key, value: key, ignoreValue: true },
    invalidArgument,
    "value is provided",
  );
  await refuses(
    "Put",
    { key, lease: "1", ignoreLease: true },
    invalidArgument,
    "lease is provided",
  );
  await refuses("Put", { key, ignoreValue: true }, invalidArgument, "key not found");
  await refuses("Put", { key, lease: "1" }, notFound, "requested lease not found");
  await refuses(
    "Put",
    { key, lease: "1", ignoreValue: true },
    notFound,
    "requested lease not found",
  );
  await refuses("Range", { key, sortTarget: 9 }, invalidArgument, "invalid sort option");
  const future = "mvcc: required revision is a future revision";
  await refuses("Range", { key, revision: 2 ** 50 }, outOfRange, future);
  await refuses("Compact", { revision: 2 ** 50 }, outOfRange, future);
  const negative = { success: [{ requestRange: { key, revision: -5 } }] };
  await refuses("Txn", negative, outOfRange, "mvcc: required revision has been compacted");
  await refuses(
    "Txn",
    { success: [putStep("a"), putStep("a"), {}] },
    invalidArgument,
    "key not found",
  );
  const twice = { failure: [putStep("a"), putStep("a")] };
  await refuses("Txn", twice, invalidArgument, "duplicate key given in txn request");
  const many = { success: Array.from({ length: 129 }, () => ({})) };
  await refuses("Txn", many, invalidArgument, "too many operations in txn request");
  await assert.rejects(client.call("Put", { key: Buffer.alloc(4097, 1) }), {
    code: invalidArgument,
    message: "quorate: a key has at most 4096 bytes, not 4097",
  });
});

test("etcd Txn: operations that precede the first write report the old revision in their response headers", async () => {
  const before = revisionOf(await client.call("Put", pair("txn/a", "1")));
  const read = { requestRange: under("txn") };
  const nothing = { requestDeleteRange: { key: bytes("txn/none") } };
  const { CREATE } = CompareTarget;
  const compare = [
    { key: bytes("txn/b"), target: CREATE, result: CompareResult.GREATER, createRevision: -1 },
  ];
  const nested = { requestTxn: { success: [putStep("txn/b")] } };
  const reply = await client.call("Txn", { compare, success: [read, nothing, nested, read] });
  const [first, deleted, inner, last] = reply.responses;
  const steps = [
    first?.responseRange,
    deleted?.responseDeleteRange,
    inner?.responseTxn,
    last?.responseRange,
  ];
  assert.deepEqual(
    steps.map((step) => step?.header?.revision),
    [before, before, 0, before + 1],
  );
  assert.deepEqual([reply.succeeded, last?.responseRange?.count], [true, 2]);
});

test("etcd Txn: a read-only transaction appends nothing to the log", async () => {
  const revision = revisionOf(await client.call("Put", pair("reads/a", "1")));
  const before = cluster.servers[0]?.status().lastLogIndex ?? 0;
  const success = [{ requestRange: under("reads") }, { requestRange: { key: bytes("reads/b") } }];
  for (let round = 0; round < 20; round++) {
    const reply = await client.call("Txn", { success });
    const counts = reply.responses.map(({ responseRange }) => responseRange?.count);
    assert.deepEqual([revisionOf(reply), reply.succeeded, counts], [revision, true, [1, 0]]);
  }
  assert.ok((cluster.servers[0]?.status().lastLogIndex ?? Infinity) < before + 20);
});

test("etcd Range: counting and sorting cover all keys, even when the node reads them in batches", async () => {
  const KEYS = 21_000;
  const keyOf = (at: number): string => `big/${String(at).padStart(5, "0")}`;
  // 7919 is a prime, so the values are a permutation.
  const valueOf = (at: number): string => String((at * 7919) % KEYS).padStart(5, "0");
  const all = Array.from({ length: KEYS }, (_unused, at) => at);
  const write = (batch: number[]): Promise<unknown> =>
    client.call("Txn", { success: batch.map((at) => putStep(keyOf(at), valueOf(at))) });
  const batches = Map.groupBy(all.slice(0, -125), (at) => Math.floor(at / 125));
  await Promise.all([...batches.values()].map(write));
  await write(all.slice(-125));
  const check = async (
    request: Init<RangeRequest>,
    wanted: number[],
    more: boolean,
  ): Promise<void> => {
    const reply = await client.call("Range", { ...under("big"), ...request });
    assert.deepEqual([reply.count, reply.more], [KEYS, more]);
    assert.deepEqual(keysOf(reply), wanted.map(keyOf));
    assert.ok(reply.kvs.every(({ value }) => (value.length === 0) === (request.keysOnly === true)));
  };
  const byValue = all.toSorted((a, b) => Number(valueOf(a)) - Number(valueOf(b)));
  const [{ ASCEND, DESCEND }, { VALUE }] = [SortOrder, SortTarget];
  await check({ limit: KEYS }, all, false);
  await check({ limit: 5000 }, all.slice(0, 5000), true);
  await check({ countOnly: true, limit: 1 }, [], false);
  await check({ sortOrder: DESCEND, limit: 5000 }, all.toReversed().slice(0, 5000), true);
  await check({ sortTarget: VALUE, keysOnly: true }, byValue, false);
  await check({ sortTarget: VALUE, sortOrder: ASCEND, limit: 9 }, byValue.slice(0, 9), true);
  // Without an order, etcd sorts only the first limit + 1 keys.
  await check({ sortTarget: VALUE, limit: 3 }, [0, 3, 1], true);
  await check({ sortTarget: VALUE, limit: 3, minModRevision: -1 }, byValue.slice(0, 3), true);
  const newest = (await get(client, keyOf(KEYS - 1)))?.modRevision ?? 0;
  await check({ minModRevision: newest, limit: 125 }, all.slice(-125), false);

  const body = JSON.stringify({ key: btoa("big/"), range_end: btoa("big0"), limit: 9000 });
  const posted = await fetch(`http://${cluster.endpoints[0]}/v3/kv/range`, {
    method: "POST",
    body,
  });
  const json = (await posted.json()) as { kvs: { key: string }[]; more: boolean; count: string };
  const keys = json.kvs.map(({ key }) => atob(key));
  assert.deepEqual([keys, json.more, json.count], [all.slice(0, 9000).map(keyOf), true, `${KEYS}`]);

  const requestDeleteRange = { ...under("big"), prevKv: true };
  await assert.rejects(client.call("Txn", { success: [{ requestDeleteRange }] }), {
    code: Code.invalidArgument,
    message:
      "quorate: one request can return at most 8000 records: split the request, or delete without previous values (prev_kv, prevKv)",
  });

  const reading = { isDone: false };
  const list = client.call("Range", under("big")).finally(() => (reading.isDone = true));
  while (!reading.isDone) {
    await write([0, KEYS - 1]);
  }
  const { kvs, count } = await list;
  assert.equal(count, KEYS);
  assert.equal(kvs[0]?.version, kvs.at(-1)?.version, "the parts are of one revision");

  const before = await client.call("Range", under("big"));
  const { header, deleted, prevKvs } = await client.call("DeleteRange", requestDeleteRange);
  assert.deepEqual([header?.revision, deleted], [revisionOf(before) + 1, KEYS]);
  assert.deepEqual(prevKvs, before.kvs);
});

test("etcd Compact: older revisions can no longer be read", async () => {
  const old = revisionOf(await client.call("Put", pair("compact", "1")));
  const revision = revisionOf(await client.call("Put", pair("compact", "2")));
  const past = await client.call("Range", { key: bytes("compact"), revision: old });
  assert.deepEqual([text(past.kvs[0]?.value), revisionOf(past)], ["1", revision]);
  await client.call("Compact", { revision });
  const compacted = "mvcc: required revision has been compacted";
  await refuses("Range", { ...under("compact"), revision: old }, Code.outOfRange, compacted);
  await refuses("Compact", { revision }, Code.outOfRange, compacted);
});

test("etcd Lease: a lease can be granted and listed, and revoking it deletes its keys", async () => {
  const id = "ffffffffffffff85";
  assert.equal((await client.call("LeaseGrant", { ttl: -3 })).ttl, 2);
  assert.equal((await client.call("LeaseGrant", { id, ttl: 600 })).id, id);
  await refuses("LeaseGrant", { id, ttl: 600 }, Code.failedPrecondition, "lease already exists");
  await refuses("LeaseGrant", { ttl: 9e9 + 1 }, Code.outOfRange, "too large lease TTL");
  const revision = revisionOf(await client.call("Put", { ...pair("leased"), lease: id }));
  const left = await client.call("LeaseTimeToLive", { id, keys: true });
  assert.deepEqual([left.grantedTtl, left.keys.map(text)], [600, ["leased"]]);
  assert.ok(left.ttl > 300 && left.ttl <= 600);
  assert.ok((await client.call("LeaseLeases", {})).leases.some((lease) => lease.id === id));
  assert.equal(revisionOf(await client.call("LeaseRevoke", { id })), revision + 1);
  assert.equal(await get(client, "leased"), undefined);
  for (const missing of [id, null]) {
    await refuses("LeaseRevoke", { id: missing }, Code.notFound, "requested lease not found");
    assert.equal((await client.call("LeaseTimeToLive", { id: missing })).ttl, -1);
  }
});

test("etcd LeaseKeepAlive: answers every request in order, even after the client half-closes the stream", async () => {
  const leases = [await grant(client, 500), null, "dead", await grant(client, 700)];
  const sent = Array.from({ length: 3000 }, (_unused, at) => leases[at % 4] ?? null);
  const stream = client.stream("LeaseKeepAlive");
  for (const id of sent) stream.send({ id });
  stream.end();
  const answered = (await responsesOf(stream)).map(({ id, ttl }) => [id, ttl]);
  assert.deepEqual(
    answered,
    sent.map((id, at) => [id, [500, 0, 0, 700][at % 4]]),
  );
});
