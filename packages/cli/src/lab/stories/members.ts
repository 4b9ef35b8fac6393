import type { Story } from "../story.ts";
import {
  adding,
  checkSameState,
  leadersIn,
  nextIndex,
  openCalmly,
  outcomeOf,
  readX,
  termAt,
  UNHURRIED,
  untilStored,
  untilVoters,
  votersAt,
} from "./scenes.ts";

export const naiveChange: Story = {
  name: "naive-change",
  title: "from three nodes to five in one step makes two leaders",
  rule: "Joint consensus: between the old members and the new lies a time in which every decision needs a majority of both.",
  read: "Raft §6 and Figure 10",
  async play(stage) {
    const [switched, split] = await stage.simulate("naive-change", "without-rule");
    stage.say(
      "On simulated nodes WITHOUT the safeguard for changes of members: n1 leads {n1 n2 n3}, and switches to five members with one entry. n2 and n3 are cut off, and do not hear of it.",
    );
    await stage.show(switched, "simulated");
    stage.say(
      "n1 restarts, and both sides hold an election. n2 has 2 votes of the old 3; n1 has 3 of the new 5. Clients write to both.",
    );
    await stage.show(split, "simulated");
    const [n1, n2] = split;
    stage.check(
      "the damage: two leaders in the same term",
      leadersIn(split) === "n1 n2" && n1?.currentTerm === n2?.currentTerm,
    );
    stage.check(
      "and they have committed different entries in the same place",
      termAt(n1, 2) !== termAt(n2, 2) && split.every(({ commitIndex }) => commitIndex >= 2),
    );
    const [, guarded] = await stage.simulate("naive-change", "with-rule");
    stage.say(
      "The same WITH the safeguard. The entry names the old and the new members, so n1 also needs 2 of the old 3. (Since its restart, no leader has told it what is committed.)",
    );
    await stage.show(guarded, "simulated");
    stage.check(
      "only n2 leads: n1 is not elected, so its client's x=1 is never accepted",
      leadersIn(guarded) === "n2",
    );

    stage.say(
      "Real nodes always use the safeguard. We grow a real cluster, with n4 and n5 waiting to join.",
    );
    const client = await openCalmly(stage, { voters: 3, spares: 2 });
    for (const id of ["n4", "n5"]) {
      const voters = `${votersAt(stage, "n1")} ${id}`;
      await client.changeMembers(adding(stage, id, false));
      await untilVoters(stage, "n1", voters);
    }
    stage.say(
      "They join one at a time, with three entries each: as a member without a vote, then old+new, then as a voter.",
    );
    await stage.show();
    stage.check(
      "each new voter came by an old+new entry",
      stage.node("n1").entries.filter(({ kind }) => kind === "joint").length === 2,
    );
  },
};

export const learner: Story = {
  name: "learner",
  title: "a new node catches up before it votes",
  rule: "A new member gets the log first and its vote afterwards, so that no majority has to wait for it.",
  read: "§4.2.1 of the dissertation",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 3, spares: 1 });
    stage.say(
      "n4 joins as a learner: a member without a vote. We keep its log empty for now, so it still shows as new. Then n3 dies, and a client writes x=2.",
    );
    const open = await stage.gate("n1", { message: "AppendEntries", peer: "n4" });
    await client.changeMembers(adding(stage, "n4", true));
    await stage.kill("n3");
    stage.check(
      "x=2 is committed by 2 of 3; with n4 as a voter it would have waited for 3 of 4",
      (await outcomeOf(client.put("x", "2"))) === "done",
    );
    await stage.level("n1", ["n2"]);
    await stage.show();
    stage.say(
      "n3 returns, n4 catches up, and we promote it. Three entries follow: the request, the old and the new voters together, and the new ones alone.",
    );
    await stage.start("n3");
    await open();
    await stage.level("n1");
    await client.changeMembers({ kind: "promote", id: "n4" });
    await stage.quote("n1", "promoted");
    await untilVoters(stage, "n1", "n1 n2 n3 n4");
    await stage.show();
    stage.check("n4 knows that it votes", votersAt(stage, "n4") === "n1 n2 n3 n4");
    checkSameState(stage);
  },
};

export const removeLeader: Story = {
  name: "remove-leader",
  title: "the leader removes itself",
  rule: "A leader that is not among the new members leads on without counting itself, and retires once they are committed. It stays to finish copying that entry; its own copy leaves with it, so that one must not count.",
  read: "Raft §6, and §4.2.2 of the dissertation",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 3 });
    const index = (await nextIndex(stage)) + 1;
    stage.say(
      `We remove n1. It commits an entry with the old and the new members, and appends entry ${index} with {n2 n3} alone. We keep that one from n3.`,
    );
    const open = await stage.gate("n1", { message: "AppendEntries", peer: "n3", index });
    await client.changeMembers({ kind: "remove", id: "n1" }, UNHURRIED);
    await untilStored(stage, index, "n1", "n2");
    stage.check(
      "n1 still leads, though it is no longer a voter",
      leadersIn(stage.nodes) === "n1" && votersAt(stage, "n1") === "n2 n3",
    );
    stage.check(
      `n1 and n2 have entry ${index}, yet it is not committed: n1 does not count itself`,
      stage.node("n1").commitIndex < index,
    );
    await stage.show();
    stage.say(
      "n3 gets the entry. n1 commits it, and asks a node that has the whole log to start an election at once.",
    );
    await stage.letCampaign("n2");
    await open();
    await stage.quote("n1", "retired");
    await stage.until("another leads", () => ["n2", "n3"].includes(leadersIn(stage.nodes)));
    const successor = leadersIn(stage.nodes);
    await stage.quote(successor, "electionWon");
    await stage.level(successor);
    await stage.show();
    stage.check("x is still 1", (await readX(stage, successor)) === "1");
  },
};

export const removedServer: Story = {
  name: "removed-server",
  title: "a removed node that does not know it",
  rule: "While a node hears a leader, it grants no pre-vote and ignores requests for votes, except in a handover. Otherwise a removed node could begin ever higher terms, and each would depose the leader. A node that learns of its removal retires.",
  read: "Raft §6, and §4.2.3 of the dissertation",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 4 });
    const term = stage.node("n1").currentTerm;
    stage.say(
      "n4 is cut off, and removed meanwhile. It misses the two entries that remove it, hears no leader, and keeps asking who would vote for it (a pre-vote).",
    );
    await stage.cutOff("n4");
    await stage.letCampaign("n4");
    await client.changeMembers({ kind: "remove", id: "n4" });
    await stage.quote("n4", "roleChanged", `pre-votes for term ${term + 1}`);
    await untilVoters(stage, "n1", "n1 n2 n3");
    stage.check("n4 still counts itself among the voters", votersAt(stage, "n4") === "n1 n2 n3 n4");
    await stage.show();
    stage.say(
      "Its lines are mended. Nobody votes for it. n1 sends it the entries that it missed, and so it learns of its removal.",
    );
    await stage.cutOff();
    await stage.quote("n4", "retired");
    stage.say("A client writes x=2.");
    await client.put("x", "2");
    await stage.level("n1");
    await stage.show();
    stage.check(
      `nobody was disturbed: n1 still leads term ${term}, and has committed x=2`,
      leadersIn(stage.nodes) === "n1" &&
        stage.nodes.every(({ currentTerm }) => currentTerm === term),
    );
  },
};
