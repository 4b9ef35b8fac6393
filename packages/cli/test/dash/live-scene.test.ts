import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LinkFault, MemberStatus } from "@quorate/wire";
import { cutsBetween, linkFaultsForNode } from "../../src/cluster/health/link-cuts.ts";
import { liveScene } from "../../src/dash/diagram/live-scene.ts";
import type { Scene } from "../../src/dash/diagram/scene.ts";
import { selectView } from "../../src/dash-state/select.ts";
import { addressOf, statusOf, SyntheticCluster } from "./synthetic.ts";

const FIVE = ["n1", "n2", "n3", "n4", "n5"];
const CUTS = cutsBetween([FIVE.slice(0, 2), FIVE.slice(2)]);

function sceneIn({ state, atMs }: SyntheticCluster): Scene {
  return liveScene(selectView(state, atMs), null);
}

function partition(cluster: SyntheticCluster): void {
  for (const id of FIVE) cluster.report([id], { faults: linkFaultsForNode(id, CUTS) });
}

describe("the dashboard's live cluster diagram", () => {
  it("the dashboard diagram shows a link's message rate only if the receiving node has measured that rate", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    const peers = statusOf("n1", FIVE).peers.map((peer) => ({
      ...peer,
      receivedPerSecond: peer.id === "n2" ? 20 : 0,
    }));
    cluster.report(["n1"], { peers });
    const { links, messages, partitionSides } = sceneIn(cluster);
    assert.deepEqual(
      links
        .filter((link) => link.isReplicating === true)
        .map((link) => [link.from, link.to, link.messagesPerSecond]),
      [
        ["n2", "n1", 20],
        ["n2", "n3", null],
        ["n2", "n4", null],
        ["n2", "n5", null],
      ],
    );
    assert.deepEqual([messages, partitionSides], [[], []]);
  });

  it("the diagram shows a minority's leader as deposed once the majority elects a new leader", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    partition(cluster);
    assert.equal(sceneIn(cluster).nodes[1]?.role, "leader");
    const elected = { role: "leader", currentTerm: 8, leaderId: "n4" } as const;
    cluster.report(["n4"], { ...elected, faults: linkFaultsForNode("n4", CUTS) });
    const { nodes, partitionSides } = sceneIn(cluster);
    assert.deepEqual(
      nodes.map(({ role }) => role),
      ["follower", "deposedLeader", "follower", "leader", "follower"],
    );
    assert.deepEqual(partitionSides, [
      { nodes: ["n1", "n2"], hasQuorum: false },
      { nodes: ["n3", "n4", "n5"], hasQuorum: true },
    ]);
    assert.equal(cluster.view().rows[1]?.condition, "staleLeader");
  });

  it("the dashboard diagram does not count dead nodes when it shows which side of a partition has a quorum", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    partition(cluster);
    for (const id of ["n1", "n5"]) cluster.refuse(id);
    const { nodes, partitionSides } = sceneIn(cluster);
    assert.deepEqual(
      partitionSides.map((side) => [side.nodes.toSorted().join(" "), side.hasQuorum]),
      [
        ["n1 n2", false],
        ["n3 n4 n5", false],
      ],
    );
    assert.deepEqual([nodes[0]?.role, nodes[0]?.electionTimer], ["down", null]);
  });

  it("each side of a partition is judged by the members that it knows", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    partition(cluster);
    const { members } = statusOf("n2", FIVE.slice(0, 3));
    cluster.report(["n2"], { members, faults: linkFaultsForNode("n2", CUTS) });
    assert.deepEqual(
      sceneIn(cluster).partitionSides.map(({ hasQuorum }) => hasQuorum),
      [true, true],
    );
  });

  it("when both ends of a link inject delay and loss, the dashboard diagram shows the combined effect", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    const weak: Omit<LinkFault, "peer" | "direction"> = { dropRate: 0.5, delayMs: 20 };
    cluster.report(["n1"], { faults: [{ ...weak, peer: "n2", direction: "to" }] });
    cluster.report(["n2"], { faults: [{ ...weak, peer: "n1", direction: "from" }] });
    cluster.report(["n3"], { faults: linkFaultsForNode("n3", [{ from: "n3", to: "n4" }]) });
    const faulty = sceneIn(cluster).links.filter(({ lossRate }) => lossRate > 0);
    assert.deepEqual(
      faulty.map(({ from, to, state, delayMs, lossRate }) => [from, to, state, delayMs, lossRate]),
      [
        ["n1", "n2", "up", 40, 0.75],
        ["n3", "n4", "cut", 0, 1],
      ],
    );
  });

  it("dashboard diagram: names the nodes that voted for a candidate, but shows only a count for pre-votes", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    const campaign = { currentTerm: 8, votedFor: "n3", leaderId: null } as const;
    cluster.report(["n3"], { ...campaign, role: "candidate", votesGranted: 2 });
    cluster.report(["n4"], campaign);
    cluster.report(["n5"], { votedFor: "n3" });
    cluster.report(["n1"], { role: "preCandidate", votesGranted: 2 });
    const { nodes } = sceneIn(cluster);
    assert.deepEqual(nodes[2]?.votes, { from: ["n3", "n4"], needed: 3, granted: 2 });
    assert.deepEqual(nodes[0]?.votes, { from: ["n1"], needed: 3, granted: 2 });
  });

  it("dashboard diagram: during joint consensus, a quorum is shown only if both the old and new voters have a majority (§6)", () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    const roles: readonly Partial<MemberStatus>[] = [
      { role: "leaving" },
      {},
      { incoming: true },
      { incoming: true },
      { role: "learner", voter: false },
    ];
    const members = FIVE.map((id, at): MemberStatus => ({
      id,
      address: addressOf(id),
      voter: true,
      role: "voter",
      ...roles[at],
    }));
    for (const id of FIVE) cluster.report([id], { members, faults: linkFaultsForNode(id, CUTS) });
    const { nodes, partitionSides } = sceneIn(cluster);
    assert.deepEqual(
      nodes.map(({ membership }) => membership),
      ["leaving", "voter", "joining", "joining", "learner"],
    );
    assert.deepEqual(
      partitionSides.map(({ hasQuorum }) => hasQuorum),
      [false, false],
    );
  });
});
