import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { MemberRole, NodeStatus, PeerStatus, StateMachineActivity } from "@quorate/wire";
import { NO_SNAPSHOT_ROOM } from "@quorate/wire";

import type { NodeObservation } from "../../src/cluster/health/node-health.ts";
import {
  CatchUpTracker,
  isSettled,
  progressFingerprint,
} from "../../src/cluster/health/cluster-progress.ts";
import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import { findQuorumRisks, findRestartBlockers } from "../../src/cluster/health/findings.ts";
import { describeHealth } from "../../src/cluster/reports/cluster-wording.ts";
import { describeMissing, repairCommands } from "../../src/cluster/health/missing-nodes.ts";
import { withoutNode } from "../../src/cluster/reports/loss-plan.ts";
import { reportFields } from "../../src/cluster/reports/status-table.ts";
import { promotionProgress, isRemoved } from "../../src/cluster/health/members.ts";
import { stateMachineLines } from "../../src/cluster/reports/state-machine-lines.ts";
import type { Hints } from "../../src/shell/hints.ts";
import { diagnose } from "../../src/why/answers.ts";
import { cutFrom, replied, statusOf } from "../dash/synthetic.ts";

const MEMBERS = ["n1", "n2", "n3"].map((id) => ({
  id,
  address: `${id}:1`,
  voter: true,
  role: "voter" as const,
}));

/** A node of a cluster that `n1` leads in term 2, with four entries. */
function status(nodeId: string, facts: Partial<NodeStatus>): NodeStatus {
  const { currentTerm = 2, lastLogIndex = 4 } = facts;
  return statusOf(nodeId, [], {
    address: `${nodeId}:1`,
    role: "follower",
    currentTerm,
    leaderId: "n1",
    commitIndex: 4,
    lastApplied: 4,
    lastLogIndex,
    logTail: [{ term: currentTerm, count: 1 }],
    members: MEMBERS,
    ...facts,
  });
}

function answered(id: string, facts: Partial<NodeStatus> = {}): NodeObservation {
  return { ...replied(status(id, facts)), localState: "running" };
}

function unresponsive(id: string, localState: "down" | "paused" | null): NodeObservation {
  const kind = localState === "paused" ? "silent" : "refused";
  return { id, address: `${id}:1`, answer: { kind }, localState, dataLost: false };
}

const LEADER = answered("n1", { role: "leader" });

test("cluster status: three up-to-date nodes with a leader are healthy and tolerate one failure", () => {
  const report = reportCluster([LEADER, answered("n2"), answered("n3")]);
  assert.equal(report.health, "healthy");
  assert.equal(report.leader?.id, "n1");
  assert.deepEqual(
    [report.upVoterCount, report.voterCount, report.quorum, report.failureTolerance],
    [3, 3, 2, 1],
  );
  assert.equal(isSettled(report), true);
  assert.deepEqual(describeHealth(report), {
    sign: "✓",
    text: "healthy: leader n1, term 2. 3/3 up; one more loss is safe.",
  });
});

test("cluster status: the text shows the leader's term, while the JSON has the highest term of any node", () => {
  const candidate = answered("n3", { role: "candidate", currentTerm: 9, leaderId: null });
  const report = reportCluster([LEADER, answered("n2"), candidate]);
  assert.match(describeHealth(report).text, /leader n1, term 2\./);
  assert.equal(reportFields(report)["term"], "9");
  assert.equal(reportCluster([unresponsive("n1", "down"), answered("n2"), candidate]).term, 9);
});

test("cluster status: when a member is one entry behind, the cluster is healthy but not yet converged", () => {
  const report = reportCluster([LEADER, answered("n2", { commitIndex: 3 }), answered("n3")]);
  assert.equal(report.nodes[1]?.commitLag, 1);
  assert.equal(report.health, "healthy");
  assert.equal(isSettled(report), false);
});

test("cluster status: the cluster does not count as converged while a node is still replaying its log", () => {
  const log = { commitIndex: 9_000, lastLogIndex: 9_000 };
  const settledWith = (lastApplied: number): boolean =>
    isSettled(
      reportCluster([
        answered("n1", { role: "leader", ...log, lastApplied: 9_000 }),
        answered("n2", { ...log, lastApplied: 9_000 }),
        answered("n3", { ...log, lastApplied }),
      ]),
    );
  assert.equal(settledWith(4), false);
  assert.equal(settledWith(8_990), true, "a busy node always has a little left");
});

test("cluster status: the cluster does not count as converged until the leader commits an entry of its term (Raft §5.4.2)", () => {
  const early = { commitIndex: 3, lastLogIndex: 4 };
  const report = reportCluster([
    answered("n1", { role: "leader", ...early }),
    answered("n2", early),
    answered("n3", early),
  ]);
  assert.equal(report.health, "healthy");
  assert.equal(isSettled(report), false);
});

test("cluster status: if two nodes claim leadership, the node with the lower term is marked as a stale leader", () => {
  const stale = answered("n1", { role: "leader", currentTerm: 2 });
  const leading = answered("n2", { role: "leader", currentTerm: 3, leaderId: "n2" });
  const report = reportCluster([
    stale,
    leading,
    answered("n3", { currentTerm: 3, leaderId: "n2" }),
  ]);
  assert.equal(report.leader?.id, "n2");
  assert.equal(report.nodes[0]?.health, "stale leader");
  assert.equal(report.health, "degraded");
  assert.equal(report.term, 3);
});

test("cluster status: reports 'noQuorum' while a majority is down, even if a node still claims leadership", () => {
  const report = reportCluster([LEADER, unresponsive("n2", "down"), unresponsive("n3", "paused")]);
  assert.equal(report.health, "noQuorum");
  assert.equal(report.failureTolerance, -1);
  assert.equal(describeMissing(report.nodes), "n2 is down (connection refused), n3 is paused");
  assert.deepEqual(repairCommands(report.nodes), ["quorate start n2", "quorate resume n3"]);
  assert.match(describeHealth(report).text, /1\/3 up, 2 are needed/u);
});

test("cluster status: reports 'noLeader' if a quorum is up but no node leads", () => {
  const lost = { leaderId: null, role: "preCandidate" } as const;
  const report = reportCluster([
    unresponsive("n1", "down"),
    answered("n2", lost),
    answered("n3", lost),
  ]);
  assert.equal(report.health, "noLeader");
  assert.equal(report.leader, null);
  assert.equal(report.nodes[1]?.health, "no leader");
});

test("cluster status: a remote node that refuses connections is shown as down, and no start command is suggested", () => {
  const report = reportCluster([LEADER, answered("n2"), unresponsive("n3", null)]);
  assert.equal(report.nodes[2]?.health, "down");
  assert.deepEqual(repairCommands(report.nodes), []);
});

test("cluster status: reports 'unreachable', with no leader or term, if no node replies", () => {
  const report = reportCluster([unresponsive("n1", "down"), unresponsive("n2", "down")]);
  assert.equal(report.health, "unreachable");
  assert.deepEqual([report.leader, report.term, report.clusterId], [null, null, null]);
});

const FOURTH = { id: "n4", address: "n4:1" };

function withFourth(role: MemberRole, leader: Partial<NodeStatus> = {}): NodeObservation {
  const members = [...MEMBERS, { ...FOURTH, voter: role === "voter", role }];
  return answered("n1", { role: "leader", members, ...leader });
}

test("cluster status: a learner awaiting promotion does not count as a voter, and its catch-up progress is shown", () => {
  const peer = {
    id: "n4",
    connected: true,
    matchIndex: 2,
    nextIndex: 3,
    replication: "replicate",
    inFlightEntries: 1,
    lastContactMs: 1,
    roundTripMs: 1,
    snapshotOffset: null,
    snapshotBytes: null,
    catchUpRounds: 1,
    refusal: null,
  } as const;
  const leader = withFourth("staging", { peers: [peer] });
  const others = ["n2", "n3", "n4"].map((id) => answered(id));
  const report = reportCluster([leader, ...others]);
  assert.deepEqual([report.voterCount, report.upVoterCount, report.quorum], [3, 3, 2]);
  assert.equal(report.nodes[3]?.memberRole, "staging");
  assert.equal(report.nodes[3]?.note, "catch-up round 2: 2 of 4 entries");
  assert.equal(isSettled(report), false);
  assert.deepEqual(promotionProgress(report, "n4"), {
    kind: "staging",
    progress: "catch-up round 2: 2 of 4 entries",
  });
  const sent = { ...peer, snapshotOffset: 1_500_000, snapshotBytes: 12_000_000 };
  const installing = reportCluster([withFourth("staging", { peers: [sent] }), ...others]);
  assert.equal(installing.nodes[3]?.note, "receiving a snapshot: 1.5 MB of 12.0 MB");
});

test("cluster status: a new member is shown as a voter only once the final configuration (C_new) is committed", () => {
  const others = ["n2", "n3", "n4"].map((id) => answered(id));
  const fourth = { id: "n4", address: "n4:1", voter: true, role: "voter" } as const;
  const outcomeOf = (facts: Partial<NodeStatus>): unknown[] => {
    const report = reportCluster([withFourth("voter", facts), ...others]);
    return [promotionProgress(report, "n4")?.kind, isSettled(report), isRemoved(report, "n9")];
  };
  const joint = { members: [...MEMBERS, { ...fourth, incoming: true as const }] };
  assert.deepEqual(outcomeOf(joint), ["staging", false, false]);
  assert.deepEqual(outcomeOf({ configurationIndex: 5 }), ["staging", false, false]);
  assert.deepEqual(outcomeOf({ configurationIndex: 4 }), ["voter", true, true]);
});

test("cluster status: suggests the 'member promote' command for a learner, and 'remove-node' for a removed node", () => {
  const others = ["n2", "n3"].map((id) => answered(id));
  const learner = reportCluster([withFourth("learner"), ...others, answered("n4")]);
  assert.equal(learner.nodes[3]?.note, "no vote: quorate member promote n4");
  assert.equal(learner.health, "healthy");
  assert.deepEqual(promotionProgress(learner, "n4"), { kind: "learner" });
  const retired = reportCluster([LEADER, ...others, answered("n4", { retired: true })]);
  assert.equal(retired.nodes[3]?.health, "retired");
  assert.equal(retired.nodes[3]?.note, "removed: quorate remove-node n4");
  assert.equal(isSettled(retired), true);
  assert.equal(isRemoved(retired, "n4"), true);
  assert.equal(isRemoved(learner, "n4"), false);
});

test("cluster status: the removal of the leader counts as complete only once it is committed and another node leads", () => {
  const members = MEMBERS.filter(({ id }) => id !== "n1");
  const led = answered("n1", { role: "leader", members, configurationIndex: 4 });
  assert.equal(isRemoved(reportCluster([led, answered("n2"), answered("n3")]), "n1"), false);
  const next = answered("n2", {
    role: "leader",
    leaderId: "n2",
    currentTerm: 3,
    members,
    configurationIndex: 4,
  });
  const follower = answered("n3", { leaderId: "n2", currentTerm: 3 });
  assert.equal(isRemoved(reportCluster([next, follower]), "n1"), true);
  const uncommitted = {
    ...next,
    answer: {
      kind: "answered" as const,
      status: status("n2", {
        role: "leader",
        leaderId: "n2",
        currentTerm: 3,
        members,
        configurationIndex: 5,
      }),
    },
  };
  assert.equal(isRemoved(reportCluster([uncommitted, follower]), "n1"), false);
});

test("cluster status: a node refused by its peers is shown with their reason and the remedy", () => {
  const refusal = "n3 has lost its data: replace it: quorate member replace n3";
  const peer = {
    id: "n1",
    connected: false,
    matchIndex: null,
    nextIndex: null,
    replication: null,
    inFlightEntries: null,
    lastContactMs: null,
    roundTripMs: null,
    snapshotOffset: null,
    snapshotBytes: null,
    catchUpRounds: null,
    refusal,
  } as const;
  const refused = answered("n3", { leaderId: null, peers: [peer] });
  const report = reportCluster([LEADER, answered("n2"), refused]);
  assert.equal(report.nodes[2]?.health, "refused");
  assert.equal(report.nodes[2]?.note, refusal);
  assert.equal(report.health, "degraded");
});

test("cluster status: flags a node with a full disk or lost data, and suggests the 'member replace' command for lost data", () => {
  const lost = { ...unresponsive("n3", "down"), dataLost: true };
  const report = reportCluster([LEADER, answered("n2", { storageState: "full" }), lost]);
  assert.equal(report.nodes[2]?.health, "lost data");
  assert.deepEqual(repairCommands(report.nodes), ["quorate member replace n3"]);
  assert.match(describeMissing(report.nodes) ?? "", /n3 is down \(data deleted\)/u);
  assert.equal(report.nodes[1]?.health, "disk full");
  assert.equal(report.health, "noQuorum");
});

test("cluster status: suggests compaction for a full disk only if compaction can free space", () => {
  const short = { storageState: "full", storageShortage: NO_SNAPSHOT_ROOM } as const;
  const assess = (
    own: Partial<NodeStatus>,
    historyBytes: number,
    lagging: string[] = [],
  ): string => {
    const leader = answered("n1", { role: "leader", revision: 9, historyBytes });
    const report = reportCluster(
      [leader, answered("n2", own), unresponsive("n3", "down")],
      lagging,
    );
    return `${report.health}: ${report.reasons.at(-1)}`;
  };
  assert.match(assess(short, 100), /^degraded: .*quorate compact 9/u);
  assert.match(assess(short, 0), /^degraded: Free disk space, or delete keys/u);
  assert.equal(assess(short, 100, ["n2"]), "noQuorum: Free disk space");
  assert.equal(assess({ storageState: "full" }, 100), "noQuorum: Free disk space");
  assert.match(assess({ storageState: "stalled" }, 100), /^noQuorum/u);
  assert.match(assess({}, 100, ["n2"]), /^noQuorum/u);
});

test("cluster status: when a resource shortage blocks writes or postpones a snapshot, the resource is named", () => {
  const storageShortage = "the user's disk quota is exhausted";
  const [, full, short] = reportCluster([
    LEADER,
    answered("n2", { storageState: "full", storageShortage }),
    answered("n3", { storageShortage: "this process has no free file descriptor" }),
  ]).nodes;
  assert.equal(full?.note, `cannot write: ${storageShortage}`);
  assert.equal(short?.health, "ok");
  assert.match(
    short?.note ?? "",
    /^snapshot postponed: this process has no free file descriptor$/u,
  );
});

/** A node that reports its links to `others` as cut. */
function cutOff(id: string, others: readonly string[], facts: Partial<NodeStatus> = {}) {
  return answered(id, { faults: cutFrom(...others), ...facts });
}

test("cluster status: a partition is shown with its sides, and the minority is marked as unable to commit", () => {
  const report = reportCluster([
    cutOff("n1", ["n2", "n3"], { role: "leader" }),
    cutOff("n2", ["n1"], { role: "leader", leaderId: "n2", currentTerm: 3 }),
    cutOff("n3", ["n1"], { leaderId: "n2", currentTerm: 3 }),
  ]);
  assert.deepEqual(
    report.nodes.map(({ health }) => health),
    ["minority", "ok", "ok"],
  );
  assert.equal(report.nodes[0]?.note, "cannot commit; cut off from n2 n3");
  assert.equal(
    describeHealth(report).text,
    "degraded: leader n2, term 3. 3/3 up, 2 on one side; tolerates no failure. " +
      "Partitioned: {n1} | {n2 n3}.",
  );
  assert.deepEqual(repairCommands(report.nodes), ["quorate heal"]);
  assert.equal(isSettled(report), false);
});

test("cluster status: an isolated leader is not reported as the leader, even before a new election", () => {
  const report = reportCluster([
    cutOff("n1", ["n2", "n3"], { role: "leader" }),
    answered("n2"),
    answered("n3"),
  ]);
  assert.deepEqual([report.health, report.leader], ["noLeader", null]);
  assert.deepEqual(report.reasons, [
    "n2 and n3 follow a leader that is cut off",
    "Partitioned: {n1} | {n2 n3}",
  ]);
});

test("cluster status: when a node and the majority reject each other's connections, only that node is marked as refused", () => {
  const refusal = "n3 has lost its data; replace it: quorate member replace n3";
  const peersOf = (...ids: readonly string[]) =>
    statusOf("n0", ids).peers.map((peer) => ({ ...peer, refusal }));
  const report = reportCluster([
    answered("n1", { role: "leader", peers: peersOf("n3") }),
    answered("n2", { peers: peersOf("n3") }),
    answered("n3", { leaderId: null, peers: peersOf("n1", "n2") }),
  ]);
  const healths = report.nodes.map(({ health }) => health);
  assert.deepEqual(healths, ["ok", "ok", "refused"]);
  assert.deepEqual(report.reasons, [`n3 is refused by its peers: ${refusal}`]);
});

test("cluster status: a member is unreachable if a node of another cluster answers at its address", () => {
  const report = reportCluster([LEADER, answered("n2"), answered("n3", { clusterId: "other" })]);
  assert.deepEqual([report.upVoterCount, report.voterCount, report.health], [2, 3, "degraded"]);
  assert.deepEqual(report.reasons, [
    report.mixedClustersWarning,
    "n3 is unreachable: node n3 of cluster other answers at its address",
  ]);
});

test("cluster status: reports 'noQuorum' if a dead node and a partition leave no side with a majority", () => {
  const report = reportCluster([
    cutOff("n1", ["n3"], { leaderId: null }),
    unresponsive("n2", "down"),
    cutOff("n3", ["n1"], { leaderId: null }),
  ]);
  assert.equal(report.health, "noQuorum");
  assert.match(describeHealth(report).text, /2\/3 up, 1 on one side, 2 are needed: no quorum/u);
  assert.deepEqual(repairCommands(report.nodes), ["quorate start n2", "quorate heal"]);
});

test("cluster status: a link counts as cut even if only one of its ends reports the cut", () => {
  const report = reportCluster([
    answered("n1", { role: "leader" }),
    cutOff("n2", ["n1"]),
    answered("n3"),
  ]);
  assert.deepEqual(report.cuts.length, 2);
  assert.match(describeHealth(report).text, /Cut links: n1-n2\./u);
  assert.equal(report.health, "degraded");
});

test("the CLI counts a node as caught up once it has applied what was committed before the wait began", () => {
  const catchUp = new CatchUpTracker();
  const isDone = (committed: number, lastApplied: number): boolean => {
    const log = { commitIndex: committed, lastLogIndex: committed, lastApplied: committed };
    const leader = answered("n1", { role: "leader", ...log });
    const follower = answered("n2", { commitIndex: lastApplied, lastApplied });
    return catchUp.isDone(reportCluster([leader, follower]), ["n2"]);
  };
  assert.equal(isDone(5_000, 10), false);
  assert.equal(isDone(7_000, 4_999), false);
  assert.equal(isDone(9_000, 5_000), true);
});

/** A node whose process is running, but is still loading its data and not yet listening. */
function starting(id: string, percent: number, moves: number): NodeObservation {
  const start = { percent, doing: "loading its snapshot", moves };
  return { ...unresponsive(id, null), localState: "running", startProgress: start };
}

test("cluster status: a node that is loading its data is shown as starting, with no start command suggested", () => {
  const report = reportCluster([LEADER, answered("n2"), starting("n3", 43, 9)]);
  const [, , node] = report.nodes;
  assert.deepEqual([node?.health, node?.note], ["starting", "43 %: loading its snapshot"]);
  assert.deepEqual(repairCommands(report.nodes), []);
  assert.equal(describeMissing(report.nodes), "n3 is starting");
  const all = reportCluster([starting("n1", 1, 1), starting("n2", 2, 2)]);
  assert.equal(describeHealth(all).text, "no node answers yet: the nodes are starting.");
});

test("while the CLI waits for a cluster, a node that is starting or catching up counts as progress, but a new write or term does not", () => {
  const moves = (...nodes: readonly NodeObservation[]): string =>
    progressFingerprint(reportCluster(nodes));
  assert.notEqual(moves(LEADER, starting("n3", 43, 9)), moves(LEADER, starting("n3", 43, 10)));
  const led = answered("n1", { role: "leader", commitIndex: 9_000, lastApplied: 9_000 });
  const at = (lastApplied: number): NodeObservation => answered("n2", { lastApplied });
  assert.notEqual(moves(led, at(1)), moves(led, at(2)));
  assert.equal(moves(led, at(8_997)), moves(led, at(8_998)), "clients write all the time");
  const unled = (currentTerm: number): NodeObservation =>
    answered("n1", { role: "candidate", leaderId: null, currentTerm });
  assert.equal(moves(unled(4)), moves(unled(5)));
});

function peerOf(id: string, facts: Partial<PeerStatus> = {}): PeerStatus {
  const replication = { matchIndex: 4, nextIndex: 5, replication: null, inFlightEntries: 0 };
  const contact = { connected: true, lastContactMs: 1, roundTripMs: 1, refusal: null };
  const catchUp = { snapshotOffset: null, snapshotBytes: null, catchUpRounds: null };
  return { id, ...replication, ...contact, ...catchUp, ...facts };
}

test("cluster status: a reachable but lagging voter does not count towards failure tolerance", () => {
  const peers = [peerOf("n2"), peerOf("n3", { lagging: true, matchIndex: 2 })];
  const leader = answered("n1", { role: "leader", peers });
  const report = reportCluster([leader, answered("n2"), answered("n3")]);
  assert.equal(
    describeHealth(report).text,
    "degraded: leader n1, term 2. 3/3 up, 1 lagging; tolerates no failure. n3 is not keeping up with the leader.",
  );
  assert.equal(report.nodes[2]?.note, "has acknowledged 2 of 4 entries");
  const left = ["n1", "n2", "n3"].map((id) => withoutNode(report, id).failureTolerance);
  assert.deepEqual(left, [-1, -1, 0]);
  const leaderless = answered("n3", { leaderId: null });
  assert.equal(reportCluster([leader, answered("n2"), leaderless]).failureTolerance, 0);
});

test("cluster status: a node whose files were deleted does not count towards the quorum", () => {
  const leader = answered("n1", { role: "leader" });
  const healthWith = (storageLoss: string | null) =>
    reportCluster([leader, answered("n2", { storageLoss }), unresponsive("n3", "down")]).health;
  assert.equal(healthWith(null), "degraded");
  assert.equal(healthWith("raft.db was deleted"), "noQuorum");
});

test("cluster status: the cluster tolerates no failure while its two followers cannot reach each other", () => {
  const reportAfter = (uptimeMs: number) =>
    reportCluster([
      LEADER,
      answered("n2", {
        uptimeMs: 60_000,
        peers: [peerOf("n1"), peerOf("n3", { connected: false })],
      }),
      answered("n3", { uptimeMs }),
    ]);
  const { failureTolerance, reasons } = reportAfter(60_000);
  assert.deepEqual([failureTolerance, reasons], [0, ["n2 has no connection to n3"]]);
  assert.equal(reportAfter(100).failureTolerance, 1);
});

test("cluster status: a snapshot that fails verification degrades the cluster, with a pointer to the runbook", () => {
  const snapshotFailure = "its snapshot at index 9 failed its check (changes are missing)";
  const report = reportCluster([LEADER, answered("n2"), answered("n3", { snapshotFailure })]);
  assert.equal(report.health, "degraded");
  assert.match(report.reasons.join(), /^n3 keeps its log, because its snapshot .*runbooks/u);
});

test("cluster status: where a damaged log keeps everybody from winning, no election is promised", () => {
  const leaderless = (id: string, index: number | null): NodeObservation =>
    answered(id, {
      leaderId: null,
      lastLogTerm: 2,
      voteFloor: index === null ? null : { index, term: 2 },
    });
  const whole = leaderless("n1", null);
  const gone = { ...answered("n3"), answer: { kind: "refused" as const }, localState: null };
  assert.equal(reportCluster([whole, leaderless("n2", 4), gone]).health, "noLeader");
  for (const [third, codes] of [
    [gone, ["damagedLog", "nodesDown", "quorumLost"]],
    [leaderless("n3", 5), ["damagedLog", "damagedLog"]],
  ] as const) {
    const report = reportCluster([whole, leaderless("n2", 5), third]);
    assert.deepEqual([report.health, report.isQuorumLost], ["noQuorum", true]);
    assert.match(describeHealth(report).text, /^nothing can be committed: .*n2 cannot vote/u);
    assert.deepEqual(
      findQuorumRisks(report).map(({ code }) => code),
      codes,
    );
  }
  const repairing = answered("n3", { voteFloor: { index: 9, term: 2 } });
  assert.equal(reportCluster([LEADER, answered("n2"), repairing]).health, "healthy");
});

test("cluster status: a member that cannot run its state machine degrades the cluster, and fails a wait for health", () => {
  const counts = { handlerFailures: 0, timerFailures: 0, timers: null, postponedTimers: null };
  const stateMachineActivity = { ...counts, overdueMs: null, failure: "no module" };
  const report = reportCluster([LEADER, answered("n2"), answered("n3", { stateMachineActivity })]);
  assert.deepEqual([report.health, report.nodes[2]?.health], ["degraded", "app failing"]);
  assert.match(report.reasons.join(), /^n3 cannot run the state machine \(no module\).*restart/u);
  assert.deepEqual([report.failureTolerance, findRestartBlockers(report)], [1, report.reasons]);
});

test("cluster status: failing timers are a warning that why explains, and that blocks no restart", () => {
  const reportWith = (postponedTimers: number, n3 = answered("n3")) => {
    const counts = { handlerFailures: 0, timerFailures: 9, timers: 5, overdueMs: 0 };
    const stateMachineActivity = { ...counts, postponedTimers };
    const leader = answered("n1", { role: "leader", stateMachineActivity });
    return reportCluster([leader, answered("n2"), n3]);
  };
  const remediesOf = (report: ReturnType<typeof reportWith>): string[] =>
    diagnose({ report, events: new Map() }, 0).causes.map(({ remedy }) => remedy);
  assert.deepEqual([reportWith(0).health, remediesOf(reportWith(0))], ["healthy", []]);
  const report = reportWith(2);
  assert.deepEqual(report.reasons, ["2 timers have failed, and will run again"]);
  assert.deepEqual([report.health, findRestartBlockers(report)], ["degraded", []]);
  assert.deepEqual(remediesOf(report), ["quorate query --timers"]);
  const alsoStalled = reportWith(2, answered("n3", { storageState: "stalled" }));
  assert.match(remediesOf(alsoStalled).join(), /^check the disk.*,quorate query --timers$/u);
});

test("cluster status: names the members' modules, and a file that they have not loaded, and stays healthy", (t) => {
  const path = join(temporaryFolder(t), "app.ts");
  writeFileSync(path, "");
  const counts = { handlerFailures: 0, timerFailures: 0, timers: null, postponedTimers: null };
  const reportWith = (...activities: Partial<StateMachineActivity>[]) =>
    reportCluster(
      activities.map((facts, at) =>
        answered(`n${at + 1}`, {
          role: at === 0 ? "leader" : "follower",
          stateMachineLog: "effects",
          stateMachineActivity: { ...counts, overdueMs: null, ...facts },
        }),
      ),
    );
  const linesOf = (report: ReturnType<typeof reportWith>): string[] =>
    stateMachineLines(
      report,
      (_tone, text) => text,
      { rewrite: String } as unknown as Hints,
      path,
    ).slice(1);
  const [current, old, of09] = [{ moduleHash: "e3b0c44298fc" }, { moduleHash: "1d" }, {}];
  assert.deepEqual(linesOf(reportWith(of09, of09, of09)), []);
  assert.deepEqual(linesOf(reportWith(current, of09, current)), [
    "Its module's hash is e3b0c44298fc on n1 and n3.",
  ]);
  const mixed = reportWith(current, old, current);
  assert.equal(mixed.health, "healthy");
  assert.deepEqual(linesOf(mixed), [
    "! The members run different modules: e3b0c44298fc on n1 and n3; 1d on n2.",
    `! ${path} is not what n2 loaded. A new path needs a restart of each node, and a changed file only: quorate reload`,
  ]);
  const forgetful = reportWith(old, { ...current, missingCommands: ["renew"] }, old);
  assert.deepEqual(
    [forgetful.reasons, findRestartBlockers(forgetful)],
    [["timers name a command that the module of n2 lacks: renew"], []],
  );
});
