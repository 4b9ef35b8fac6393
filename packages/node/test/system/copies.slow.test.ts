import assert from "node:assert/strict";
import { cpSync, renameSync, rmSync, statSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";

/** Takes a snapshot of a running node's disk. The returned function kills the node and reverts it. */
function snapshotOf(node: Daemon): () => Promise<void> {
  const image = `${node.dataDirectory}-image`;
  node.pause();
  cpSync(node.dataDirectory, image, {
    recursive: true,
    filter: (path) => !statSync(path).isSocket(),
  });
  node.resume();
  return async () => {
    await node.terminate();
    rmSync(node.dataDirectory, { recursive: true });
    renameSync(image, node.dataDirectory);
  };
}

function clientOf(t: TestContext, ...nodes: readonly Daemon[]): QuorateClient {
  const endpoints = nodes.map(({ address }) => address);
  const client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
  t.after(() => client.close());
  return client;
}

// Rules: 36
test("disk rollback: a node whose disk was reverted remembers across a restart that its peers refused it", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const victim = cluster.otherThan(await cluster.waitForLeader());
  const client = clientOf(t, ...cluster.ids.map((id) => cluster.node(id)));
  const putOnAll = async (key: string): Promise<void> => {
    await client.put(key, "1");
    await eventually("the victim to acknowledge the write", async () => {
      const { peers, lastLogIndex } = await cluster.status(await cluster.waitForLeader());
      return peers.every(({ matchIndex }) => matchIndex === lastLogIndex) ? true : null;
    });
  };
  // An image from before the victim has stored the term would be refused for its term instead.
  await putOnAll("before");
  const revert = snapshotOf(victim);
  await putOnAll("acknowledged");
  await revert();
  victim.launch();
  const diagnosis = /had acknowledged entry \d+, .*quorate member replace/u;
  await victim.waitForLog(({ msg }) => diagnosis.test(String(msg)));

  await victim.terminate("SIGTERM");
  for (const id of cluster.ids) await cluster.node(id).terminate();
  victim.launch();
  const { peers } = await cluster.waitForStatus(victim);
  assert.deepEqual(
    peers.map(({ refusal }) => diagnosis.test(refusal ?? "")),
    [true, true],
  );
});

// Rules: 17
test("disk rollback: if the cluster has lost committed entries, a member that still has them exits with an error and keeps its data", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  await cluster.waitForConvergence();
  const [keeper, victim, absent] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  await clientOf(t, keeper, victim, absent).put("before", "1");
  await cluster.waitForConvergence();
  await absent.terminate();
  const revert = snapshotOf(victim);
  const client = clientOf(t, keeper, victim);
  const { revision } = await client.put("lost", "1");
  await eventually("the keeper to apply the write", async () =>
    (await cluster.status(keeper)).revision >= revision ? true : null,
  );
  await revert();
  await keeper.terminate("SIGTERM");
  for (const node of [victim, absent]) node.launch();
  await clientOf(t, victim, absent).put("after", "1");

  keeper.launch({ mayExit: true });
  assert.equal(await keeper.waitForExit(GENEROUS_MS), 9);
  assert.match(keeper.output, /error: .* has committed entries that the cluster has lost/u);
  assert.match(keeper.output, /If this directory is a copy.*If it is the original/su);
  assert.doesNotMatch(keeper.output, /InvariantError|ended by a bug/u);

  for (const node of [victim, absent]) await node.terminate();
  keeper.launch();
  await keeper.waitUntilReady();
  const { found } = await clientOf(t, keeper).get("lost", { consistency: "stale" });
  assert.notEqual(found, null);
});
