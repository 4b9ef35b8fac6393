import assert from "node:assert/strict";
import { test } from "./scene.ts";

test("with endpointsOnly, a follower forwards the writes, and the client reaches no other member", async (scene) => {
  const cluster = await scene.cluster();
  const at = cluster.servers.findIndex((node) => node !== cluster.leader);
  const endpoints = cluster.endpoints.slice(at, at + 1);
  const other = cluster.endpoints.find((one) => !endpoints.includes(one)) ?? assert.fail();
  const { client } = scene.program("app", { endpoints, endpointsOnly: true });
  const { client: free } = scene.program("free", { endpoints });
  for (const one of [client, free]) await scene.until(one.put("a", "1"));
  assert.deepEqual(client.endpoints, endpoints);
  await assert.rejects(scene.until(client.status(other)), /not among the endpoints/u);

  const heal = scene.partition(cluster.hosts[at] ?? "", ["app", "free"]);
  await scene.until(free.put("a", "2"));
  await assert.rejects(scene.until(client.put("a", "3")));
  heal();
  await scene.until(client.put("a", "4", { timeoutMs: 9000 }));
});

test("with endpointsOnly, a client reports a rebuild once and follows it", async (scene) => {
  const cluster = await scene.cluster();
  const { client } = scene.program("app", { endpoints: cluster.endpoints, endpointsOnly: true });
  await scene.until(client.put("a", "1"));
  cluster.rebuildEmpty();
  await scene.start(cluster);
  await assert.rejects(scene.until(client.put("a", "2")), { code: "historyChanged" });
  assert.equal((await scene.until(client.put("a", "3"))).revision, 1);
});
