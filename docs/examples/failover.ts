/**
 * An application's failover test: the leader is killed while a job holds a lock. The job must keep
 * the lock, and a second worker must wait for it. `node docs/examples/failover.ts`
 */
import assert from "node:assert/strict";
import { QuorateClient } from "quorate/client";
import { startCluster } from "quorate/node";

/** The code under test: it issues invoice numbers, one worker at a time. */
async function nextInvoice(client: QuorateClient, render: () => Promise<void>): Promise<number> {
  await using _lock = await client.lock("invoices/lock", { ttlMs: 30_000 });
  const { found } = await client.get("invoices/last");
  const number = Number(found?.text() ?? 0) + 1;
  await render();
  await client.put("invoices/last", String(number));
  return number;
}

await using cluster = await startCluster({ daemons: true });
await using first = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
await using second = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });

let rival = Promise.resolve(0);
const number = await nextInvoice(first, async () => {
  rival = nextInvoice(second, async () => {});
  const killed = await cluster.kill("leader");
  assert.notEqual(await cluster.leader(), killed);
  await cluster.restart(killed);
});

assert.equal(await rival, number + 1);
console.log(`invoices: ${number}, ${await rival}`);
