import assert from "node:assert/strict";
import { test } from "node:test";
import { describeWorkingPredecessor, type NodeStatus } from "@quorate/wire";

import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import { describeHealth } from "../../src/cluster/reports/cluster-wording.ts";
import { repairCommands } from "../../src/cluster/health/missing-nodes.ts";
import type { NodeObservation } from "../../src/cluster/health/node-health.ts";
import type { ClusterReport } from "../../src/cluster/health/report-types.ts";
import { healthLine } from "../../src/cluster/reports/status-table.ts";
import { Hints } from "../../src/shell/hints.ts";
import { whyNoLeader } from "../../src/why/answers.ts";
import { replied, statusOf } from "../dash/synthetic.ts";

const IDS = ["n1", "n2", "n3"];
const LEADERLESS = { role: "follower", leaderId: null } as const;

function answered(id: string, ids: string[], facts: Partial<NodeStatus>): NodeObservation {
  return replied(statusOf(id, ids, facts));
}

function down(id: string, facts: Partial<NodeObservation> = {}): NodeObservation {
  const { address } = statusOf(id, IDS);
  return { id, address, answer: { kind: "refused" }, localState: null, dataLost: false, ...facts };
}

/** Everything that `status` and `why` tell the operator. */
function adviceOf(report: ClusterReport): string {
  const { causes } = whyNoLeader({ report, events: new Map() });
  return [
    healthLine(report, (_tone, text) => text, new Hints("quorate", () => true)),
    ...report.nodes.map(({ note }) => note),
    ...causes.map(({ remedy }) => remedy),
  ].join("\n");
}

const SURVIVOR = answered("n1", IDS, LEADERLESS);
const WIPED = { localState: "down", dataLost: true } as const;

test("lost quorum: the advice is to restart the missing nodes first, and to recover as a last resort", () => {
  const report = reportCluster([SURVIVOR, down("n2"), down("n3")]);
  const { causes } = whyNoLeader({ report, events: new Map() });
  assert.deepEqual(
    causes.map(({ code }) => code),
    ["nodesDown", "quorumLost"],
  );
  assert.match(causes[0]?.remedy ?? "", /^restart each .*quorate data verify DIR$/u);
  assert.match(
    adviceOf(report),
    /First check .* mounted\. If the missing members are gone for good: quorate recover/u,
  );
});

test("lost quorum: the report does not suggest 'quorate recover' while a quorum may still exist", () => {
  for (const nodes of [
    [SURVIVOR, down("n2", { localState: "down" }), down("n3", WIPED)],
    [SURVIVOR, answered("n2", IDS, LEADERLESS), down("n3")],
    IDS.map((id) => down(id)),
  ]) {
    assert.doesNotMatch(adviceOf(reportCluster(nodes)), /recover/u);
  }
});

test("lost quorum: the report suggests 'quorate recover', not 'member replace'", () => {
  const wiped = reportCluster([SURVIVOR, down("n2", WIPED), down("n3", WIPED)]);
  assert.deepEqual(repairCommands(wiped.nodes), ["quorate recover"]);
  const refusal = "n2 has lost its data; replace it with a new node: quorate member replace n2";
  const peers = statusOf("n2", IDS).peers.map((peer) => ({
    ...peer,
    refusal,
    refusalCode: "wrongIncarnation",
  }));
  const copy = answered("n2", IDS, { ...LEADERLESS, peers });
  for (const report of [wiped, reportCluster([SURVIVOR, copy, down("n3")])]) {
    assert.match(adviceOf(report), /quorate recover/u);
    assert.doesNotMatch(adviceOf(report), /member replace/u);
  }
});

test("lost quorum: 'quorate data verify' is suggested for a local node that failed to start", () => {
  const failed = down("n2", { localState: "down", failedStartDataDirectory: "/data/n2" });
  const advice = adviceOf(reportCluster([SURVIVOR, failed, down("n3")]));
  assert.match(advice, /its last start failed; check its data: quorate data verify \/data\/n2/u);
});

test("after a recovery from quorum loss, status suggests removing the lost local nodes, not starting or replacing them", () => {
  const recovered = answered("n1", ["n1"], { role: "leader", leaderId: "n1", replaces: ["old"] });
  const report = reportCluster([recovered, down("n2", { localState: "down" }), down("n3", WIPED)]);
  assert.deepEqual(repairCommands(report.nodes), []);
  assert.equal(report.nodes[2]?.note, "not a member: quorate remove-node n3");
});

test("cluster status: shows the restored cluster even if most nodes still run the original one", () => {
  const old = { origin: "old", currentTerm: 90, leaderId: "n2" };
  const lineage = { origin: "new", replaces: ["old"] };
  const report = reportCluster([
    answered("n1", ["n1"], { ...lineage, role: "leader", leaderId: "n1", currentTerm: 8 }),
    answered("n2", IDS, { ...old, role: "leader" }),
    answered("n3", IDS, { ...old, role: "follower" }),
  ]);
  assert.deepEqual(
    report.nodes.map(({ id, health }) => `${id} ${health}`),
    ["n1 ok", "n2 replaced", "n3 replaced"],
  );
  assert.match(
    describeHealth(report).text,
    /^degraded: leader n1, term 8\. 1\/1 up.* n2 and n3 are still running with data from before a restore or recovery/u,
  );
});

test("if the endpoints reach two unrelated clusters, status names both and advises correcting the endpoints", () => {
  const report = reportCluster(
    IDS.map((id) => {
      const origin = id === "n1" ? "a" : "b";
      return answered(id, IDS, { origin, stateHash: origin, storeMaxBytes: 1000 });
    }),
  );
  assert.match(
    report.reasons[0] ?? "",
    /different clusters \(\S+ at \S+, \S+ versus \S+ at \S+\)/u,
  );
  assert.match(adviceOf(report), /correct the endpoints/u);
  assert.doesNotMatch(adviceOf(report), /member replace|quorate recover/u);
});

test("cluster status: suggests 'quorate recover' when two of three nodes are banned", () => {
  const exclusion = "it is a copy; run quorate member replace";
  const copies = ["n2", "n3"].map((id) => answered(id, IDS, { ...LEADERLESS, exclusion }));
  const report = reportCluster([SURVIVOR, ...copies]);
  const healths = report.nodes.map(({ health }) => health);
  assert.deepEqual(healths, ["no leader", "refused", "refused"]);
  assert.match(adviceOf(report), /quorate recover/u);
});

test("cluster status: reports a stray node as a separate cluster, even if it claims to be a member", () => {
  const status = statusOf("n1", IDS);
  const members = status.members.map((one) =>
    one.id === "n1" ? { ...one, address: "stray:1" } : one,
  );
  const refusal = { refusal: "lost; quorate member replace n1", refusalCode: "wrongIncarnation" };
  const peers = status.peers.map((peer) => ({ ...peer, ...refusal }));
  const stray = answered("n1", IDS, { ...LEADERLESS, members, peers });
  const report = reportCluster([
    { ...stray, id: "stray:1", address: "stray:1" },
    answered("n2", IDS, {}),
    answered("n3", IDS, {}),
  ]);
  assert.match(report.mixedClustersWarning ?? "", /at stray:1 versus/u);
  assert.doesNotMatch(adviceOf(report), /member replace|quorate recover/u);
});

test("cluster status: reports a separate cluster when two wiped nodes elect their own leader", () => {
  const refusal = { refusal: "other; quorate member replace n1", refusalCode: "otherHistory" };
  const peers = statusOf("n3", IDS).peers.map((peer) => ({ ...peer, ...refusal }));
  const old = answered("n3", IDS, { ...LEADERLESS, origin: "old", peers });
  const rebuilt = ["n1", "n2"].map((id) => answered(id, IDS, { origin: null, leaderId: "n1" }));
  const report = reportCluster([...rebuilt, old]);
  assert.match(report.mixedClustersWarning ?? "", /different clusters/u);
  assert.doesNotMatch(adviceOf(report), /member replace/u);
  const wiped = answered("n1", IDS, { ...LEADERLESS, origin: null });
  assert.equal(reportCluster([wiped, old]).mixedClustersWarning, undefined);
});

test("mixed clusters: after a restore, the CLI warns if the original cluster still has a leader", () => {
  const copy = { address: "copy:1", status: statusOf("n1", IDS, { origin: "b", replaces: ["a"] }) };
  const beside = (leaderId: string | null): string | null =>
    describeWorkingPredecessor([
      copy,
      { address: "old:1", status: statusOf("n1", IDS, { origin: "a", leaderId }) },
    ]);
  assert.match(beside("n1") ?? "", /old:1 is still running.* copy:1/u);
  assert.equal(beside(null), null);
});
