import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";

import { QuorateClient, type QuorateClientOptions, RequestError } from "@quorate/client/lib";
import { type ClusterKey, createClusterKey, issueNodeCertificate } from "@quorate/wire/pki";
import { GENEROUS_TIMEOUT_MS, steppedPlatform } from "../../testkit/src/manual-time.ts";
import { refusal, ScriptedCluster, ScriptedNode } from "./scripted-node.ts";

const PASSWORD = "correct horse battery";
const [OURS, FOREIGN] = await Promise.all([createClusterKey("c1"), createClusterKey("c1")]);
const LOGIN = { tls: { ca: OURS.ca }, user: "ann", password: PASSWORD };

/** One node for each key; null: in plaintext. They accept {@link PASSWORD}, and the first leads. */
async function clusterOf(t: TestContext, ...keys: (ClusterKey | null)[]): Promise<ScriptedCluster> {
  const nodes = keys.map((_, offset) => new ScriptedNode(`n${offset + 1}`));
  const cluster = new ScriptedCluster(nodes);
  for (const [offset, node] of nodes.entries()) {
    const clusterKey = keys[offset] ?? null;
    if (clusterKey !== null) {
      const material = await issueNodeCertificate(clusterKey, { name: node.id });
      node.security = { clusterId: "c1", material: () => material };
    }
    node.react = (request) => {
      const { requestId } = request;
      if (request.type !== "Authenticate") return cluster.answer(node, request);
      const isRight = request.password === PASSWORD;
      return isRight
        ? { type: "AuthenticateReply", requestId }
        : refusal(requestId, "unauthenticated");
    };
    await node.start();
    t.after(() => node.stop());
  }
  return cluster;
}

/** Without a timeout, so a denial that were retried would hang the test. */
function clientOf(
  t: TestContext,
  { endpoints }: ScriptedCluster,
  options: QuorateClientOptions,
): QuorateClient {
  const client = new QuorateClient(
    { endpoints, timeoutMs: Infinity, ...options },
    steppedPlatform(),
  );
  t.after(() => client.close());
  return client;
}

async function assertDenied(
  request: Promise<unknown>,
  code: string,
  outcome = "notApplied",
): Promise<void> {
  await assert.rejects(request, (error) => {
    assert.ok(error instanceof RequestError);
    assert.deepEqual([error.code, error.outcome], [code, outcome]);
    assert.ok(!inspect(error, { depth: Infinity }).includes("correct horse"));
    return true;
  });
}

const LIMITED = { timeout: GENEROUS_TIMEOUT_MS };

test(
  "password login: is sent exactly once per connection, as the first request",
  LIMITED,
  async (t) => {
    const cluster = await clusterOf(t, OURS);
    const node = cluster.node(0);
    const { react } = node;
    const types = new Map<object, string[]>();
    node.react = (request, connection) => {
      types.set(connection, [...(types.get(connection) ?? []), request.type]);
      return react(request, connection);
    };
    const client = clientOf(t, cluster, LOGIN);
    await Promise.all([client.get("a"), client.get("b")]);
    await client.status(node.address, { reconnect: true });
    await client.put("c", "1");
    assert.ok(types.size >= 2);
    for (const seen of types.values()) assert.equal(seen.lastIndexOf("Authenticate"), 0);
  },
);

test(
  "password login: a wrong password fails at once, and no other request is sent",
  LIMITED,
  async (t) => {
    const cluster = await clusterOf(t, OURS, OURS, OURS);
    await cluster.node(2).stop();
    const client = clientOf(t, cluster, { ...LOGIN, password: "correct horse staple" });
    await assertDenied(client.put("a", "1"), "unauthenticated");
    await assertDenied(client.status(cluster.node(0).address), "unauthenticated");
    const types = cluster.nodes.flatMap(({ requests }) => requests.map(({ type }) => type));
    assert.deepEqual([...new Set(types)], ["Authenticate"]);
  },
);

test(
  "password login: nothing is sent to a node that uses plaintext or a different CA",
  LIMITED,
  async (t) => {
    for (const key of [null, FOREIGN]) {
      const cluster = await clusterOf(t, key);
      await assertDenied(clientOf(t, cluster, LOGIN).put("a", "1"), "untrustedNode");
      assert.deepEqual(cluster.node(0).requests, []);
    }
  },
);

test(
  "password login: the password is not sent to another cluster's node, even if both clusters share a CA",
  LIMITED,
  async (t) => {
    const cluster = await clusterOf(t, OURS);
    await assertDenied(
      clientOf(t, cluster, { ...LOGIN, clusterId: "c2" }).get("a"),
      "untrustedNode",
    );
    assert.deepEqual(cluster.node(0).requests, []);
  },
);

test("password login: is retried if the node is overloaded", LIMITED, async (t) => {
  const cluster = await clusterOf(t, OURS);
  const node = cluster.node(0);
  const { react } = node;
  node.react = (request, connection) =>
    node.requests.length === 1
      ? refusal(request.requestId, "overloaded")
      : react(request, connection);
  assert.equal((await clientOf(t, cluster, LOGIN).get("a")).found?.text(), "a");
});

test(
  "without credentials, every kind of call to a secure cluster fails with an 'unauthenticated' error",
  LIMITED,
  async (t) => {
    const client = clientOf(t, await clusterOf(t, OURS, OURS), {});
    const calls = [
      client.get("a"),
      client.put("a", "1"),
      client.watch("a").next(),
      client.mirror({ prefix: "a/" }),
      client.lock("a"),
      client.observe("a").next(),
      client.register("web", "here"),
    ];
    await Promise.all(calls.map((call) => assertDenied(call, "unauthenticated")));
  },
);

test(
  "put: if the only running node has an untrusted certificate, the client retries until a trusted node starts",
  LIMITED,
  async (t) => {
    const cluster = await clusterOf(t, OURS, OURS, FOREIGN);
    await Promise.all([cluster.node(0).stop(), cluster.node(1).stop()]);
    const client = clientOf(t, cluster, LOGIN);
    const put = client.put("a", "1");
    for (let tries = 0; tries < 3; tries++) {
      await assertDenied(client.status(cluster.node(2).address), "untrustedNode");
    }
    await cluster.node(0).start();
    assert.equal((await put).revision, 1);
  },
);

test(
  "when a write's first attempt gets no reply and the retry is denied, the outcome is reported as unknown",
  LIMITED,
  async (t) => {
    const cluster = await clusterOf(t, OURS);
    const node = cluster.node(0);
    const { react } = node;
    node.react = (request, connection) => {
      if (node.count("Put") === 0) return react(request, connection);
      if (request.type !== "Put") return refusal(request.requestId, "unauthenticated");
      connection.close();
      return "silence";
    };
    await assertDenied(clientOf(t, cluster, LOGIN).put("a", "1"), "unauthenticated", "unknown");
  },
);

test(
  "a request that gets an 'unauthenticated' error after a successful login is retried only once",
  LIMITED,
  async (t) => {
    const cluster = await clusterOf(t, OURS);
    const node = cluster.node(0);
    const { react } = node;
    node.react = (request, connection) =>
      request.type === "Put"
        ? refusal(request.requestId, "unauthenticated")
        : react(request, connection);
    await assertDenied(clientOf(t, cluster, LOGIN).put("a", "1"), "unauthenticated");
    assert.equal(node.count("Put"), 2);
  },
);
