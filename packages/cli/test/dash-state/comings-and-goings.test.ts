import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeStatus } from "@quorate/wire";
import { addressOf, eventOf, statusOf, SyntheticCluster } from "../dash/synthetic.ts";

const THREE = ["n1", "n2", "n3"];
const EMPTY: Partial<NodeStatus> = {
  incarnation: "new",
  bootId: "new",
  uptimeMs: 900,
  currentTerm: 1,
  commitIndex: 1,
  lastLogIndex: 1,
  lastLogTerm: 1,
  logTail: [{ term: 1, count: 1 }],
};

function stopped(): SyntheticCluster {
  const cluster = SyntheticCluster.healthy(THREE);
  const details = { firstIndex: 1, lastIndex: 1045 };
  cluster.events("n1", [eventOf(1, "committed", { kind: "committed", details })]);
  for (const id of THREE) cluster.refuse(id);
  cluster.pass(5000);
  return cluster;
}

test("dashboard: a removed node is hidden once it is neither running nor replying", () => {
  const cluster = new SyntheticCluster([...THREE, "n4"]);
  const view = () => cluster.view();
  const shown = (): string[] => view().rows.map(({ id }) => id);
  cluster.report(cluster.ids, { lastLogIndex: 2000 });
  cluster.report(THREE, { members: statusOf("n1", THREE).members, lastLogTerm: 8 });
  assert.deepEqual(shown(), cluster.ids);
  const process = { id: "n4", address: addressOf("n4"), state: "paused", pid: 4 } as const;
  cluster.input({ kind: "local", nodes: [process] });
  cluster.refuse("n4");
  assert.deepEqual(shown(), cluster.ids);
  cluster.input({ kind: "local", nodes: [] });
  assert.deepEqual(shown(), THREE);
  assert.equal(view().logScale.lastIndex, 1047);
  for (const id of THREE) cluster.refuse(id);
  assert.deepEqual(shown(), THREE);
  cluster.report(THREE, { lastLogTerm: 8 });
  assert.deepEqual(shown(), cluster.ids, "it is a member again");
});

test("dashboard: when the cluster is rebuilt, the event feed says so once, and the old terms and log are cleared", () => {
  const cluster = stopped();
  const old = cluster.state.feed.length;
  for (const id of THREE) {
    cluster.report([id], EMPTY);
    assert.equal(cluster.view().logScale.lastIndex, 1);
    const started = eventOf(1, "started", { kind: "started", wallMs: cluster.atMs - 900 });
    cluster.events(id, [started], true);
  }
  const details = { firstIndex: 1, lastIndex: 1 };
  cluster.events("n2", [eventOf(2, "committed", { kind: "committed", details })]);
  assert.deepEqual(
    cluster
      .feed()
      .slice(old)
      .filter((line) => !line.includes("quorum")),
    [
      "cluster was rebuilt: earlier events belong to the old cluster",
      ...THREE.map((id) => `${id} started`),
      "cluster committed entry 1",
    ],
  );
  const { leaderPeriods, rolePeriods, termStarts } = cluster.state.timeline;
  assert.ok(
    [...leaderPeriods, ...rolePeriods, ...termStarts].every(({ term }) => (term ?? 0) <= 1),
  );
});

test("dashboard: detects a rebuilt local cluster even if the first reply comes from a node that the old cluster did not have", () => {
  const cluster = stopped();
  const address = addressOf("n4");
  cluster.input({ kind: "local", nodes: [{ id: "n4", address, state: "running", pid: 4 }] });
  cluster.input({ kind: "watch", address, nodeId: "n4" });
  cluster.report(["n4", ...THREE], { ...EMPTY, clusterId: "c2" });
  assert.equal(cluster.state.generation, 1);
  assert.match(cluster.feed().join(), /was rebuilt/u);
});

test("dashboard: one node with a new data directory is not reported as a rebuilt cluster", () => {
  for (const order of [THREE, THREE.toReversed()]) {
    const cluster = stopped();
    for (const id of order) cluster.report([id], id === "n1" ? EMPTY : { bootId: "new" });
    assert.doesNotMatch(cluster.feed().join("\n"), /rebuilt/u);
  }
});

test("dashboard: a restarted node's 'is back' line precedes its new events", () => {
  const cluster = stopped();
  cluster.report(["n3"], { bootId: "new", uptimeMs: 2000 });
  cluster.events("n3", [eventOf(1, "voted", { wallMs: cluster.atMs - 1500 })], true);
  assert.deepEqual(cluster.feed().slice(-2), ["n3 is back after 3 s (restarted)", "n3 voted"]);
  assert.equal(cluster.state.feed.at(-1)?.atMs, cluster.atMs - 1500);
});

test("dashboard: a resumed node's 'is back' line precedes its new events", () => {
  const cluster = SyntheticCluster.healthy(THREE);
  cluster.pass(3000, ["n3"]);
  cluster.events("n3", [eventOf(1, "voted")]);
  assert.deepEqual(cluster.feed().slice(-2), ["n3 is back after 3 s", "n3 voted"]);
});

test("dashboard: a new node at a removed node's address is not reported as being back", () => {
  const cluster = SyntheticCluster.healthy(THREE);
  cluster.refuse("n3");
  cluster.receive("n3", { kind: "state", status: statusOf("n4", ["n1", "n2", "n4"]) });
  assert.doesNotMatch(cluster.feed().join("\n"), /is back/u);
});

test("dashboard: a restarted cluster's event feed shows 'regained its quorum' before any new commit", () => {
  const cluster = stopped();
  cluster.report(["n1"], { bootId: "new", uptimeMs: 2000 });
  const details = { firstIndex: 1046, lastIndex: 1046 };
  cluster.events("n1", [eventOf(1, "committed", { kind: "committed", details })]);
  cluster.report(["n3"], { bootId: "new", uptimeMs: 1900 });
  cluster.pass(1500);
  assert.deepEqual(cluster.feed().slice(-2), [
    "cluster regained its quorum: 2 of 3 voters up, 2 needed",
    "cluster committed entry 1046",
  ]);
});

test("dashboard: when connected through a load balancer, shows partitioned nodes as unreachable, not as down", () => {
  const cluster = new SyntheticCluster([]);
  const health = () => cluster.view().health;
  const via = addressOf("n9");
  const faults = ["n2", "n3"].map(
    (peer) => ({ peer, direction: "to", dropRate: 1, delayMs: 0 }) as const,
  );
  const forward = (id: string): void => {
    cluster.input({ kind: "watch", address: addressOf(id), nodeId: id });
    cluster.receive(id, { kind: "state", status: statusOf(id, THREE), via });
  };
  cluster.input({ kind: "watch", address: via, nodeId: null });
  cluster.receive("n9", { kind: "state", status: statusOf("n1", THREE, { faults }) });
  for (const id of ["n2", "n3"]) forward(id);
  for (const id of ["n2", "n3"]) cluster.refuse(id);
  assert.equal(health(), "connecting");
  cluster.end("n9", "connecting", "the connection was cut");
  assert.doesNotMatch(cluster.feed().join(), /no longer partitioned/u);
  forward("n2");
  assert.match(
    cluster.feed().join(),
    /n2 is unreachable \(n1 cannot reach it\).*n2 is reachable again/u,
  );
  assert.doesNotMatch(cluster.feed().join(), /is down|is back|lost its quorum/u);
});
