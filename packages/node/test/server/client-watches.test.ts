import assert from "node:assert/strict";
import { test } from "node:test";

import { ALL_KEYS, json, op, QuorateClient, type Watch } from "@quorate/client/lib";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { leaderOf, localConfigs, startOne, startServers } from "./local-servers.ts";
import { bytes, RawClient } from "./raw-client.ts";

/** Collects the changes up to the one that writes `lastKey`, each as its revision and its keys. */
async function changesUntil(watch: Watch, lastKey: string): Promise<string[]> {
  const told: string[] = [];
  for await (const { revision, events } of watch) {
    const keys = events.map(({ kv }) => kv.keyText());
    told.push(`${revision}:${keys.join(" ")}`);
    if (keys.includes(lastKey)) break;
  }
  return told;
}

test("client: a watch delivers each change exactly once during a rolling restart under writes (etcd #17247)", async (t) => {
  const configs = await localConfigs(t, 3);
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  await leaderOf(servers);
  const endpoints = servers.map((server) => server.status().address);
  const reader = new QuorateClient({ endpoints, timeoutMs: 30_000 });
  const writer = new QuorateClient({ endpoints, timeoutMs: 30_000 });
  t.after(() => Promise.all([reader.close(), writer.close()]));
  const { revision } = await writer.put("k/first", "");
  const watches = endpoints.map(() =>
    reader.watch({ prefix: "k/" }, { startRevision: revision + 1 }),
  );
  const told = Promise.all(watches.map((watch) => changesUntil(watch, "k/last")));

  const written: string[] = [];
  let isOver = false;
  const writing = (async () => {
    for (let at = 0; !isOver; at += 1) {
      const put = await writer.txn({ success: [op.put(`k/${at}a`, "1"), op.put(`k/${at}b`, "2")] });
      written.push(`${put.revision}:k/${at}a k/${at}b`);
    }
  })();
  for (const [at, config] of configs.entries()) {
    await servers[at]?.stop();
    servers[at] = await startOne(t, { ...config, bootstrap: false });
    await leaderOf(servers);
    const wanted = written.length + 4;
    await until("more writes", () => written.length >= wanted);
  }
  isOver = true;
  await writing;
  const last = await writer.put("k/last", "");
  written.push(`${last.revision}:k/last`);

  for (const changes of await told) assert.deepEqual(changes, written);
  assert.ok(written.length > 10, `only ${written.length} changes`);
});

test("client: a paginated range reads a single revision, and results are sorted as in etcd", async (t) => {
  const servers = await startServers(t, 1);
  const client = new QuorateClient({
    endpoints: servers.map((one) => one.status().address),
    timeoutMs: GENEROUS_MS,
  });
  t.after(() => client.close());
  const keys = Array.from({ length: 10_000 }, (_, at) => `k${String(at).padStart(5, "0")}`);
  for (let from = 0; from < keys.length; from += 100) {
    const part = keys.slice(from, from + 100);
    await client.txn({
      success: part.map((key, at) => op.put(key, json(from + ((at * 37) % 100)))),
    });
  }
  const range = client.range(ALL_KEYS);
  const first = await range.next();
  const read = [first.value?.keyText()];
  await client.deleteRange({ from: "k05000" });
  for await (const record of range) read.push(record.keyText());
  assert.deepEqual(read, keys, "what was deleted meanwhile is still of that revision");

  const { revision } = range;
  const values = await client.list(ALL_KEYS, {
    revision,
    sortBy: "value",
    order: "descend",
    limit: 3,
  });
  assert.deepEqual(
    values.kvs.map((record) => record.json()),
    [9999, 9998, 9997],
  );
  assert.deepEqual([values.count, values.more], [10_000, true]);
  const now = await client.list(ALL_KEYS, { order: "descend", limit: 2, keysOnly: true });
  assert.deepEqual(
    now.kvs.map((record) => record.keyText()),
    ["k04999", "k04998"],
  );
  assert.deepEqual([now.count, now.more, now.revision], [5000, true, revision + 1]);

  await client.compact(revision + 1);
  await assert.rejects(client.list("k00000", { revision }), {
    code: "compacted",
    compactRevision: revision + 1,
  });
  await assert.rejects(client.watch("k", { startRevision: revision }).next(), {
    code: "compacted",
    compactRevision: revision + 1,
  });
  await assert.rejects(client.list("k", { revision: revision + 9 }), { code: "futureRevision" });
});

test("client: a stopping node sends the current revision to its idle watches", async (t) => {
  const [server] = await startServers(t, 1);
  const client = await RawClient.connect(server.listenAddress);
  const range = { key: bytes("idle"), rangeEnd: bytes(""), startRevision: 0, minRevision: 0 };
  await client.ask({ type: "Watch", ...range, prevKv: false, noPut: false, noDelete: false });
  await client.ask({ type: "Put", key: bytes("other"), value: bytes("") });
  await server.stop();
  await client.until(() => client.closed ?? undefined);
  const last = client.replies.at(-1);
  assert.deepEqual(last?.type === "WatchEvents" && [last.revision, last.events], [1, []]);
});
