import assert from "node:assert/strict";
import { test } from "node:test";
import type { ListAnswer } from "@quorate/client/lib";
import { ALL_KEYS, op } from "@quorate/client/lib";
import { Daemons } from "@quorate/testkit/daemons";
import { readRecorded } from "../etcd-model/recording/recorded.ts";
import { ServerAsEtcd } from "../etcd-model/server-as-etcd.ts";

test("a server and the client library give the same results as etcd for 2,000 recorded operations", async (t) => {
  const cluster = await Daemons.start(t);
  await using server = new ServerAsEtcd(cluster.node("n1").address);
  // A new store keeps history from when it takes transactions, a moment after its election.
  await server.client.txn({});
  const { operations } = readRecorded();
  let compared = 0;
  for (const [at, { operation, answer }] of operations.entries()) {
    const told = await server.apply(operation);
    // Had it changed etcd's store, the answers after it would differ.
    if (told === null) continue;
    assert.deepEqual(told, answer, `${at}: ${JSON.stringify(operation)}`);
    compared += 1;
  }
  t.diagnostic(`${compared} of ${operations.length} answers compared`);
  assert.ok(compared > 0.98 * operations.length);
});

function summaryOf({ kvs, count, more }: Omit<ListAnswer, "kind">): unknown {
  return { keys: kvs.map((record) => record.keyText()), count, more };
}

// The store of the recording is too small for the client to merge sorted parts.
test("a paginated list is sorted and limited the same way as a range in a transaction", async (t) => {
  const { client } = await Daemons.start(t);
  for (let count = 0; count < 17; count += 1) {
    await client.put(`key ${(count * 7) % 12}`, Buffer.alloc(64 * 1024, count % 5));
  }
  for (const sortBy of ["key", "version", "create", "mod", "value"] as const) {
    for (const order of ["none", "ascend", "descend"] as const) {
      for (const cut of [{}, { limit: 5 }, { limit: 2, minModRevision: 8 }]) {
        const options = { sortBy, order, ...cut };
        const whole = await client.txn({
          success: [op.list(ALL_KEYS, { ...options, keysOnly: true })],
        });
        assert.ok(whole.succeeded);
        const merged = await client.list(ALL_KEYS, options);
        assert.deepEqual(summaryOf(merged), summaryOf(whole.responses[0]), JSON.stringify(options));
      }
    }
  }
});
