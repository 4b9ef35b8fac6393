import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type Epoch, HISTORY_CAPABILITY } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { GENEROUS_TIMEOUT_MS } from "../../testkit/src/manual-time.ts";
import { cluster } from "./scripted-node.ts";

const FIRST: Epoch = { number: 1, id: 11, revision: 0 };
const SECOND: Epoch = { number: 2, id: 22, revision: 0 };

/** A client that has written to n1, in the first epoch. */
async function setUp(t: TestContext) {
  const nodes = await cluster(t, 2);
  for (const node of nodes.nodes) {
    node.capabilities = ["etcd-store", HISTORY_CAPABILITY];
    node.hello = { origin: "o", epochs: [FIRST] };
  }
  const { endpoints } = nodes;
  const client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_TIMEOUT_MS, sessions: false });
  t.after(() => client.close());
  await client.put("k", "1");
  return { nodes, client };
}

test("after the cluster is rolled back to older data, the client accepts the new leader although its term is lower", async (t) => {
  const { nodes, client } = await setUp(t);
  const next = nodes.node(1);
  const epochs = [FIRST, { ...SECOND, revision: nodes.revision }];
  await nodes.node(0).stop();
  await next.stop();
  next.hello = { origin: "o", epochs };
  nodes.leader = next;
  nodes.term -= 1;
  await next.start();
  await client.get("k");
  await client.put("k", "2");
  assert.equal(next.count("Put"), 1);
});

test("client: a put succeeds even if the node sends an outdated HistoryUpdate message after a newer one", async (t) => {
  const { nodes, client } = await setUp(t);
  const node = nodes.node(0);
  const relayed = [FIRST, { ...SECOND, revision: nodes.revision }];
  node.react = (request, connection) => {
    for (const epochs of [relayed, [FIRST]]) {
      connection.send({ type: "HistoryUpdate", origin: "o", epochs });
    }
    return nodes.answer(node, request);
  };
  assert.equal((await client.put("k", "2")).revision, 2);
});
