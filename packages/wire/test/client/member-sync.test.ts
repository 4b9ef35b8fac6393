import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { QuorateClient } from "@quorate/wire/client";
import { systemPlatform } from "../../src/client/client-platform.ts";
import { cluster } from "./scripted-node.ts";

/** A client of a cluster of one, for which the five seconds between its questions pass at once. */
async function hurried(t: TestContext) {
  const group = await cluster(t, 4);
  group.members = [group.node(0)];
  const stack = {
    ...systemPlatform.stack,
    after: (ms: number, fn: () => void) => systemPlatform.stack.after(ms === 5000 ? 5 : ms, fn),
  };
  const options = { endpoints: [group.node(0).address], timeoutMs: 9000, sessions: false };
  const client = new QuorateClient(options, { ...systemPlatform, stack });
  t.after(() => client.close());
  return { group, client };
}

for (const former of ["ends", "runs on"]) {
  test(`an idle client follows while each member is replaced, and ${former}`, async (t) => {
    const { group, client } = await hurried(t);
    await client.put("a", "1");

    for (const offset of [1, 2, 3]) {
      const [old, next] = [group.node(offset - 1), group.node(offset)];
      group.members = [old, next];
      for (let tries = 0; !client.endpoints.includes(next.address); tries += 1) {
        assert.ok(tries < 2000, `the client has not learnt of ${next.id}`);
        await pause(5);
      }
      group.members = [next];
      group.leader = next;
      const status = group.statusOf(old);
      old.react = ({ requestId }) => ({ type: "StatusReply", requestId, status });
      if (former === "ends") await old.stop();
    }
    await group.node(3).next("Status");

    assert.equal((await client.put("a", "2")).revision, 2);
  });
}

test("a client that only asks nodes by name asks nothing by itself", async (t) => {
  const { group, client } = await hurried(t);
  await client.status(group.node(0).address);
  await pause(50);
  assert.equal(group.node(0).count("Status"), 1);
});
