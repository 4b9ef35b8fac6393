import type { Story } from "../story-runner.ts";
import {
  createAddMemberChange,
  checkSameState,
  formatLeaderIds,
  nextLogIndex,
  startIdleCluster,
  outcomeOf,
  readX,
  termAt,
  LONG_TIMEOUT,
  untilStored,
  untilVoters,
  votersSeenBy,
} from "./shared-steps.ts";

/**
 * Like every story, this is a scripted demonstration that is shown either as text or as an
 * animation. `lab.say` narrates the text, and `lab.caption` narrates the animation. `lab.gate`
 * blocks matching messages until the function that it returns is called. `lab.cutOff` isolates the
 * given nodes, or heals the network if given none.
 */
export const naiveChange: Story = {
  name: "naive-change",
  question: "Why not switch to the new members in one step?",
  title: "going from three nodes to five in one step elects two leaders",
  rule: "Joint consensus: between the old configuration and the new comes a joint one, in which elections and commits need a majority of both.",
  furtherReading: "Raft §6 and Figure 10",
  async play(lab) {
    const [afterSwitch, afterElections] = await lab.simulate({
      name: "naive-change",
      rule: "without-rule",
      captions: [
        "Simulated nodes WITHOUT joint consensus. n1 leads {n1 n2 n3}, and switches to five voters with a single entry. n2 and n3 are cut off, and never receive it.",
        "n1 restarts, and both sides hold an election. n1 gets 3 of the 5 new votes, and n2 gets 2 of the 3 old ones. Both lead the same term, and commit different entries at index 2.",
      ],
    });
    lab.say(
      "We start with simulated nodes WITHOUT joint consensus. n1 leads {n1 n2 n3} and switches to five voters with a single entry. n2 and n3 are partitioned and never receive it.",
    );
    await lab.showLogs(afterSwitch, "simulated");
    lab.say(
      "n1 restarts, and both sides hold an election. n2 gets votes from 2 of the 3 old voters, and n1 from 3 of the 5 new. Clients write to both.",
    );
    await lab.showLogs(afterElections, "simulated");
    const [n1, n2] = afterElections;
    lab.check(
      "without the rule, there are two leaders in the same term",
      formatLeaderIds(afterElections) === "n1 n2" && n1?.currentTerm === n2?.currentTerm,
    );
    lab.check(
      "they have committed different entries at the same index",
      termAt(n1, 2) !== termAt(n2, 2) &&
        afterElections.every(({ commitIndex }) => commitIndex >= 2),
    );
    const [, withJointConsensus] = await lab.simulate({
      name: "naive-change",
      rule: "with-rule",
      captions: [
        "The same steps WITH joint consensus. n1's entry, C_old,new, lists both the old and the new voters. Again n2 and n3 never receive it.",
        "n1 restarts, and both sides hold an election. But now n1 also needs 2 of the 3 old votes, so only n2 can win.",
      ],
    });
    lab.say(
      "Now the same steps WITH joint consensus. The entry lists both the old and the new voters, so n1 also needs 2 of the 3 old. (n1 has not heard from a leader since it restarted, so it does not know what is committed.)",
    );
    await lab.showLogs(withJointConsensus, "simulated");
    // The next check mentions a client that the animation does not draw, so leave the check out of
    // the animation. The text version still shows the check.
    await lab.skipToNextCaption();
    lab.check(
      "n2 is the only leader: n1 is not elected, so it never accepts its client's x=1",
      formatLeaderIds(withJointConsensus) === "n2",
    );

    lab.say(
      "Real nodes always use joint consensus. We now grow a real cluster, with n4 and n5 waiting to join.",
    );
    const client = await startIdleCluster(lab, { voters: 3, spares: 2 });
    for (const id of ["n4", "n5"]) {
      const expectedVoters = `${votersSeenBy(lab, "n1")} ${id}`;
      await lab.caption(
        `Real nodes always use joint consensus. ${id} joins in three entries: one (config) adds it as a learner, without a vote, so that it can catch up. Then come C_old,new and C_new.`,
      );
      await client.changeMembers(createAddMemberChange(lab, id, false));
      await untilVoters(lab, "n1", expectedVoters);
    }
    lab.say(
      "n4 and n5 join one at a time. Each takes three entries: one adds it as a learner (a member without a vote), one is old+new, and one makes it a voter.",
    );
    await lab.showLogs();
    lab.check(
      "each new voter was added through a joint configuration",
      lab.node("n1").entries.filter(({ kind }) => kind === "joint").length === 2,
    );
  },
};

export const learner: Story = {
  name: "learner",
  question: "How does a new node join without holding up writes?",
  title: "a new node catches up before it votes",
  rule: "A new member catches up on the log before it gets a vote, so that commits never have to wait for it.",
  furtherReading: "§4.2.1 of the dissertation",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 3, spares: 1 });
    lab.say(
      "n4 joins as a learner: a member without a vote. We block replication to it for now, so it still shows as new. Then n3 crashes, and a client writes x=2.",
    );
    await lab.caption(
      "n4 joins as a learner: a member without a vote. We let no entry reach it for now, as if it needed a long time to catch up.",
    );
    const unblockReplication = await lab.gate("n1", { message: "AppendEntries", peer: "n4" });
    await client.changeMembers(createAddMemberChange(lab, "n4", true));
    await lab.caption(
      "n3 crashes, and a client writes x=2. The learner does not count, so n1 and n2 are still a majority.",
    );
    await lab.kill("n3");
    lab.check(
      "x=2 commits with 2 of 3 voters; if n4 were a voter, it would be waiting for 3 of 4",
      (await outcomeOf(client.put("x", "2"))) === "done",
    );
    await lab.untilCaughtUp("n1", ["n2"]);
    await lab.showLogs();
    lab.say(
      "n3 restarts, n4 catches up, and we promote it. That takes three entries: the promotion request, the joint configuration (old+new), and the new configuration.",
    );
    await lab.caption("n3 restarts, and we let n4 catch up.");
    await lab.start("n3");
    await unblockReplication();
    await lab.untilCaughtUp("n1");
    await lab.caption(
      "Only now do we give n4 a vote. That takes three entries: the request (config), C_old,new and C_new.",
    );
    await client.changeMembers({ kind: "promote", id: "n4" });
    await lab.quoteNodeEvent("n1", "promoted");
    await untilVoters(lab, "n1", "n1 n2 n3 n4");
    await lab.showLogs();
    lab.check("n4 knows that it is a voter", votersSeenBy(lab, "n4") === "n1 n2 n3 n4");
    checkSameState(lab);
  },
};

export const removeLeader: Story = {
  name: "remove-leader",
  question: "Can the leader remove itself?",
  title: "the leader removes itself",
  rule: "A leader that is not in the new configuration keeps leading until that configuration commits, and then retires. It stays to finish replicating the entry, but does not count itself toward the majority, because its copy leaves the cluster with it.",
  furtherReading: "Raft §6, and §4.2.2 of the dissertation",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 3 });
    const newConfigIndex = (await nextLogIndex(lab)) + 1;
    lab.say(
      `We remove n1. It commits the joint configuration (old+new), then appends the new configuration {n2 n3} as entry ${newConfigIndex}. We keep that entry from reaching n3.`,
    );
    await lab.caption(
      "We remove n1. It commits C_old,new, and appends C_new {n2 n3}, which we keep from n3. n1 still leads, but no longer counts its own copy.",
    );
    const unblockReplication = await lab.gate("n1", {
      message: "AppendEntries",
      peer: "n3",
      index: newConfigIndex,
    });
    // Not awaited: the request resolves only once the new configuration is committed.
    void outcomeOf(client.changeMembers({ kind: "remove", id: "n1" }, LONG_TIMEOUT));
    await untilStored(lab, newConfigIndex, "n1", "n2");
    lab.check(
      "n1 is still leader, although it is no longer a voter",
      formatLeaderIds(lab.nodes) === "n1" && votersSeenBy(lab, "n1") === "n2 n3",
    );
    lab.check(
      `n1 and n2 have entry ${newConfigIndex}, yet it is not committed: n1 does not count itself`,
      lab.node("n1").commitIndex < newConfigIndex,
    );
    await lab.showLogs();
    lab.say(
      "n3 receives the entry. n1 commits it, and tells a fully caught-up follower to start an election immediately.",
    );
    await lab.caption(
      "Now C_new reaches n3. n1 commits it, tells a follower to start an election at once, and retires.",
      {
        captionAfterElection:
          "The new leader may not have heard that C_new is committed. Like everything that it inherits, it commits that entry together with a no-op of its own term.",
      },
    );
    await lab.letCampaign("n2");
    await unblockReplication();
    await lab.quoteNodeEvent("n1", "retired");
    await lab.until("n2 or n3 is elected", () => ["n2", "n3"].includes(formatLeaderIds(lab.nodes)));
    const successor = formatLeaderIds(lab.nodes);
    await lab.quoteNodeEvent(successor, "electionWon");
    await lab.untilCaughtUp(successor);
    await lab.showLogs();
    lab.check("x is still 1", (await readX(lab, successor)) === "1");
  },
};

export const removedServer: Story = {
  name: "removed-server",
  question: "Can a removed node disturb the cluster?",
  title: "a removed node does not know that it was removed",
  rule: "A node that is hearing from a leader grants no pre-votes and ignores vote requests, except during a leadership transfer. Otherwise a removed node could keep starting higher terms, deposing the leader each time. A node retires once it learns of its removal.",
  furtherReading: "Raft §6, and §4.2.3 of the dissertation",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 4, preVotes: "shown" });
    const term = lab.node("n1").currentTerm;
    lab.say(
      "We drop n1's AppendEntries to n4, and remove n4 from the cluster. It misses the two entries that remove it. It gets no heartbeats, so it keeps asking the others whether they would vote for it (a pre-vote).",
    );
    await lab.caption(
      "We drop n1's AppendEntries to n4, so it misses the two entries that remove it. Without heartbeats, it asks whether the others would vote for it: a pre-vote. They still have a leader, so they refuse.",
    );
    const unblockReplication = await lab.gate("n1", { message: "AppendEntries", peer: "n4" });
    await lab.letCampaign("n4");
    await client.changeMembers({ kind: "remove", id: "n4" });
    await lab.quoteNodeEvent("n4", "roleChanged", `pre-votes for term ${term + 1}`);
    await lab.quoteNodeEvent("n2", "voteRefused", "n4");
    await untilVoters(lab, "n1", "n1 n2 n3");
    lab.check(
      "n4 is no longer a member, but its log lacks both entries, so it still considers itself a voter",
      votersSeenBy(lab, "n4") === "n1 n2 n3 n4",
    );
    await lab.showLogs();
    lab.say(
      "No node votes for n4. We let n1's messages through again, and n4 learns that it was removed.",
    );
    await lab.caption(
      "We let n1's messages through again. n4 learns that it was removed, and stops asking for votes.",
    );
    await unblockReplication();
    await lab.quoteNodeEvent("n4", "retired");
    lab.say("A client writes x=2.");
    await lab.caption("n1 has led all along. A client writes x=2.");
    await client.put("x", "2");
    await lab.untilCaughtUp("n1");
    await lab.showLogs();
    lab.check(
      `the cluster was not disrupted: n1 is still leader in term ${term}, and has committed x=2`,
      formatLeaderIds(lab.nodes) === "n1" &&
        lab.nodes.every(({ currentTerm }) => currentTerm === term),
    );
  },
};
