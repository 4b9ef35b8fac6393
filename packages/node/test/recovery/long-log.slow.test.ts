import assert from "node:assert/strict";
import { test } from "node:test";
import { dialerFor } from "@quorate/client/credentials";
import { readEntries } from "@quorate/client/lib";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { clientHello, decodeEntries } from "@quorate/wire";
import { systemStack } from "@quorate/wire/net";
import { applyRecovery, planRecovery } from "@quorate/wire/recovery";
import { startCluster } from "../../src/embedding/index.ts";
import { TAIL_MAX_BYTES } from "../../src/raft/index.ts";

const LONG_TIMEOUT = { timeoutMs: GENEROUS_MS };
const VALUE_BYTES = 500_000;
const KEYS = Array.from(
  { length: Math.ceil((2 * TAIL_MAX_BYTES) / VALUE_BYTES) },
  (_, at) => `<key ${at}>`,
);

test("a long log: an archiver and a recovery get the entries that have left memory", async () => {
  await using cluster = await startCluster({ size: 2 });
  const { client, nodes, endpoints } = cluster;
  const [n1 = assert.fail(), n2 = assert.fail()] = nodes;
  const { applied: start } = await readEntries(client, null, LONG_TIMEOUT);
  for (const key of KEYS) await client.put(key, Buffer.alloc(VALUE_BYTES, key), LONG_TIMEOUT);
  await n1.caughtUp();
  const { snapshotIndex, lastApplied } = n1.status();
  assert.equal(snapshotIndex, 0);

  const archived: string[] = [];
  for (let after = start; after.index < lastApplied;) {
    const { records } = await readEntries(client, after, { ...LONG_TIMEOUT, endpoint: n1.address });
    for (const { index, term, data } of decodeEntries(records)) {
      assert.equal(index, after.index + 1);
      after = { ...after, index, term };
      archived.push(...(/<key \d+>/u.exec(Buffer.from(data).toString("latin1")) ?? []));
    }
  }
  assert.deepEqual(archived, KEYS);

  await n2.stop();
  const caller = { stack: systemStack, hello: clientHello("test", "test"), ...LONG_TIMEOUT };
  const admin = { ...caller, endpoints, dialer: dialerFor({ credentials: false }) };
  const { plan } = await eventually("a plan", () => planRecovery(admin).catch(() => null));
  await applyRecovery({ ...admin, planId: plan.id, lost: ["n2"], wallMs: () => 0 });
  await assert.rejects(client.get("key", LONG_TIMEOUT), { code: "historyChanged" });
  for (const key of KEYS) {
    const { found } = await client.get(key, LONG_TIMEOUT);
    assert.ok(Buffer.alloc(VALUE_BYTES, key).equals(found?.value ?? Buffer.alloc(0)), key);
  }
});
