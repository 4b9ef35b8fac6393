import assert from "node:assert/strict";
import { test } from "node:test";
import { asOwnLeaseId, asTtlLeaseId, isTtlLeaseId } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { Code, EtcdClient } from "@quorate/wire/etcd";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { get, responsesOf } from "./kv-calls.ts";

test("etcd leases: one that keys with a TTL share is not revoked or renewed, and no client can choose such an id", async (context) => {
  const cluster = await startEtcdCluster({ size: 1 });
  const client = new EtcdClient(cluster.endpoints[0] ?? "");
  const native = new QuorateClient({ endpoints: cluster.nativeEndpoints, timeoutMs: GENEROUS_MS });
  context.after(async () => {
    client.close();
    await native.close();
    await cluster.stop();
  });
  const lease = await native.grantLease(3_600_000, {
    leaseId: asTtlLeaseId("2"),
    keepAlive: false,
  });
  await native.put("session", "", { lease });
  const id = (await get(client, "session"))?.lease ?? assert.fail("no lease");
  const refusal = { code: Code.invalidArgument };
  await assert.rejects(client.call("LeaseRevoke", { id }), refusal);
  const keepAlives = client.stream("LeaseKeepAlive");
  keepAlives.end({ id });
  await assert.rejects(responsesOf(keepAlives), refusal);
  assert.ok((await client.call("LeaseTimeToLive", { id })).ttl > 0);

  await assert.rejects(client.call("LeaseGrant", { id: asTtlLeaseId("1"), ttl: 600 }), refusal);
  const own = asOwnLeaseId(id);
  assert.equal(isTtlLeaseId(own), false);
  await client.call("LeaseGrant", { id: own, ttl: 600 });
  await client.call("LeaseRevoke", { id: own });
});
