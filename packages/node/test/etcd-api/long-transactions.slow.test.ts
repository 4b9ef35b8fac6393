import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation } from "@quorate/wire";
import { eventually } from "@quorate/testkit/eventually";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { unconditional, first, keyAt, put, read, times } from "../limits/operations.ts";
import { RawClient } from "../server/raw-client.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";

test("max-txn-ops: a reply too large for the client to decode becomes an error, and the connection stays open", async () => {
  await using cluster = await startEtcdCluster({
    size: 1,
    configure: (config) => ({
      ...config,
      electionTimeoutMs: 3000,
      storeLimits: { ...DEFAULT_STORE_LIMITS, maxTxnOps: 10_000 },
    }),
  });
  const server = cluster.servers[0] ?? assert.fail();
  await eventually("the store's upgrade", () => (server.status().revision > 0 ? true : null));
  const raw = await RawClient.connect(server.listenAddress);
  const ask = (...steps: Operation[]) =>
    raw.ask({ type: "Txn", session: null, transaction: unconditional(...steps) }, 60_000);
  try {
    assert.equal((await ask(...times(8000, (at) => put(keyAt("k", at))))).type, "TxnReply");
    // Each of these operations takes 12 values of the reply, and the rest of it 11.
    const reads = (count: number) => times(count, () => read(first("k", 1)));
    const reply = await ask(...reads(5461));
    assert.ok(reply.type === "ErrorReply");
    assert.deepEqual([reply.code, reply.outcome], ["tooLarge", "unknown"]);
    assert.equal((await ask(...reads(5460))).type, "TxnReply");
  } finally {
    raw.close();
  }
});
