import assert from "node:assert/strict";
import { test } from "node:test";
import { CLIENT_REQUESTS } from "@quorate/wire";
import { startServer } from "../../src/server/server.ts";
import type { Policy } from "../../src/service/request-context.ts";
import type { Request } from "../limits/limits-node.ts";
import { SAMPLES } from "../limits/request-samples.ts";
import { untilFirstEpoch, localConfigs } from "../server/local-servers.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";

test("policy: one that denies everything refuses every request and stream, without effect", async (t) => {
  const policy: Policy = ({ name }, permission, { type }) => ({
    code: "invalid",
    message: `${name} lacks ${permission} for ${type}`,
  });
  const [config] = await localConfigs(t, 1);
  assert.ok(config !== undefined);
  const server = await startServer({ ...config, allowFaults: true }, { policy });
  t.after(() => server.stop());
  await untilFirstEpoch([server]);
  const before = server.status();
  const client = await RawClient.connect(server.listenAddress, clientHello({ from: "eve" }));
  t.after(() => client.close());

  for (const [type, { permission }] of Object.entries(CLIENT_REQUESTS)) {
    // They have no reply, and affect only the caller's own connection.
    if (type === "Cancel" || type === "EnableForwarding") continue;
    if (type === "Authenticate" || type === "ActAs") continue;
    const reply = await client.ask({ type, ...SAMPLES[type as keyof typeof SAMPLES] } as Request);
    assert.equal(
      reply.type === "ErrorReply" && reply.message,
      `eve lacks ${permission} for ${type}`,
    );
  }
  const { lastLogIndex, subscribers, watches, faults } = server.status();
  assert.deepEqual([lastLogIndex, subscribers, watches, faults], [before.lastLogIndex, 0, 0, []]);
});
