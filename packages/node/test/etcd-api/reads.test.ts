/* Read-only transactions, RangeStream, and the bounds that clients derive from long keys. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { KEY_MAX_BYTES, LIMITS } from "@quorate/wire";
import type { Init, RangeRequest, RangeResponse } from "@quorate/wire/etcd";
import { Code, CompareResult, CompareTarget, EtcdClient, SortOrder } from "@quorate/wire/etcd";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { times } from "../limits/operations.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { bytes, get, keysOf, pair, responsesOf, revisionOf, text, under } from "./kv-calls.ts";

/** More than a write may return. */
const KEYS = 128 * (Math.floor(LIMITS.returnedRecords.value / 128) + 1);

const cluster = await startEtcdCluster({ size: 1 });
const client = new EtcdClient(cluster.endpoints[0] ?? "");
after(async () => {
  client.close();
  await cluster.stop();
});

await Promise.all(
  times(KEYS / 128, (batch) => {
    const success = times(128, (at) => ({
      requestPut: pair(`ids/${batch}/${at}`, "v".repeat(50)),
    }));
    return client.call("Txn", { success });
  }),
);
const list = { requestRange: under("ids") };
const allAreNew = { ...under("ids"), target: CompareTarget.VERSION, version: 1 };
const noneIsNew = { ...allAreNew, result: CompareResult.NOT_EQUAL };

test("etcd Txn: a nested read-only transaction can return as many keys as a Range request", async () => {
  const past = revisionOf(await client.call("Put", pair("state", "old")));
  const revision = revisionOf(await client.call("Put", pair("state", "new")));
  const old = { requestRange: { key: bytes("state"), revision: past } };
  const future = { requestRange: { key: bytes("state"), revision: revision + 1 } };
  const reply = await client.call("Txn", {
    compare: [allAreNew],
    success: [{ requestTxn: { compare: [noneIsNew], success: [future], failure: [list, old] } }],
    failure: [future],
  });
  const nested = reply.responses[0]?.responseTxn;
  const [all, one] = nested?.responses.map(({ responseRange }) => responseRange) ?? [];
  assert.deepEqual(
    [
      revisionOf(reply),
      reply.succeeded,
      nested?.succeeded,
      all?.kvs.length,
      text(one?.kvs[0]?.value),
    ],
    [revision, true, false, KEYS, "old"],
  );
  await assert.rejects(client.call("Txn", { compare: [allAreNew], success: [future] }), /future/u);
});

test("etcd Txn: a read-only branch may return a very large reply, even if the other branch has a write", async () => {
  const write = { requestPut: pair("written") };
  const reply = await client.call("Txn", {
    compare: [noneIsNew],
    success: [write],
    failure: [list],
  });
  assert.deepEqual([reply.succeeded, reply.responses[0]?.responseRange?.kvs.length], [false, KEYS]);
  const tooLarge = { compare: [allAreNew], success: [write, list], failure: [list] };
  await assert.rejects(client.call("Txn", tooLarge), { code: Code.invalidArgument });
  const invalid = [write, write, { requestPut: pair("k".repeat(KEY_MAX_BYTES + 1)) }];
  await assert.rejects(client.call("Txn", { compare: [noneIsNew], success: invalid }), {
    code: Code.invalidArgument,
  });
  assert.equal(await get(client, "written"), undefined);
});

test("etcd Txn: a transaction that fails because its reply is too large adds only one log entry", async () => {
  const logged = (): number => cluster.servers[0]?.status().lastLogIndex ?? 0;
  const tooLarge = { compare: [allAreNew], success: [{ requestPut: pair("written") }, list] };
  // The leader's own entries can fall in between.
  await eventually("a refusal that takes one entry", async () => {
    const before = logged();
    await assert.rejects(client.call("Txn", tooLarge), { code: Code.invalidArgument });
    return logged() === before + 1 ? true : null;
  });
});

test("etcd Txn: when the comparisons exceed the key scan limit, the transaction is rejected unless it is read-only", async () => {
  const success = times(4, () => ({ requestTxn: { compare: times(100, () => allAreNew) } }));
  const request = { compare: [allAreNew], success, failure: [{ requestPut: pair("written") }] };
  await assert.rejects(client.call("Txn", request), { code: Code.invalidArgument });
  assert.equal((await client.call("Txn", { ...request, failure: [] })).succeeded, true);
});

async function chunksOf(request: Init<RangeRequest>): Promise<(RangeResponse | null)[]> {
  const call = client.stream("RangeStream");
  call.end(request);
  return (await responsesOf(call)).map(({ rangeResponse }) => rangeResponse);
}

test("etcd RangeStream: the concatenated messages equal the reply to Range", async () => {
  const ids = under("ids");
  assert.ok((await chunksOf(ids)).length > 1);
  for (const request of [
    ids,
    { ...ids, limit: KEYS - 1, keysOnly: true, sortOrder: SortOrder.ASCEND },
    { ...ids, limit: 3, revision: 3, serializable: true },
    { ...ids, countOnly: true },
    { key: bytes("ids/0/0") },
    under("nothing"),
  ]) {
    const chunks = await chunksOf(request);
    const kvs = chunks.flatMap((chunk) => chunk?.kvs ?? []);
    assert.deepEqual({ ...chunks.pop(), kvs }, { ...(await client.call("Range", request)) });
    assert.ok(chunks.every((chunk) => chunk?.header === null && !chunk.more && chunk.count === 0));
  }
  const unimplemented = { code: Code.unimplemented };
  await assert.rejects(chunksOf({ ...ids, sortOrder: SortOrder.DESCEND }), unimplemented);
  await assert.rejects(chunksOf({ ...ids, maxModRevision: -1 }), unimplemented);
  await assert.rejects(chunksOf({ ...ids, revision: 1e6 }), /future revision/u);
});

test("etcd API: the start or end of a range may be one byte longer than the maximum key length", async () => {
  const longest = "long/a".padEnd(KEY_MAX_BYTES, "a");
  const [next, { rangeEnd }] = [bytes(`${longest}\0`), under("long")];
  const startRevision = revisionOf(await client.call("Put", pair(longest)));
  await client.call("Put", pair("long/b"));
  assert.deepEqual(keysOf(await client.call("Range", { key: next, rangeEnd })), ["long/b"]);
  assert.equal((await client.call("Range", { key: bytes(longest), rangeEnd: next })).count, 1);
  assert.equal((await client.call("Range", { key: next })).count, 0);
  assert.equal((await client.call("Range", under(longest))).count, 0);
  assert.equal((await client.call("DeleteRange", { key: next })).deleted, 0);
  await assert.rejects(client.call("Leader", { name: bytes(longest) }), /no leader/u);
  await assert.rejects(client.call("Lock", { name: bytes(longest) }), /shorten the name/u);

  const watch = client.stream("Watch");
  watch.send({ createRequest: { key: next } });
  assert.equal((await watch.next())?.canceled, false);
  watch.send({ createRequest: { key: next, rangeEnd, startRevision } });
  assert.equal((await watch.next())?.canceled, false);
  assert.equal(text((await watch.next())?.events[0]?.kv?.key), "long/b");
  watch.cancel();

  const { succeeded, responses } = await client.call("Txn", {
    compare: [{ key: next, target: CompareTarget.CREATE }],
    success: [{ requestDeleteRange: { key: next, rangeEnd } }, { requestPut: pair(longest) }],
  });
  assert.deepEqual([succeeded, responses[0]?.responseDeleteRange?.deleted], [true, 1]);
});

test("long keys: the native client paginates past a maximum-length key, with or without a namespace", async () => {
  await using native = new QuorateClient({
    endpoints: cluster.nativeEndpoints,
    timeoutMs: GENEROUS_MS,
  });
  for (const [space, prefix] of [
    [native, "paged/"],
    [native.namespace("paged/"), ""],
  ] as const) {
    const longest = prefix + "a".repeat(KEY_MAX_BYTES - "paged/".length);
    await space.put(longest, "");
    await space.put(`${prefix}b`, "");
    const selections = [
      { from: `${longest}\0`, to: `${prefix}c` },
      { from: longest, to: `${longest}\0` },
      { prefix: `${longest}/` },
    ];
    const pages = await Promise.all(selections.map((keys) => responsesOf(space.range(keys))));
    assert.deepEqual(
      pages.map((kvs) => kvs.map(({ key }) => text(key))),
      [[`${prefix}b`], [longest], []],
    );
  }
});
