import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { Code, EtcdClient } from "@quorate/wire/etcd";
import { startEtcdCluster } from "./etcd-cluster.ts";

const LONG_TIMEOUT = { timeoutMs: 120_000 };

test("etcd API: a watch can start from an automatically compacted revision if the watched key has not changed since", async () => {
  const settings = { "history-ms": "0", "history-revisions": "1" };
  await using cluster = await startEtcdCluster({ size: 1, settings });
  const [key, busy] = [Buffer.from("idle"), Buffer.from("busy")];
  using writer = new EtcdClient(cluster.endpoints[0] ?? "");
  await until("revision 10 to be compacted", async () => {
    await writer.call("Put", { key: busy }, LONG_TIMEOUT);
    const read = writer.call("Range", { key, revision: 10 }, LONG_TIMEOUT);
    return await read.then(
      () => false,
      ({ message }: Error) => message.endsWith("compacted"),
    );
  });
  await cluster.halt(0);
  await cluster.restart(0);

  using client = new EtcdClient(cluster.endpoints[0] ?? "");
  const { header } = await client.call("Put", { key }, LONG_TIMEOUT);
  const watch = client.stream("Watch", LONG_TIMEOUT);
  watch.send({ createRequest: { key: Buffer.from("absent"), startRevision: 2 } });
  assert.equal((await watch.next())?.created, true);
  watch.send({ progressRequest: {} });
  const progress = await watch.next();
  assert.deepEqual([progress?.canceled, progress?.header?.revision], [false, header?.revision]);

  await client.call("Compact", { revision: 5 }, LONG_TIMEOUT);
  await assert.rejects(client.call("Compact", { revision: 5 }, LONG_TIMEOUT), {
    code: Code.outOfRange,
  });
  watch.send({ createRequest: { key: Buffer.from("absent"), startRevision: 4 } });
  assert.equal((await watch.next())?.created, true);
  assert.equal((await watch.next())?.canceled, true);
});
