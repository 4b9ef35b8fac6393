import type { Story } from "../story-runner.ts";
import {
  checkSameState,
  transferLeadership,
  logHasPut,
  formatLeaderIds,
  loseElection,
  nextLogIndex,
  startIdleCluster,
  readX,
  winElection,
  writeWithoutCommit,
} from "./shared-steps.ts";

/**
 * A scripted scenario that forces a tied election by controlling the order of messages. `lab.gate`
 * installs a message filter, called a gate, on a node. The gate drops matching messages, or delays
 * them if the action is `hold`. `lab.gate` returns a function that removes the gate.
 */
export const splitVote: Story = {
  name: "split-vote",
  question: "What if two candidates ask for votes at the same time?",
  title: "two candidates tie, and neither wins",
  rule: "Each node votes at most once per term, so a tie elects no leader. Election timeouts are randomized, so the next election rarely ties again.",
  furtherReading: "Raft §5.2",
  async play(lab) {
    await lab.begin({ voters: 4 });
    lab.say(
      "4 nodes start without a leader, and a candidate needs 3 votes to win. Each election starts a new, numbered term. n1 and n2 time out at the same moment: both become candidates in term 1 and vote for themselves.",
    );
    await lab.caption(
      "Four nodes have no leader, and a candidate needs 3 votes. n1 and n2 time out together. n1's request reaches n3 first, and n2's reaches n4 first. A node has only one vote in each term.",
    );
    const campaignGateRemovers = [];
    for (const [id, peer] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ] as const) {
      campaignGateRemovers.push(await lab.gate(id, { message: "PreVote", peer }));
      campaignGateRemovers.push(await lab.gate(id, { action: "hold", message: "RequestVote" }));
      await lab.gate(id, { message: "PreVote", term: 2 });
      if (lab.isBasicRaft) await lab.forceElectionTimeout(id);
    }
    await lab.until("n1 and n2 are candidates", () =>
      ["n1", "n2"].every((id) => lab.node(id).votedFor === id),
    );
    lab.say("n1's vote request reaches n3 first, and n2's reaches n4 first.");
    const lateRequestGateRemovers = [
      await lab.gate("n1", { action: "hold", message: "RequestVote", peer: "n4" }),
      await lab.gate("n2", { action: "hold", message: "RequestVote", peer: "n3" }),
    ];
    for (const removeGate of campaignGateRemovers) await removeGate();
    for (const id of ["n3", "n4"]) await lab.quoteNodeEvent(id, "voteGranted");
    for (const removeGate of lateRequestGateRemovers) await removeGate();
    for (const id of ["n3", "n4"]) await lab.quoteNodeEvent(id, "voteRefused", "had voted");
    await lab.refresh();
    lab.check(
      "the vote is split 2 to 2: all four nodes have voted, so term 1 has no leader",
      lab.nodes.map(({ votedFor }) => votedFor).join(" ") === "n1 n2 n1 n2" &&
        formatLeaderIds(lab.nodes) === "",
    );
    await lab.showLogs();

    lab.say(
      "Neither candidate can win, and without a leader the cluster accepts no writes. Each node now waits for a random election timeout. The first to time out usually campaigns alone, in a new term.",
    );
    await lab.caption(
      "Nobody can win term 1. n1 and n2 stay candidates, and all four wait for their timers. Timeouts are random, so one node is usually well ahead. Here we let n3 be first: in term 2, every node has a new vote.",
    );
    await (lab.isBasicRaft ? lab.campaign("n3") : lab.letCampaign(...lab.daemons.ids));
    await lab.until("a leader is elected", () =>
      lab.daemons.ids.includes(formatLeaderIds(lab.nodes)),
    );
    const winner = formatLeaderIds(lab.nodes);
    await lab.quoteNodeEvent(winner, "electionWon");
    await lab.untilCaughtUp(winner);
    await lab.showLogs();
    lab.check(
      `all nodes recognize ${winner} as leader, in a later term`,
      lab.nodes.every(({ leaderId, currentTerm }) => leaderId === winner && currentTerm > 1),
    );
  },
};

export const outdatedCandidate: Story = {
  name: "outdated-candidate",
  question: "Can a node that lacks a committed write be elected?",
  title: "a candidate with an outdated log cannot win",
  rule: "A node votes only for a candidate whose log is at least as up to date as its own. A committed entry is stored on a majority, so every election winner has it. An uncommitted entry is overwritten if it conflicts with the new leader's log.",
  furtherReading: "Raft §5.4.1",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 5 });
    await lab.caption(
      "A client writes x=2. The copy for n5 is lost, but the other four are a majority, so x=2 is committed.",
    );
    await lab.gate("n1", { message: "AppendEntries", peer: "n5", index: await nextLogIndex(lab) });
    await client.put("x", "2");
    await lab.untilCaughtUp("n1", ["n2", "n3", "n4"]);
    lab.say(
      "x=2 is committed, but never reaches n5. Then n1 appends x=3 to its own log, and crashes before it can replicate it.",
    );
    await lab.caption(
      "Another client writes x=3. n1 stores it, but all copies are lost. Then n1 crashes.",
    );
    await lab.gate("n1", { message: "AppendEntries", index: await nextLogIndex(lab) });
    await writeWithoutCommit(lab, "3");
    await lab.kill("n1");
    await lab.showLogs();
    await loseElection(lab, "n5", ["n2", "n3", "n4"]);
    lab.say("n2 has every committed entry, and campaigns next.");
    await lab.caption(
      "n2 times out next. It has every committed entry, so the others vote for it.",
      { captionAfterElection: "n2 leads, and brings n5's log up to date." },
    );
    await winElection(lab, "n2");
    lab.say("n1 now restarts. Its log still contains the uncommitted x=3.");
    await lab.caption(
      "n1 restarts. Its x=3 conflicts with the new leader's log, and is overwritten. That is harmless: it was never committed, and its client got no reply.",
    );
    await lab.start("n1");
    await lab.quoteNodeEvent("n1", "entriesTruncated");
    await lab.untilCaughtUp("n2");
    await lab.showLogs();
    lab.check(
      "x=2 is in every log, and x=3 in none",
      lab.nodes.every((node) => logHasPut(node, "x=2") && !logHasPut(node, "x=3")),
    );
    checkSameState(lab);
  },
};

export const slowLink: Story = {
  name: "slow-link",
  question: "Can a node with a bad link depose a healthy leader?",
  title: "a follower on a slow link does not disrupt the leader",
  rule: "PreVote: a node that times out starts a new term only after a majority has said that it would vote for it. A node that still hears from a leader says no. Only a leadership transfer skips the pre-vote.",
  furtherReading: "§9.6 and §4.2.3 of the dissertation",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 3, preVotes: "shown" });
    const term = lab.node("n1").currentTerm;
    lab.say(
      "Messages from n1 to n3 are now delayed by a minute. n3 misses the heartbeats, suspects that n1 has failed, and asks the others whether they would vote for it (a pre-vote).",
    );
    await lab.caption(
      "n1's messages to n3 become very slow, so n3 times out. Before it starts a new term, it asks whether it would win: a pre-vote. The others know that the leader is alive, and say no.",
    );
    const heal = await lab.injectFault("n1", {
      kind: "link",
      peer: "n3",
      direction: "to",
      dropRate: 0,
      delayMs: 60_000,
      jitterMs: 0,
    });
    await lab.letCampaign("n3");
    await lab.quoteNodeEvent("n3", "roleChanged", `pre-votes for term ${term + 1}`);
    await lab.quoteNodeEvent("n2", "voteRefused", "n1 leads");
    await lab.caption("The term has not changed, so n1 still leads. It commits x=2 with n2.");
    lab.say("Meanwhile a client writes x=2.");
    await client.put("x", "2");
    await lab.untilCaughtUp("n1", ["n2"]);
    lab.check(
      `n1 is still leader in term ${term}, and has committed x=2 with n2`,
      formatLeaderIds(lab.nodes) === "n1" &&
        lab.nodes.every(({ currentTerm }) => currentTerm === term),
    );
    await lab.showLogs();
    lab.say("The link recovers. n3 catches up, and we transfer leadership to it.");
    await lab.caption(
      "The link recovers, and n3 catches up. Then we ask n1 to hand over to n3, to show that nothing is lost when n3 leads.",
    );
    await heal();
    await transferLeadership(lab, "n1", "n3");
    await lab.showLogs();
    lab.check("n3 is leader, and nothing was lost: x is 2", (await readX(lab, "n3")) === "2");

    const [nodesDuringPartition, nodesAfterHeal] = await lab.simulate({
      name: "slow-link",
      rule: "without-rule",
      captions: [
        "Now simulated nodes WITHOUT pre-votes. n3 is cut off, and starts a new term at every timeout.",
        "The network heals. n1 sees n3's higher term and must step down, although nothing was wrong with it.",
      ],
    });
    lab.say(
      "Now we use simulated nodes WITHOUT PreVote. n3 is partitioned in both directions, and increments its term at every election timeout:",
    );
    await lab.showLogs(nodesDuringPartition, "simulated");
    lab.say("When the partition heals, n1 sees the higher term and must step down:");
    await lab.showLogs(nodesAfterHeal, "simulated");
    lab.check(
      "without the rule, a healthy leader is deposed and writes must wait for an election",
      formatLeaderIds(nodesDuringPartition) === "n1" && formatLeaderIds(nodesAfterHeal) === "",
    );
  },
};
