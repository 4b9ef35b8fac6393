import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { KeyRecord, RangeReply, RangeRequest } from "@quorate/wire";
import { ALL_KEYS, type ListOptions, QuorateClient, RequestError } from "@quorate/client/lib";
import { steppedPlatform } from "../../testkit/src/manual-time.ts";
import { cluster, refusal, type ScriptedCluster } from "./scripted-node.ts";

function clientOf(t: TestContext, { endpoints }: ScriptedCluster): QuorateClient {
  const client = new QuorateClient({ endpoints, timeoutMs: 20_000 }, steppedPlatform());
  t.after(() => client.close());
  return client;
}

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

/** Ten keys, `a` to `j`, with descending versions and unordered values. */
const RECORDS: readonly KeyRecord[] = "abcdefghij".split("").map((key, at) => ({
  key: bytes(key),
  value: bytes(String((at * 7) % 10)),
  createRevision: at + 1,
  modRevision: 20 - at,
  version: 10 - at,
  lease: null,
}));

/** A cluster whose nodes answer range requests in pages of three keys. */
async function pagingCluster(t: TestContext): Promise<ScriptedCluster> {
  const group = await cluster(t);
  for (const node of group.nodes) {
    node.react = (request) =>
      request.type === "Range" ? rangePage(request) : group.answer(node, request);
  }
  return group;
}

function rangePage(request: RangeRequest): RangeReply {
  const { key: from, rangeEnd } = request;
  const isDown = request.sortOrder === "descend" && request.sortTarget === "key";
  const isAll = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const looked = RECORDS.filter(
    ({ key }) => Buffer.compare(key, from) >= 0 && (isAll || Buffer.compare(key, rangeEnd) < 0),
  );
  const part = isDown ? looked.slice(-3) : looked.slice(0, 3);
  const rest = isDown
    ? { key: from, rangeEnd: part[0]?.key ?? from }
    : { key: looked[3]?.key ?? from, rangeEnd };
  const by = { key: 0, version: 1, create: 2, mod: 3, value: 4 }[request.sortTarget];
  const sorted = part.toSorted((a, b) => {
    const pairs = [
      Buffer.compare(a.key, b.key),
      a.version - b.version,
      a.createRevision - b.createRevision,
      a.modRevision - b.modRevision,
      Buffer.compare(a.value, b.value),
    ];
    return Number(pairs[request.sortOrder === "none" ? 0 : by]);
  });
  if (request.sortOrder === "descend") sorted.reverse();
  const kept = request.countOnly
    ? []
    : sorted.filter(({ modRevision }) => modRevision >= request.minModRevision);
  return {
    type: "RangeReply",
    requestId: request.requestId,
    revision: 20,
    kvs: (request.limit === 0 ? kept : kept.slice(0, request.limit)).map((record) =>
      request.keysOnly ? { ...record, value: bytes("") } : record,
    ),
    count: part.length,
    rest: looked.length <= 3 ? null : rest,
    ageMs: 0,
  };
}

test("list: merges paged replies into the result that etcd would give, for each sort order and limit", async (t) => {
  const client = clientOf(t, await pagingCluster(t));
  const cases: readonly (readonly [ListOptions, string, boolean])[] = [
    [{}, "abcdefghij", false],
    [{ limit: 10 }, "abcdefghij", false],
    [{ limit: 2 }, "ab", true],
    [{ limit: 5 }, "abcde", true],
    [{ order: "descend" }, "jihgfedcba", false],
    [{ order: "descend", limit: 4 }, "jihg", true],
    [{ order: "ascend", sortBy: "version", limit: 3 }, "jih", true],
    [{ order: "descend", sortBy: "create", limit: 1 }, "j", true],
    [{ order: "ascend", sortBy: "value" }, "adgjcfibeh", false],
    [{ order: "ascend", sortBy: "value", limit: 4, keysOnly: true }, "adgj", true],
    [{ order: "descend", sortBy: "mod", limit: 2 }, "ab", true],
    // Without an order, etcd sorts only the first limit + 1 keys.
    [{ sortBy: "version", limit: 3 }, "dcb", true],
    [{ sortBy: "version" }, "jihgfedcba", false],
    // With a filter, etcd looks at all keys even then.
    [{ sortBy: "version", limit: 3, minModRevision: 13 }, "hgf", true],
    [{ minModRevision: 19 }, "ab", false],
    [{ countOnly: true, limit: 3 }, "", false],
  ];
  for (const [options, keys, more] of cases) {
    const result = await client.list(ALL_KEYS, options);
    const what = JSON.stringify(options);
    assert.equal(result.kvs.map((record) => record.keyText()).join(""), keys, what);
    assert.deepEqual([result.count, result.more, result.revision], [10, more, 20], what);
    if (options.keysOnly === true) assert.ok(result.kvs.every(({ value }) => value.length === 0));
  }
});

test("list: all pages are read at the revision of the first page", async (t) => {
  const group = await pagingCluster(t);
  const client = clientOf(t, group);
  await client.list(ALL_KEYS);
  const endpoint = group.node(0).address;
  await client.list(ALL_KEYS, { revision: 7, consistency: "stale", limit: 4, endpoint });
  const asked = group
    .node(0)
    .requests.filter((request) => request.type === "Range")
    .map(({ revision, consistency, minRevision }) => [revision, consistency, minRevision]);
  const [first, ...rest] = asked;
  assert.deepEqual(first, [0, "linearizable", 0]);
  assert.deepEqual(rest, [
    ...Array.from({ length: 3 }, () => [20, "stale", 20]),
    [7, "stale", 20],
    ...Array.from({ length: 3 }, () => [7, "stale", 7]),
  ]);
});

test("range: yields every record, continuing on another node if the first node stops", async (t) => {
  const group = await pagingCluster(t);
  const client = clientOf(t, group);
  const range = client.range(ALL_KEYS);
  let keys = "";
  for await (const record of range) {
    keys += record.keyText();
    if (keys === "abcd") {
      group.leader = group.node(1);
      group.term += 1;
      await group.node(0).stop();
    }
  }
  assert.equal(keys, "abcdefghij");
  assert.equal(range.revision, 20);
});

test("range: overlapping calls of next get the records in order, and none after return", async (t) => {
  const client = clientOf(t, await pagingCluster(t));
  const range = client.range(ALL_KEYS);
  const first = range.next();
  const waiting = [range.next(), range.next(), range.next()];
  await first;
  const results = await Promise.all([first, ...waiting, range.next()]);
  assert.equal(results.map(({ value }) => value?.keyText()).join(""), "abcde");
  await range.return();
  assert.equal((await range.next()).done, true);
});

test("range: prefetches exactly one page ahead", async (t) => {
  const group = await pagingCluster(t);
  const client = clientOf(t, group);
  const range = client.range(ALL_KEYS);
  assert.equal(group.node(0).count("Range"), 0, "nothing is read before it is wanted");
  const second = group
    .node(0)
    .next("Range")
    .then(() => group.node(0).next("Range"));
  await range.next();
  await second;
  await client.get("k");
  assert.equal(group.node(0).count("Range"), 2);
});

test("range: stops at its limit, or when the caller leaves the loop", async (t) => {
  const group = await pagingCluster(t);
  const client = clientOf(t, group);
  let limited = "";
  for await (const record of client.range({ from: "b" }, { limit: 4 })) limited += record.keyText();
  assert.equal(limited, "bcde");
  for await (const record of client.range(ALL_KEYS)) if (record.keyText() === "a") break;
  const range = client.range(ALL_KEYS);
  const pending = range.next();
  await range.return();
  assert.equal((await pending).done, true, "what was under way is taken back");
});

test("range reads fail on an aborted signal or a compacted revision", async (t) => {
  const group = await pagingCluster(t);
  const client = clientOf(t, group);
  const signal = AbortSignal.abort();
  await assert.rejects(client.range(ALL_KEYS, { signal }).next(), { code: "canceled" });
  group.node(0).react = (request) =>
    request.type === "Range"
      ? { ...refusal(request.requestId, "compacted"), compactRevision: 12 }
      : group.answer(group.node(0), request);
  await assert.rejects(client.list("k", { revision: 3 }), (error: unknown) => {
    assert.ok(error instanceof RequestError);
    assert.deepEqual(
      [error.code, error.outcome, error.compactRevision],
      ["compacted", "notApplied", 12],
    );
    return true;
  });
});

test("the client converts a single key, a prefix, a from/to range or ALL_KEYS into a request's key and rangeEnd fields", async (t) => {
  const group = await pagingCluster(t);
  const client = clientOf(t, group);
  const cases = [
    ["a", "a", ""],
    [{ prefix: "a" }, "a", "b"],
    [{ prefix: "a\u{7f}" }, "a\x7f", "a\x80"],
    [{ prefix: new Uint8Array([0x61, 0xff]) }, "a\xff", "b"],
    [{ prefix: new Uint8Array([0xff]) }, "\xff", "\0"],
    [ALL_KEYS, "\0", "\0"],
    [{ from: "b", to: "d" }, "b", "d"],
    [{ from: "b" }, "b", "\0"],
    [{ to: "d" }, "\0", "d"],
    // An empty range. In etcd, a range end of the zero byte would mean "no end".
    [{ from: "a", to: "\0" }, "\x01", "\x01"],
    [{ from: "d", to: "b" }, "\x01", "\x01"],
  ] as const;
  for (const [keys, key, rangeEnd] of cases) {
    await client.list(keys, { consistency: "stale", endpoint: group.node(2).address });
    const first = group
      .node(2)
      .requests.findLast((request) => request.type === "Range" && request.revision === 0);
    assert.ok(first?.type === "Range");
    assert.deepEqual(
      [bytes(key), bytes(rangeEnd)],
      [first.key, first.rangeEnd].map((one) => new Uint8Array(one)),
    );
  }
  for (const wrong of [{}, { prefix: "a", from: "b" }, { from: null }, "", 7, { to: "" }]) {
    await assert.rejects(client.list(wrong as never), { code: "invalid" });
    assert.throws(() => client.range(wrong as never), { code: "invalid" });
    assert.throws(() => client.watch(wrong as never), { code: "invalid" });
  }
});
