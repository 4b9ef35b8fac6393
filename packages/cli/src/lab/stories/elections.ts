import type { Story } from "../stage.ts";
import {
  checkSameState,
  handOver,
  holds,
  leadersIn,
  loseElection,
  nextIndex,
  startIdleCluster,
  readX,
  winElection,
  writeWithoutCommit,
} from "./scenes.ts";

export const splitVote: Story = {
  name: "split-vote",
  question: "What if two candidates ask for votes at the same time?",
  title: "two candidates tie, and neither wins",
  rule: "Each node votes at most once per term, so a tie elects no leader. Election timeouts are randomized, so the next election rarely ties again.",
  read: "Raft §5.2",
  async play(stage) {
    await stage.begin({ voters: 4 });
    stage.say(
      "4 nodes start without a leader, and a candidate needs 3 votes to win. Each election starts a new, numbered term. n1 and n2 time out at the same moment: both become candidates in term 1 and vote for themselves.",
    );
    await stage.caption(
      "Four nodes have no leader, and a candidate needs 3 votes. n1 and n2 time out together. n1's request reaches n3 first, and n2's reaches n4 first. A node has only one vote in each term.",
    );
    const opens = [];
    for (const [id, peer] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ] as const) {
      opens.push(await stage.gate(id, { message: "PreVote", peer }));
      opens.push(await stage.gate(id, { action: "hold", message: "RequestVote" }));
      await stage.gate(id, { message: "PreVote", term: 2 });
      if (stage.isPlain) await stage.timeOut(id);
    }
    await stage.until("n1 and n2 are candidates", () =>
      ["n1", "n2"].every((id) => stage.node(id).votedFor === id),
    );
    stage.say("n1's vote request reaches n3 first, and n2's reaches n4 first.");
    const late = [
      await stage.gate("n1", { action: "hold", message: "RequestVote", peer: "n4" }),
      await stage.gate("n2", { action: "hold", message: "RequestVote", peer: "n3" }),
    ];
    for (const open of opens) await open();
    for (const id of ["n3", "n4"]) await stage.quote(id, "voteGranted");
    for (const open of late) await open();
    for (const id of ["n3", "n4"]) await stage.quote(id, "voteRefused", "had voted");
    await stage.refresh();
    stage.check(
      "the vote is split 2 to 2: term 1 has no leader, and all logs are still empty",
      stage.nodes.map(({ votedFor }) => votedFor).join(" ") === "n1 n2 n1 n2" &&
        leadersIn(stage.nodes) === "",
    );
    await stage.show();

    stage.say(
      "Neither candidate can win, and without a leader the cluster accepts no writes. Each node now waits for a random election timeout. The first to time out usually campaigns alone, in a new term.",
    );
    await stage.caption(
      "Nobody can win term 1, so the nodes wait for their timers again. Timeouts are random, so one node is usually well ahead. Here we let n3 be first: in term 2, every node has a new vote.",
    );
    await (stage.isPlain ? stage.campaign("n3") : stage.letCampaign(...stage.daemons.ids));
    await stage.until("a leader is elected", () =>
      stage.daemons.ids.includes(leadersIn(stage.nodes)),
    );
    const winner = leadersIn(stage.nodes);
    await stage.quote(winner, "electionWon");
    await stage.untilCaughtUp(winner);
    await stage.show();
    stage.check(
      `all nodes recognize ${winner} as leader, in a later term`,
      stage.nodes.every(({ leaderId, currentTerm }) => leaderId === winner && currentTerm > 1),
    );
  },
};

export const outdatedCandidate: Story = {
  name: "outdated-candidate",
  question: "Can a node that lacks a committed write be elected?",
  title: "a candidate with an outdated log cannot win",
  rule: "A node votes only for a candidate whose log is at least as up to date as its own. A committed entry is stored on a majority, so every election winner has it. An uncommitted entry is overwritten if it conflicts with the new leader's log.",
  read: "Raft §5.4.1",
  async play(stage) {
    const client = await startIdleCluster(stage, { voters: 5 });
    await stage.caption(
      "A client writes x=2. The copy for n5 is lost, but the other four are a majority, so x=2 is committed.",
    );
    await stage.gate("n1", { message: "AppendEntries", peer: "n5", index: await nextIndex(stage) });
    await client.put("x", "2");
    await stage.untilCaughtUp("n1", ["n2", "n3", "n4"]);
    stage.say(
      "x=2 is committed, but never reaches n5. Then n1 appends x=3 to its own log, and crashes before it can replicate it.",
    );
    await stage.caption(
      "Another client writes x=3. n1 stores it, but all copies are lost. Then n1 crashes.",
    );
    await stage.gate("n1", { message: "AppendEntries", index: await nextIndex(stage) });
    await writeWithoutCommit(stage, "3");
    await stage.kill("n1");
    await stage.show();
    await loseElection(stage, "n5", ["n2", "n3", "n4"]);
    stage.say("n2 has every committed entry, and campaigns next.");
    await stage.caption(
      "n2 times out next. It has every committed entry, so the others vote for it.",
      { onceElected: "n2 leads, and brings n5's log up to date." },
    );
    await winElection(stage, "n2");
    stage.say("n1 now restarts. Its log still contains the uncommitted x=3.");
    await stage.caption(
      "n1 restarts. Its x=3 conflicts with the new leader's log, and is overwritten. That is harmless: it was never committed, and its client got no reply.",
    );
    await stage.start("n1");
    await stage.quote("n1", "entriesTruncated");
    await stage.untilCaughtUp("n2");
    await stage.show();
    stage.check(
      "x=2 is in every log, and x=3 in none",
      stage.nodes.every((node) => holds(node, "x=2") && !holds(node, "x=3")),
    );
    checkSameState(stage);
  },
};

export const slowLink: Story = {
  name: "slow-link",
  question: "Can a node with a bad link depose a healthy leader?",
  title: "a follower on a slow link does not disrupt the leader",
  rule: "PreVote: a node that times out starts a new term only after a majority has said that it would vote for it. A node that still hears from a leader says no. Only a leadership transfer skips the pre-vote.",
  read: "§9.6 and §4.2.3 of the dissertation",
  async play(stage) {
    const client = await startIdleCluster(stage, { voters: 3, preVotes: "shown" });
    const term = stage.node("n1").currentTerm;
    stage.say(
      "Messages from n1 to n3 are now delayed by a minute. n3 misses the heartbeats, suspects that n1 has failed, and asks the others whether they would vote for it (a pre-vote).",
    );
    await stage.caption(
      "n1's messages to n3 become very slow, so n3 times out. Before it starts a new term, it asks whether it would win: a pre-vote. The others know that the leader is alive, and say no.",
    );
    const heal = await stage.aim("n1", {
      kind: "link",
      peer: "n3",
      direction: "to",
      dropRate: 0,
      delayMs: 60_000,
      jitterMs: 0,
    });
    await stage.letCampaign("n3");
    await stage.quote("n3", "roleChanged", `pre-votes for term ${term + 1}`);
    await stage.quote("n2", "voteRefused", "n1 leads");
    await stage.caption("The term has not changed, so n1 still leads. It commits x=2 with n2.");
    stage.say("Meanwhile a client writes x=2.");
    await client.put("x", "2");
    await stage.untilCaughtUp("n1", ["n2"]);
    stage.check(
      `n1 is still leader in term ${term}, and has committed x=2 with n2`,
      leadersIn(stage.nodes) === "n1" &&
        stage.nodes.every(({ currentTerm }) => currentTerm === term),
    );
    await stage.show();
    stage.say("The link recovers. n3 catches up, and we transfer leadership to it.");
    await stage.caption(
      "The link recovers, and n3 catches up. Then we ask n1 to hand over to n3, to show that nothing is lost when n3 leads.",
    );
    await heal();
    await handOver(stage, "n1", "n3");
    await stage.show();
    stage.check("n3 is leader, and nothing was lost: x is 2", (await readX(stage, "n3")) === "2");

    const [alone, back] = await stage.simulate({
      name: "slow-link",
      rule: "without-rule",
      captions: [
        "Now simulated nodes WITHOUT pre-votes. n3 is cut off, and starts a new term at every timeout.",
        "The network heals. n1 sees n3's higher term and must step down, although nothing was wrong with it.",
      ],
    });
    stage.say(
      "Now we use simulated nodes WITHOUT PreVote. n3 is partitioned in both directions, and increments its term at every election timeout:",
    );
    await stage.show(alone, "simulated");
    stage.say("When the partition heals, n1 sees the higher term and must step down:");
    await stage.show(back, "simulated");
    stage.check(
      "without the rule, a healthy leader is deposed and writes must wait for an election",
      leadersIn(alone) === "n1" && leadersIn(back) === "",
    );
  },
};
