import type { Story } from "../story.ts";
import {
  checkSameState,
  handOver,
  holds,
  leadersIn,
  loseElection,
  nextIndex,
  openCalmly,
  readX,
  winElection,
  writeInVain,
} from "./scenes.ts";

export const splitVote: Story = {
  name: "split-vote",
  title: "two candidates, and nobody wins",
  rule: "A node has one vote a term, so a tie elects nobody. Each waits a random time before it tries again, so a tie rarely repeats.",
  read: "Raft §5.2",
  async play(stage) {
    await stage.begin({ voters: 4 });
    stage.say(
      "4 nodes start without a leader; it takes 3 votes to become one. Terms number the elections. n1 and n2 time out together: both become candidates of term 1, and vote for themselves.",
    );
    const opens = [];
    for (const [id, peer] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ] as const) {
      opens.push(await stage.gate(id, { message: "PreVote", peer }));
      opens.push(await stage.gate(id, { action: "hold", message: "RequestVote" }));
      await stage.gate(id, { message: "PreVote", term: 2 });
    }
    await stage.until("both are candidates", () =>
      ["n1", "n2"].every((id) => stage.node(id).votedFor === id),
    );
    stage.say("The request of n1 reaches n3 first, and that of n2 reaches n4 first.");
    const late = [
      await stage.gate("n1", { action: "hold", message: "RequestVote", peer: "n4" }),
      await stage.gate("n2", { action: "hold", message: "RequestVote", peer: "n3" }),
    ];
    for (const open of opens) await open();
    for (const id of ["n3", "n4"]) await stage.quote(id, "voteGranted");
    for (const open of late) await open();
    for (const id of ["n3", "n4"]) await stage.quote(id, "voteRefused", "had voted");
    await stage.look();
    stage.check(
      "the votes are 2 to 2: term 1 has no leader, and all logs are still empty",
      stage.nodes.map(({ votedFor }) => votedFor).join(" ") === "n1 n2 n1 n2" &&
        leadersIn(stage.nodes) === "",
    );
    await stage.show();

    stage.say(
      "Both candidates give up. Nothing can be written without a leader. Each node now waits a random time. Whoever wakes first asks alone, in a new term.",
    );
    await stage.letCampaign(...stage.daemons.ids);
    await stage.until("one leads", () => stage.daemons.ids.includes(leadersIn(stage.nodes)));
    const winner = leadersIn(stage.nodes);
    await stage.quote(winner, "electionWon");
    await stage.level(winner);
    await stage.show();
    stage.check(
      `all follow ${winner} in a later term`,
      stage.nodes.every(({ leaderId, currentTerm }) => leaderId === winner && currentTerm > 1),
    );
  },
};

export const outdatedCandidate: Story = {
  name: "outdated-candidate",
  title: "the first to ask is not the one to win",
  rule: "A node votes only for a log that is at least as up to date as its own. A committed entry is on a majority, so every winner has it. An uncommitted entry gives way where the new leader has another.",
  read: "Raft §5.4.1",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 5 });
    await stage.gate("n1", { message: "AppendEntries", peer: "n5", index: await nextIndex(stage) });
    await client.put("x", "2");
    await stage.level("n1", ["n2", "n3", "n4"]);
    stage.say(
      "x=2 is committed, but never reaches n5. Then x=3 gets into the log of n1 alone, and n1 dies.",
    );
    await stage.gate("n1", { message: "AppendEntries", index: await nextIndex(stage) });
    await writeInVain(stage, "3");
    await stage.kill("n1");
    await stage.show();
    await loseElection(stage, "n5", ["n2", "n3", "n4"]);
    stage.say("n2 has all that was committed, and asks next.");
    await winElection(stage, "n2");
    stage.say("Only now does n1 return, with its longer log.");
    await stage.start("n1");
    await stage.quote("n1", "entriesTruncated");
    await stage.level("n2");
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
  title: "a follower with a bad line disturbs nobody",
  rule: "PreVote: a node that times out begins a new term only once a majority has said that it would vote for it, and nobody says so while it hears a leader. Only a handover skips the question.",
  read: "§9.6 and §4.2.3 of the dissertation",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 3 });
    const term = stage.node("n1").currentTerm;
    stage.say(
      "Messages from n1 to n3 now take a minute. n3 takes n1 for dead, and asks whether the others would vote for it (a pre-vote).",
    );
    const mend = await stage.aim("n1", {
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
    stage.say("Meanwhile a client writes x=2.");
    await client.put("x", "2");
    await stage.level("n1", ["n2"]);
    stage.check(
      `n1 still leads term ${term}, and has committed x=2 with n2`,
      leadersIn(stage.nodes) === "n1" &&
        stage.nodes.every(({ currentTerm }) => currentTerm === term),
    );
    await stage.show();
    stage.say("The line is mended. n3 catches up, and we hand it the leadership.");
    await mend();
    await handOver(stage, "n1", "n3");
    await stage.show();
    stage.check("n3 leads, and nothing is lost: x is 2", (await readX(stage, "n3")) === "2");

    const [alone, back] = await stage.simulate("slow-link", "without-rule");
    stage.say(
      "Now on simulated nodes WITHOUT that question (PreVote). n3 is cut off both ways, and raises its term at every timeout:",
    );
    await stage.show(alone, "simulated");
    stage.say("When the line is back, n1 sees that higher term and must step down:");
    await stage.show(back, "simulated");
    stage.check(
      "the damage: a healthy leader is deposed, and writes wait for an election",
      leadersIn(alone) === "n1" && leadersIn(back) === "",
    );
  },
};
