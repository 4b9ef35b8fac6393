import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { localConfigs, startOne } from "../server/local-servers.ts";

test("a status counts no bookkeeping as writes", async (t) => {
  const [config] = await localConfigs(t, 1);
  const server = await startOne(t, config);
  await using client = new QuorateClient({
    endpoints: [server.listenAddress],
    timeoutMs: GENEROUS_MS,
  });
  await client.put("key", "value");
  const { writesApplied, lastLogIndex } = server.status();
  assert.equal(writesApplied, 1);
  assert.ok(lastLogIndex > 3);
});
