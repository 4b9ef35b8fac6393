import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { startCluster } from "../../src/embedding/index.ts";
import { leaderOf, localConfigs, startOne, untilFirstEpoch } from "../server/local-servers.ts";
import { bytes, RawClient } from "../server/raw-client.ts";
import { get, scrape, untilSamples } from "./scrape.ts";

test("metrics: each request is counted once, labeled with its type and result code", async (t) => {
  const [config] = await localConfigs(t, 1);
  const server = await startOne(t, { ...config, httpListen: "0" });
  await untilFirstEpoch([server]);
  const client = await RawClient.connect(server.listenAddress);
  t.after(() => client.close());
  const put = { type: "Put", key: bytes("a"), value: bytes("1") } as const;
  await client.ask(put);
  await client.ask(put);
  await client.ask({ ...put, ifRevision: 99 });
  await client.ask({ type: "Subscribe", resume: null, stateRateMaxHz: 1 });
  client.send({ type: "Get", key: bytes("a"), consistency: "stale", minRevision: 1000 });
  await client.ask({ type: "Status" });

  const samples = await eventually("the read's refusal", async () => {
    const all = await scrape(server.httpAddress);
    return all.has('requests_total{type="Get",code="behind"}') ? all : null;
  });
  const counted = [...samples].filter(([name, n]) => name.startsWith("requests_total") && n > 0);
  assert.deepEqual(Object.fromEntries(counted), {
    'requests_total{type="Put",code="ok"}': 2,
    'requests_total{type="Put",code="conditionFailed"}': 1,
    'requests_total{type="Get",code="behind"}': 1,
    'requests_total{type="Subscribe",code="ok"}': 1,
    'requests_total{type="Status",code="ok"}': 1,
  });
  assert.equal(samples.get('request_duration_seconds_count{type="Put"}'), 3);
  assert.equal(samples.get("raft_commit_duration_seconds_count"), 3);
  assert.ok((samples.get("disk_sync_duration_seconds_count") ?? 0) >= 3);
  assert.equal(samples.get("store_keys"), 1);
  assert.ok((samples.get("raft_last_log_index") ?? 0) >= (samples.get("raft_commit_index") ?? NaN));
  assert.equal(samples.get(`member_provisional{member="${server.status().nodeId}"}`), 0);
  assert.equal(samples.get("store_revision"), server.status().revision);
  await until("the samples that a timer takes", async () => {
    const all = await scrape(server.httpAddress);
    return all.has("disk_free_bytes") && all.get("event_loop_delay_seconds_count") !== 0;
  });
});

test("after the leader stops, the metrics show a leader change and the stopped node's replication lag", async (t) => {
  const configs = await localConfigs(t, 3);
  const servers = await Promise.all(configs.map((one) => startOne(t, { ...one, httpListen: "0" })));
  await untilFirstEpoch(servers);
  const first = await leaderOf(servers);
  const rest = servers.filter((server) => server !== first);
  const changes = (await scrape(rest[0]?.httpAddress)).get("raft_leader_changes_total") ?? NaN;
  const peer = `{peer="${first.status().nodeId}"}`;
  await first.stop();
  // It may have stored all of its successor's first entries before it stopped.
  const endpoints = rest.map((server) => server.status().address);
  await using client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
  await client.put("a", "1");

  const leader = await eventually("the lag", async () => {
    const server = await leaderOf(rest);
    const samples = await scrape(server.httpAddress);
    const isSeen = samples.get(`peer_lagging${peer}`) === 1 && samples.get("raft_is_leader") === 1;
    return isSeen && (samples.get(`peer_lag_entries${peer}`) ?? 0) > 0 ? server : null;
  });
  await untilSamples(leader.httpAddress, {
    [`peer_connected${peer}`]: 0,
    [`peer_round_trip_seconds_count${peer}`]: undefined,
    raft_voters_reachable: 2,
  });
  const after = await scrape(rest[0]?.httpAddress);
  assert.ok((after.get("raft_leader_changes_total") ?? 0) > changes);
});

test("metrics: authentication and permission failures are counted without exposing keys, values or user names", async (t) => {
  await using cluster = await startCluster({
    size: 1,
    secure: true,
    settings: { "http-listen": 0 },
  });
  const { endpoints, credentials = false, nodes } = cluster;
  await cluster.client.put("hidden-key", "hidden-value");
  await cluster.client.auth.addUser("hidden-user", { password: "hidden-password" });
  const read = async (options: object): Promise<unknown> => {
    const client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS, ...options });
    t.after(() => client.close());
    return await client.get("hidden-key");
  };
  const login = { credentials, user: "hidden-user" };
  await assert.rejects(read({ ...login, password: "hidden-password" }), {
    code: "permissionDenied",
  });
  await assert.rejects(read({ ...login, password: "hidden-guess" }), { code: "unauthenticated" });
  await assert.rejects(RawClient.connect(endpoints[0] ?? ""));

  const address = nodes[0]?.httpAddress;
  const samples = await untilSamples(address, {
    'requests_total{type="Get",code="permissionDenied"}': 1,
    'auth_refusals_total{reason="permissionDenied"}': 1,
    'auth_refusals_total{reason="password"}': 1,
    'auth_refusals_total{reason="plaintext"}': 1,
    'connections_rejected_total{reason="plaintext"}': 1,
  });
  assert.ok((samples.get('requests_total{type="Authenticate",code="ok"}') ?? 0) >= 1);
  const caEndMs = 1000 * (samples.get('certificate_expiry_timestamp_seconds{kind="ca"}') ?? 0);
  assert.ok(new Date(caEndMs).getFullYear() >= new Date().getFullYear() + 19);
  assert.doesNotMatch((await get(address, "/metrics")).text, /hidden/u);
});

test("metrics: neither a scrape nor a probe computes the application's hash", async () => {
  let hashes = 0;
  const application = () => ({
    apply: () => new Uint8Array(),
    save: () => new Uint8Array(),
    load: () => undefined,
    hash: () => {
      hashes += 1;
      return "same";
    },
  });
  await using cluster = await startCluster({
    size: 1,
    application,
    settings: { "http-listen": 0 },
  });
  const address = cluster.nodes[0]?.httpAddress;
  // The node also hashes for its own periodic check, which may fall into an attempt.
  await until("a scrape and a probe without a hash", async () => {
    const before = hashes;
    await Promise.all([scrape(address), get(address, "/readyz")]);
    return hashes === before;
  });
});
