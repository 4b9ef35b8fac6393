/* The port of etcd's API while its node starts, stops, loses its leader or changes its TLS. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect } from "node:http2";
import { get as getSecurely } from "node:https";
import { createServer } from "node:net";
import { test } from "node:test";
import { Code, EtcdClient, NotSentError } from "@quorate/wire/etcd";
import { ListenError } from "@quorate/wire/net";
import { createClusterKey, issueUserCertificate } from "@quorate/wire/pki";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { ConfigError } from "../../src/config/config-error.ts";
import { etcdClientUrl } from "../../src/config/etcd-config.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import { startServer } from "../../src/server/server.ts";
import { get, untilStatus } from "../monitoring/scrape.ts";
import { changeAccess, KEY, securityOf, withKey } from "../security/secure-servers.ts";
import { localConfigs } from "../server/local-servers.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";

const key = Buffer.from("a");

test("etcd-advertise: defaults to the node's own host, and rejects a wildcard or malformed address", () => {
  const base = { name: "a", "data-dir": "d", "cluster-id": "c", "initial-cluster": "a=db1:7001" };
  const urlOf = (listen?: string, advertise?: string, usesTls = false): string => {
    const given = { ...base, insecure: true, "etcd-listen": listen, "etcd-advertise": advertise };
    const config = parseNodeConfig(JSON.parse(JSON.stringify(given)) as typeof base);
    return etcdClientUrl(config, { host: "10.0.0.1", port: 2379 }, usesTls);
  };
  assert.equal(urlOf("0"), "http://db1:2379");
  assert.equal(urlOf("0.0.0.0:2379", undefined, true), "https://db1:2379");
  assert.equal(urlOf("[::1]:2379"), "http://[::1]:2379");
  assert.equal(urlOf("2379", "lb:80", true), "https://lb:80");
  assert.equal(urlOf("2379", "https://lb:443/"), "https://lb:443");
  for (const wrong of ["0.0.0.0:2379", "lb", "http://a:1,http://b:1", "ftp://a:1"]) {
    assert.throws(() => urlOf("2379", wrong), ConfigError);
  }
  assert.throws(() => urlOf(undefined, "lb:80"), /etcd-listen/u);
});

test("etcd port: until the cluster is initialized, a node answers health probes but rejects writes as unavailable", async (t) => {
  const [local] = await localConfigs(t, 3);
  const [port] = await freePorts(1);
  const config = { ...local, etcdListen: String(port), bootstrap: false, autoJoin: true };
  const endpoint = `127.0.0.1:${port}`;
  const other = createServer().listen(port, "127.0.0.1");
  await once(other, "listening");
  await assert.rejects(startServer(config), ListenError);
  assert.equal(existsSync(config.dataDirectory), false);
  await once(other.close(), "close");

  const waiting = new AbortController();
  const listening = Promise.withResolvers<string>();
  const started = startServer(config, { signal: waiting.signal, onWaiting: listening.resolve });
  await listening.promise;
  assert.equal((await get(endpoint, "/livez")).status, 200);
  assert.match(await untilStatus(endpoint, "/readyz", 503), /waiting for quorate init/u);
  assert.match(await untilStatus(endpoint, "/health", 503), /"health":"false"/u);
  assert.equal((await fetch(`http://${endpoint}/v3/kv/put`, { method: "POST" })).status, 503);
  using client = new EtcdClient(endpoint);
  await assert.rejects(client.call("Put", { key }), { code: Code.unavailable });
  waiting.abort();
  await assert.rejects(started, { name: "AbortError" });
  await assert.rejects(client.call("Put", { key }), NotSentError);
});

test("etcd port: a keep-alive stream can fail with 'server stopped' or 'no leader'", async () => {
  const settings = { "heartbeat-ms": 20, "election-timeout-ms": 150 };
  await using cluster = await startEtcdCluster({ settings });
  const leader = await cluster.leader();
  const [second, last] = [(leader + 1) % 3, (leader + 2) % 3];
  using client = new EtcdClient(cluster.endpoints[leader] ?? "");
  const stream = client.stream("LeaseKeepAlive");
  const puts = Array.from({ length: 100 }, () => client.call("Put", { key }));
  // Its response shows that the node has read the puts, which are not synced yet.
  await client.call("Range", { key, serializable: true });
  const stopped = cluster.stopOne(leader);
  await assert.rejects(stream.next(), { message: "etcdserver: server stopped" });
  await Promise.all([...puts, stopped]);

  await cluster.leader();
  using lone = new EtcdClient(cluster.endpoints[last] ?? "");
  const metadata = { hasleader: "true" };
  const needy = lone.stream("LeaseKeepAlive", { metadata });
  const patient = lone.stream("Watch");
  patient.send({ createRequest: { key } });
  assert.equal((await patient.next())?.created, true);
  await cluster.halt(second);
  const noLeader = { code: Code.unavailable, message: "etcdserver: no leader" };
  await assert.rejects(needy.next(), noLeader);
  await assert.rejects(lone.call("Range", { key, serializable: true }, { metadata }), noLeader);
  assert.equal((await lone.call("Range", { key, serializable: true })).kvs[0]?.version, 100);
  patient.send({ cancelRequest: { watchId: 0 } });
  assert.equal((await patient.next())?.canceled, true);
  assert.match(await untilStatus(cluster.endpoints[last], "/health", 503), /RAFT NO LEADER/u);
  assert.equal((await get(cluster.endpoints[last], "/health?serializable=true")).status, 200);
});

test("etcd port: connections are closed when the cluster starts to require TLS or when a certificate expires", async (t) => {
  await using cluster = await startEtcdCluster({ size: 1, configure: (one) => withKey(one) });
  const [[endpoint = ""], [server = assert.fail()]] = [cluster.endpoints, cluster.servers];
  const ca = KEY.ca.join("");
  const open = (tls?: { cert?: string; key?: string }): EtcdClient => {
    const client = new EtcdClient(endpoint, tls === undefined ? {} : { tls: { ...tls, ca } });
    t.after(() => client.close());
    return client;
  };
  const [plain, secure] = [open(), open({})];
  const stream = plain.stream("LeaseKeepAlive");
  await Promise.all([plain.call("Put", { key }), secure.call("Put", { key })]);
  assert.equal(securityOf(server).plaintextClients[0]?.name, "etcd-client");
  const version = getSecurely(`https://${endpoint}/version`, { ca, agent: false });
  await once(version, "response");
  version.destroy();

  const foreign = await issueUserCertificate(await createClusterKey("test"), { name: "app" });
  const untrusted = { code: Code.unauthenticated, message: /not signed by a trusted CA/u };
  await assert.rejects(open(foreign).call("Range", { key }), untrusted);

  await changeAccess(cluster.servers, "requireTls");
  await assert.rejects(stream.next(), { code: Code.unavailable });
  await assert.rejects(plain.call("Range", { key }), { message: /accepts only TLS/u });
  assert.equal((await get(endpoint, "/version")).status, 401);
  assert.equal((await secure.call("Range", { key })).count, 1);

  await changeAccess(cluster.servers, "enableAuth");
  const anonymous = connect(`https://${endpoint}`, { ca }).on("error", () => undefined);
  t.after(() => anonymous.destroy());
  await once(anonymous, "remoteSettings");
  assert.equal(anonymous.remoteSettings.maxConcurrentStreams, 128);
  await changeAccess(cluster.servers, "disableAuth");
  anonymous.request({ ":path": "/version" }).resume();
  await until("more calls", () => anonymous.remoteSettings.maxConcurrentStreams === 4096, 5);

  const certified = open(await issueUserCertificate(KEY, { name: "app" }));
  const expiring = certified.stream("LeaseKeepAlive");
  await certified.call("Range", { key });
  const wallMs = t.mock.method(Date, "now", () => 2 ** 45);
  await assert.rejects(expiring.next(), { code: Code.unavailable });
  wallMs.mock.restore();
  await until("a read", async () => (await secure.call("Range", { key })).count === 1);
});
