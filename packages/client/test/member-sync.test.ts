import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { elapse, steppedPlatform, until } from "../../testkit/src/manual-time.ts";
import { cluster } from "./scripted-node.ts";

/** A client of a single-node cluster, with its five-second membership poll shortened to 5 ms. */
async function fastPollingClient(t: TestContext) {
  const group = await cluster(t, 4);
  group.members = [group.node(0)];
  for (const node of group.nodes) node.hello = { origin: "ours" };
  const platform = steppedPlatform();
  const stack = {
    ...platform.stack,
    after: (ms: number, fn: () => void) => platform.stack.after(ms === 5000 ? 5 : ms, fn),
  };
  const options = { endpoints: [group.node(0).address], timeoutMs: 9000, sessions: false };
  const client = new QuorateClient(options, { ...platform, stack });
  t.after(() => client.close());
  return { group, client, stack };
}

for (const former of ["ends", "runs on"]) {
  test(`an idle client tracks the membership while all members are replaced and each old node ${former === "ends" ? "stops" : "keeps running"}`, async (t) => {
    const { group, client } = await fastPollingClient(t);
    await client.put("a", "1");

    for (const offset of [1, 2, 3]) {
      const [old, next] = [group.node(offset - 1), group.node(offset)];
      group.members = [old, next];
      await until(`the address of ${next.id}`, () => client.endpoints.includes(next.address));
      group.members = [next];
      group.leader = next;
      const status = { ...group.statusOf(old), retired: true };
      old.react = ({ type, requestId }) =>
        type === "Status" ? { type: "StatusReply", requestId, status } : group.notLeader(requestId);
      if (former === "ends") await old.stop();
    }
    await group.node(3).next("Status");

    assert.equal((await client.put("a", "2")).revision, 2);
  });
}

test("a client that only requests one node's status does not start polling the member list", async (t) => {
  const { group, client, stack } = await fastPollingClient(t);
  await client.status(group.node(0).address);
  await elapse(stack, 50);
  assert.equal(group.node(0).count("Status"), 1);
});

test("a client that makes stale reads at a healthy follower connects to no other node", async (t) => {
  const { group, client } = await fastPollingClient(t);
  group.members = group.nodes;
  group.leader = group.node(1);
  await client.get("a", { consistency: "stale" });
  for (let round = 0; round < 5; round += 1) await group.node(0).next("Status");
  assert.deepEqual(
    group.nodes.map(({ connections }) => connections.length),
    [1, 0, 0, 0],
  );
});

test("an idle client does not switch to another cluster that answers at a member's address", async (t) => {
  const { group, client } = await fastPollingClient(t);
  const stranger = group.node(1);
  stranger.clusterId = "other";
  group.members = [group.node(0), stranger];
  await client.put("a", "1");
  const status = { ...group.statusOf(stranger), clusterId: "other", role: "leader" as const };
  stranger.react = ({ requestId }) => ({ type: "StatusReply", requestId, status });
  group.leader = null;
  for (let round = 0; round < 2; round += 1) await stranger.next("Status");
  for (const key of ["a", "b", "c"]) await client.get(key, { consistency: "stale" });
  assert.equal(stranger.count("Get"), 0);
});

test("a client learns the new addresses of members that move one at a time", async (t) => {
  const { group, client } = await fastPollingClient(t);
  group.members = group.nodes.slice(0, 2);
  await client.put("a", "1");
  for (const [offset, node] of [group.node(1), group.node(0)].entries()) {
    await node.move();
    await until(`the address of ${node.id}`, () => client.endpoints.includes(node.address));
    group.leader = node;
    assert.equal((await client.put("a", "2")).revision, 2 + offset);
  }
});
