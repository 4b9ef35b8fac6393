import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { clientHello } from "@quorate/wire";
import { initCluster } from "@quorate/wire/founding";
import { Dialer, systemStack } from "@quorate/wire/net";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { ReadOutcome } from "../../src/driver/driver-outcomes.ts";
import { startCluster, startNode } from "../../src/embedding/index.ts";
import { BLANK_STATUS } from "../../src/founding/blank-status.ts";
import type { MonitoredNode, NodePhase } from "../../src/monitoring/monitored-node.ts";
import { Probes, READ_DEADLINE_MS } from "../../src/monitoring/probes.ts";
import { SimClock } from "../server/sim-clock.ts";
import { get, scrape, untilSamples, untilStatus } from "./scrape.ts";

test("probes: a node without a quorum is live but not ready, and says which check fails", async () => {
  await using cluster = await startCluster({ settings: { "http-listen": 0 } });
  for (const { httpAddress } of cluster.nodes) {
    assert.equal(await untilStatus(httpAddress, "/readyz", 200), "ok\n");
  }
  const [last, ...others] = cluster.nodes;
  const address = last?.httpAddress;
  assert.equal(
    await untilStatus(address, "/readyz?verbose", 200),
    "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n",
  );

  await Promise.all(others.map((node) => node.stop()));
  await untilSamples(address, { raft_has_leader: 0, raft_voters: 3, raft_voters_reachable: 1 });
  const unready = await get(address, "/readyz");
  assert.equal(unready.status, 503);
  assert.match(unready.text, /^\[\+\]serializable_read ok\n\[-\]linearizable_read failed: /mu);
  const expected = {
    "/livez": 200,
    "/readyz?exclude=linearizable_read": 200,
    "/readyz?exclude=non_learner&exclude=linearizable_read": 200,
    "/readyz?exclude=linearizable": 503,
    "/readyz/serializable_read": 200,
    "/readyz/linearizable_read": 503,
    "/readyz/constructor": 404,
    "/health": 404,
  };
  for (const [path, status] of Object.entries(expected)) {
    assert.equal((await get(address, path)).status, status, path);
  }
  await assert.rejects(get(others[0]?.httpAddress, "/livez"), "a stopped node has closed its port");
});

test("probes: the same HTTP port answers before and after the cluster is initialized", async (t) => {
  const [own = "", http = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const starting = startNode({
    id: "n1",
    members: { n1: own },
    dataDirectory: join(temporaryFolder(t), "n1"),
    httpListen: http,
    settings: { "auto-join": true },
  });
  await untilStatus(http, "/livez", 200);
  await untilSamples(http, { node_waiting: 1, node_loading: 0, raft_has_leader: undefined });
  assert.match(await untilStatus(http, "/readyz", 503), /waiting for quorate init/u);

  const caller = { dialer: new Dialer(), stack: systemStack, hello: clientHello("test", "test") };
  await initCluster({ ...caller, endpoints: [own], timeoutMs: GENEROUS_MS });
  await using node = await starting;
  assert.equal(node.httpAddress, http);
  await untilStatus(http, "/readyz", 200);
  const samples = await untilSamples(http, { node_waiting: 0, raft_has_leader: 1 });
  assert.ok((samples.get('requests_total{type="Found",code="ok"}') ?? 0) > 0);
});

test("health probes: a node that is not yet a member reports 'node_waiting', and a learner reports that it is not ready", async (t) => {
  await using cluster = await startCluster({ size: 1 });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using node = await startNode({
    id: "n2",
    members: { n1: cluster.endpoints[0] ?? "", n2: address },
    dataDirectory: join(temporaryFolder(t), "n2"),
    join: true,
    httpListen: 0,
  });
  await untilSamples(node.httpAddress, { node_waiting: 1, raft_voters: undefined });
  const learner = { kind: "add", id: "n2", address, asLearner: true } as const;
  await cluster.client.changeMembers(learner, { timeoutMs: GENEROUS_MS });
  await untilStatus(node.httpAddress, "/readyz?exclude=non_learner", 200);
  assert.match(await untilStatus(node.httpAddress, "/readyz", 503), /the node is a learner/u);
  await cluster.client.changeMembers({ kind: "remove", id: "n2" }, { timeoutMs: GENEROUS_MS });
  await untilSamples(node.httpAddress, { node_waiting: 1, raft_has_leader: undefined });
});

test("probes: a node with a full store stays ready", async () => {
  const settings = { "http-listen": 0, "store-max-bytes": 65_536 };
  await using cluster = await startCluster({ size: 1, settings });
  await cluster.client.put("a", new Uint8Array(70_000));
  const samples = await scrape(cluster.nodes[0]?.httpAddress);
  assert.ok((samples.get("store_bytes") ?? 0) > (samples.get("store_max_bytes") ?? Infinity));
  await untilStatus(cluster.nodes[0]?.httpAddress, "/readyz", 200);
});

test("health probes: a node is live but not ready while it is loading or stopping, or if its state has diverged", async () => {
  const run = async (phase: NodePhase, probe: "livez" | "readyz", only?: string): Promise<number> =>
    (await new Probes(new SimClock(), () => phase).run(probe, only, new URLSearchParams())).status;
  const cases: [NodePhase, string][] = [
    [{ kind: "loading" }, "serializable_read"],
    [{ kind: "stopping", node: nodeWith([]) }, "serializable_read"],
    [{ kind: "serving", node: nodeWith([], "n2") }, "data_corruption"],
  ];
  for (const [phase, check] of cases) {
    assert.equal(await run(phase, "livez"), 200);
    assert.equal(await run(phase, "readyz", check), 503);
  }
});

test("Probes: concurrent readiness probes share one linearizable read, and time out if that read hangs", async () => {
  const clock = new SimClock();
  const reads: ((outcome: ReadOutcome) => void)[] = [];
  const probes = new Probes(clock, () => ({ kind: "serving", node: nodeWith(reads) }));
  const ask = () => probes.run("readyz", "linearizable_read", new URLSearchParams());
  const replies = [ask(), ask()];
  await until("the read", () => reads.length > 0);
  clock.pass(READ_DEADLINE_MS + 1);
  for (const { text } of await Promise.all(replies)) assert.match(text, /has not caught up/u);
  const later = ask();
  assert.equal(reads.length, 1);
  reads[0]?.({ kind: "ready", readIndex: 1, appliedIndex: 1 });
  assert.equal((await later).status, 200);
});

/** The input of the probes, for states that a test cannot hold a real node in. */
function nodeWith(reads: unknown[], differsFrom: string | null = null): MonitoredNode {
  const status = () => ({ ...BLANK_STATUS, differsFrom });
  return { status, readIndex: (done: unknown) => reads.push(done) } as unknown as MonitoredNode;
}
