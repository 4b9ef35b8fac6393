import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { startEtcdCluster } from "./etcd-cluster.ts";

const PUT = 'POST /v3/kv/put HTTP/1.0\r\nContent-Length: 14\r\n\r\n{"key":"YQ=="}';

test("the server stops retrying a JSON put once the client half-closes the connection", async (t) => {
  await using cluster = await startEtcdCluster({ size: 2 });
  const [server, endpoint = ""] = [cluster.servers[0], cluster.endpoints[0]];
  await cluster.halt(1);
  await until("there is no leader", () => server?.status().leaderId === null, 5);
  const dial = () => connect({ host: "127.0.0.1", port: Number(endpoint.split(":")[1]) });
  const patient = dial();
  t.after(() => patient.destroy());
  await new Promise((resolve) => patient.write(PUT, resolve));
  // If both were retried until the node gives up, the earlier one would end first.
  await fetch(`http://${endpoint}/version`).then((reply) => reply.text());
  const first = await Promise.race([
    patient.toArray().then(() => "the patient client"),
    dial().end(PUT).toArray(),
  ]);
  assert.match(String(first), /^HTTP\/1\.1 503 /u);
});
