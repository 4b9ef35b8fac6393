import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { Code, EtcdClient } from "@quorate/wire/etcd";
import { until } from "@quorate/testkit/eventually";
import { delayUntilFirstRevision } from "../../src/api/etcd/first-revision.ts";
import type { Call } from "../../src/api/etcd/rpc.ts";
import { SimClock } from "../server/sim-clock.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";

const key = Buffer.from("k");
const LONG_TIMEOUT = { timeoutMs: 120_000 };

test("etcd API: a watch on a follower keeps delivering maximum-size values after a leader failover", async () => {
  await using cluster = await startEtcdCluster({
    configure: ({ etcdListen = "", ...config }) =>
      config.nodeId === "n3" ? { ...config, etcdListen } : config,
  });
  await using native = new QuorateClient({ endpoints: cluster.nativeEndpoints, ...LONG_TIMEOUT });
  using client = new EtcdClient(cluster.endpoints[2] ?? "");
  await until("revision 1", () => cluster.servers.every((one) => one.status().revision === 1));
  assert.equal((await client.call("Range", { key })).header?.revision, 1);
  await until("n1 to lead", async () => {
    await native.moveLeader("n1").catch(() => null);
    return (await cluster.leader()) === 0;
  });

  const watch = client.stream("Watch", LONG_TIMEOUT);
  watch.send({ createRequest: { key, prevKv: true } });
  assert.equal((await watch.next())?.created, true);
  // With its key and the fields' tags, this fills etcd's largest request.
  const value = Buffer.alloc(1536 * 1024 - 7, 1);
  assert.equal((await client.call("Put", { key, value }, LONG_TIMEOUT)).header?.revision, 2);
  assert.equal((await watch.next())?.events[0]?.kv?.modRevision, 2);

  await cluster.halt(0);
  assert.equal((await native.put(key, value)).revision, 3);
  watch.send({ progressRequest: {} });
  let response = await watch.next();
  // This node may have answered before it applied the write.
  if (response?.watchId === -1) assert.equal(response.header?.revision, 2);
  if (response?.watchId === -1) response = await watch.next();
  const [{ kv, prevKv } = {}] = response?.events ?? [];
  assert.ok([kv, prevKv].every((record) => value.equals(record?.value ?? key)));

  await cluster.restart(0);
  await until("n3 to be removed", async () => {
    await native.changeMembers({ kind: "remove", id: "n3" }).catch(() => null);
    return cluster.servers[2]?.status().retired === true;
  });
  const removed = { code: Code.unavailable, message: /removed from the cluster/u };
  await assert.rejects(async () => {
    for await (const { watchId } of watch) assert.equal(watchId, -1);
  }, removed);
  await assert.rejects(client.stream("Watch", LONG_TIMEOUT).next(), removed);
  assert.equal(cluster.servers[2]?.status().watches, 0);
});

test("etcd API: a call to a new cluster waits until the store reaches revision 1", async () => {
  const clock = new SimClock();
  const store = { revision: 0 };
  const { Compact } = delayUntilFirstRevision(
    { store, clock },
    { Compact: () => Promise.resolve({ header: { revision: store.revision } }) },
  );
  const callAfter = async (waitMs: number, revision: number): Promise<unknown> => {
    const reply = Compact?.({ revision: 1, physical: false }, { isEnded: false } as Call);
    store.revision = revision;
    clock.pass(waitMs);
    return await reply;
  };
  const unavailable = { code: Code.unavailable, message: /needs a leader, and every member up/u };
  await assert.rejects(callAfter(4000, 0), unavailable);
  assert.deepEqual(await callAfter(100, 1), { header: { revision: 1 } });
});
