import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";

import { startCluster } from "../../src/embedding/index.ts";

test("when a lock, leadership, lease or record object is printed, its keys are shown as text", async () => {
  await using cluster = await startCluster({ size: 1 });
  const { client } = cluster;
  const patient = { timeoutMs: 60_000 };
  const lease = await client.grantLease(600_000, patient);
  await client.put("jobs/1", '{"a":1}', { ...patient, lease });
  for (const result of [
    await client.lock("jobs/lock", { ttlMs: 600_000 }),
    await client.campaign("jobs/election", "me", { ttlMs: 600_000 }),
    await lease.timeToLive({ ...patient, keys: true }),
    await client.list("jobs/1", patient),
    await client.json().get("jobs/1", patient),
  ]) {
    assert.match(inspect(result), /'jobs\//u);
    assert.match(JSON.stringify(result), /"jobs\//u);
  }
});
