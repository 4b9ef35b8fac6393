import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { bytes, RawClient } from "../server/raw-client.ts";

/** The reply of a node without peers to a stale read of `key`, once it has replayed its own log. */
async function askAlone(cluster: Daemons, node: Daemon, key: string): Promise<ClientReply> {
  await cluster.waitForStatus(node);
  const client = await RawClient.connect(node.address);
  try {
    return await eventually("an answer", async () => {
      const reply = await client.ask({ type: "Get", key: bytes(key), consistency: "stale" });
      const isStarting = reply.type === "ErrorReply" && /has started/u.test(reply.message);
      return isStarting ? null : reply;
    });
  } finally {
    client.close();
  }
}

function valueIn(reply: ClientReply): string {
  assert.ok(reply.type === "GetReply", JSON.stringify(reply));
  return Buffer.from(reply.found?.value ?? []).toString();
}

test("a node restarted without its peers serves committed data, after both a clean stop and a crash", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const client = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 20_000 });
  t.after(() => client.close());
  await client.put("early", "1");
  await cluster.waitForConvergence();
  for (const node of cluster.nodes) await node.terminate("SIGTERM");
  for (const node of cluster.nodes) {
    node.launch();
    assert.equal(valueIn(await askAlone(cluster, node, "early")), "1", `${node.id} alone`);
    await node.terminate("SIGTERM");
  }

  for (const node of cluster.nodes) node.launch();
  await client.put("late", "2");
  await Promise.all(cluster.nodes.map((node) => node.terminate()));
  for (const node of cluster.nodes) {
    node.launch();
    assert.equal(valueIn(await askAlone(cluster, node, "early")), "1", `${node.id} alone`);
    const late = await askAlone(cluster, node, "late");
    // A crash this soon may leave open what was committed; and one of three need not have it.
    if (late.type === "GetReply") assert.equal(late.found !== null, late.revision >= 2);
    else assert.ok(late.type === "ErrorReply" && late.code === "behind", JSON.stringify(late));
    await node.terminate();
  }
});
