import assert from "node:assert/strict";
import { test } from "node:test";
import { parseNodeConfig } from "../../src/config/node-config.ts";

const BASE = { "data-dir": "d", "cluster-id": "prod" };
const at = (address: string) => ({ ...BASE, name: "n1", "initial-cluster": `n1=${address}` });
const LOCAL = at("127.0.0.1:7001");
const AUTO_JOIN = { ...BASE, "auto-join": true };

const EXPOSED = [
  at("10.0.0.1:7001"),
  at("db1.example:7001"),
  at("127.example:7001"),
  at("localhost.example:7001"),
  at("[2001:db8::1]:7001"),
  { ...LOCAL, listen: "0.0.0.0:7001" },
  { ...LOCAL, listen: "[::]:7001" },
  { ...LOCAL, "etcd-listen": "0.0.0.0:2379" },
  { ...AUTO_JOIN, "initial-cluster": "n1=10.0.0.1:7001,n2=10.0.0.2:7001" },
  { ...AUTO_JOIN, "initial-cluster": "n1=127.0.0.1:7001", advertise: "10.0.0.4:7001" },
  { ...LOCAL, "auto-join": true, name: "n4", advertise: "10.0.0.4:7001" },
];

test("exposure: a port beyond loopback needs secure or insecure, and a key is not enough", () => {
  for (const settings of EXPOSED) {
    const keyed = { ...settings, "cluster-key": "key" };
    for (const refused of [settings, keyed, { ...settings, insecure: false }]) {
      assert.throws(() => parseNodeConfig(refused), { message: /^secure: is required to listen/u });
    }
    assert.equal(parseNodeConfig({ ...settings, insecure: true }).isInsecure, true);
    assert.equal(parseNodeConfig({ ...keyed, insecure: true }).security?.isSecure, false);
    assert.equal(parseNodeConfig({ ...keyed, secure: true }).security?.isSecure, true);
  }
});

test("exposure: loopback needs neither, whatever is advertised and wherever the metrics are", () => {
  for (const settings of [
    ...["127.0.0.2", "localhost", "LOCALHOST", "n1.localhost", "[::1]", "[::ffff:127.0.0.1]"].map(
      (host) => at(`${host}:7001`),
    ),
    { ...LOCAL, "etcd-listen": 2379, "http-listen": "0.0.0.0:7081" },
    { ...at("10.0.0.1:7001"), listen: "127.0.0.1:7001" },
    { ...AUTO_JOIN, "initial-cluster": "n1=127.0.0.1:7001,n2=localhost:7002" },
  ]) {
    assert.equal(parseNodeConfig(settings).isInsecure, undefined);
  }
});

test("exposure: secure and insecure contradict each other", () => {
  const both = { ...LOCAL, "cluster-key": "key", secure: true, insecure: true };
  assert.throws(() => parseNodeConfig(both), { message: /^insecure: cannot be set together/u });
});
