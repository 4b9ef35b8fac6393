import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startEtcdCluster } from "./etcd-cluster.ts";

const cluster = await startEtcdCluster({ size: 1 });
after(() => cluster.stop());
const [endpoint = ""] = cluster.endpoints;

async function get(path: string): Promise<[number, string]> {
  const response = await fetch(`http://${endpoint}${path}`);
  return [response.status, await response.text()];
}

test("etcd port: serves the version, health and probes", async () => {
  assert.deepEqual(await get("/version"), [200, '{"etcdserver":"3.5.13","etcdcluster":"3.5.0"}']);
  assert.deepEqual(await get("/health"), [200, '{"health":"true","reason":""}']);
  assert.deepEqual(await get("/livez"), [200, "ok\n"]);
  assert.deepEqual(await get("/readyz"), [200, "ok\n"]);
  assert.equal((await get("/v3/kv/range"))[0], 405);
  assert.equal((await get("/v2/keys"))[0], 404);
});
