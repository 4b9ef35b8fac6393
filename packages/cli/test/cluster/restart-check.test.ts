import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeStatus, PeerStatus } from "@quorate/wire";

import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import type { ClusterReport } from "../../src/cluster/health/report-types.ts";
import { RestartCheck } from "../../src/cluster/health/restart-check.ts";
import { replied, statusOf } from "../dash/synthetic.ts";

const IDS = ["n1", "n2", "n3"];
type Changes = Readonly<Record<string, Partial<NodeStatus>>>;

/** n2 leads, and every node has applied entry 1045. */
const reportOf = (changes: Changes): ClusterReport =>
  reportCluster(IDS.map((id) => replied(statusOf(id, IDS, changes[id]))));
const obstaclesOf = (changes: Changes): string =>
  new RestartCheck().blockers(reportOf(changes)).join("; ");
const peersOf = (id: string, peer: string, change: Partial<PeerStatus>): PeerStatus[] =>
  statusOf(id, IDS).peers.map((one) => (one.id === peer ? { ...one, ...change } : one));

test("rolling restart check: warnings mark the cluster as degraded, but do not block a restart", () => {
  for (const changes of [
    { n2: { storeBytes: 85, storeMaxBytes: 100 } },
    { n2: { storeBytes: 120, storeMaxBytes: 100 } },
    { n3: { snapshotFailure: "its snapshot failed its check" } },
  ]) {
    assert.equal(reportOf(changes).health, "degraded");
    assert.equal(obstaclesOf(changes), "");
  }
});

test("harmless conditions, such as mixed versions, do not block a rolling restart", () => {
  const members = statusOf("n2", IDS).members.map((one) =>
    one.id === "n3" ? { ...one, provisional: true as const } : one,
  );
  const n3 = { softwareVersion: "9.0.0", storageShortage: "its disk is nearly full" };
  assert.equal(obstaclesOf({ n2: { members }, n3 }), "");
});

test("a rolling restart may proceed even if the leader's whole log has been compacted into a snapshot", () => {
  assert.equal(obstaclesOf({ n2: { logTail: [] } }), "");
});

test("rolling restart check: still reports each fault that blocks a restart when the store is also near its quota", () => {
  const faults: readonly (readonly [Changes, RegExp])[] = [
    [{ n3: { storageState: "full" } }, /^n3 cannot write/u],
    [{ n3: { storageState: "stalled" } }, /^n3's disk is stalled$/u],
    [{ n3: { storageLoss: "raft.db was overwritten" } }, /^n3 has lost its files.* --stale/u],
    [{ n3: { leaderId: null } }, /^n3 has no leader$/u],
    [{ n3: { differsFrom: "n2", lastApplied: 1046 } }, /state of n3 differs/u],
    [{ n3: { lastApplied: 1044 } }, /^n3 is catching up: entry 1044 of 1045$/u],
    [{ n2: { peers: peersOf("n2", "n3", { matchIndex: 9 }) } }, /^n3 is catching up/u],
    [{ n2: { peers: peersOf("n2", "n3", { lagging: true }) } }, /^n3 is not keeping up/u],
    [{ n2: { logTail: [{ term: 7, count: 1 }] } }, /^n2 has committed nothing/u],
    [{ n2: { role: "follower", leaderId: null } }, /there is no leader$/u],
  ];
  for (const [changes, expected] of faults) {
    const n2 = { ...changes["n2"], storeBytes: 85, storeMaxBytes: 100 };
    assert.match(obstaclesOf({ ...changes, n2 }), expected);
  }
});

test("a rolling restart does not proceed until the restarted node and the other follower are connected in both directions", () => {
  const down = { connected: false };
  const outbound = { n3: { uptimeMs: 100, peers: peersOf("n3", "n1", down) } };
  const inbound = { n3: { uptimeMs: 100 }, n1: { peers: peersOf("n1", "n3", down) } };
  assert.equal(reportOf(outbound).health, "healthy");
  assert.equal(obstaclesOf(outbound), "n3 has no connection to n1 yet");
  assert.equal(obstaclesOf(inbound), "n1 has no connection to n3 yet");
});

test("a rolling restart treats a member as caught up once it reaches a commit index noted earlier, not the latest one", () => {
  const at = (commitIndex: number, n3: Partial<NodeStatus>): ClusterReport => {
    const log = { commitIndex, lastApplied: commitIndex, lastLogIndex: commitIndex };
    const peers = statusOf("n2", IDS).peers.map((peer) => ({ ...peer, matchIndex: commitIndex }));
    return reportOf({ n1: log, n2: { ...log, peers }, n3 });
  };
  const check = new RestartCheck();
  assert.notDeepEqual(check.blockers(at(2000, { lastApplied: 1990 })), []);
  assert.notDeepEqual(check.blockers(at(3000, { leaderId: null })), []);
  assert.notDeepEqual(check.blockers(at(9000, { lastApplied: 3000 })), []);
  assert.deepEqual(check.blockers(at(9100, { lastApplied: 9050 })), []);
});
