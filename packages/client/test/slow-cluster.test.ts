import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient, RequestError, type RequestOptions } from "@quorate/client/lib";
import { steppedPlatform } from "../../testkit/src/manual-time.ts";
import { cluster } from "./scripted-node.ts";

const CALLS: Record<string, (client: QuorateClient, options: RequestOptions) => Promise<unknown>> =
  {
    get: (client, options) => client.get("k", options),
    put: (client, options) => client.put("k", "v", options),
    "put with a TTL": (client, options) => client.put("k", "v", { ...options, ttlMs: 5000 }),
    "put in a namespace": (client, options) => client.namespace("a/").put("k", "v", options),
    grantLease: (client, options) => client.grantLease(5000, options),
    update: (client, options) => client.json().update("k", () => "v", options),
    transact: (client, options) => client.transact((tx) => tx.get("k"), options),
    mirror: (client, options) => client.mirror("k", options),
    register: (client, options) => client.register("k", "v", options),
    revert: (client, options) => client.revert("k", { ...options, toRevision: 1 }),
  };

for (const [title, isSlow, ofClient, ofCall, seconds] of [
  ["the default timeout is 5 s on an ordinary cluster", false, {}, {}, 5],
  ["the default timeout is 50 s on a --slow cluster", true, {}, {}, 50],
  ["a --slow cluster does not change an explicit client timeout", true, { timeoutMs: 5000 }, {}, 5],
  ["a --slow cluster does not change an explicit call timeout", true, {}, { timeoutMs: 5000 }, 5],
] as const) {
  test(`${title}, before and after the first handshake`, async (t) => {
    const node = (await cluster(t, 1)).node(0);
    node.hello = isSlow ? { isSlow } : {};
    node.react = () => "silence";
    const platform = steppedPlatform(100);
    const nowMs = (): number => platform.stack.nowMs();
    await using client = new QuorateClient({ endpoints: [node.address], ...ofClient }, platform);
    for (const round of ["first", "second"]) {
      const beganMs = nowMs();
      const ends = Object.entries(CALLS).map(async ([name, call]) => {
        await assert.rejects(call(client, ofCall), RequestError);
        assert.equal(Math.floor((nowMs() - beganMs) / 1000), seconds, `the ${round} ${name}`);
      });
      await Promise.all(ends);
    }
  });
}

test("session: when the cluster runs with --slow, the client waits for the reply to OpenSession instead of resending the request", async (t) => {
  const group = await cluster(t, 1);
  const node = group.node(0);
  node.hello = { isSlow: true };
  node.react = (request) =>
    request.type === "OpenSession" ? "silence" : group.answer(node, request);
  await using client = new QuorateClient(
    { endpoints: group.endpoints, timeoutMs: 1000 },
    steppedPlatform(10),
  );
  await assert.rejects(client.put("k", "v", { timeoutMs: 4000 }), RequestError);
  assert.equal(node.count("OpenSession"), 1);
});
