import type { StoryRunner, Story } from "../story-runner.ts";
import { askForLeader, askForStaleX, askWithoutLeader } from "./client-exchanges.ts";
import {
  checkSameState,
  transferLeadership,
  logHasPut,
  SHORT_TIMEOUT,
  formatLeaderIds,
  startIdleCluster,
  outcomeOf,
  readX,
  termAt,
  WHY_LEADER_GIVES_UP,
  winElection,
  writeWithoutCommit,
} from "./shared-steps.ts";

const LONG_TIMEOUT_NOTE =
  "(A leader that loses contact with a majority normally steps down quickly. We gave n1 a ten-minute timeout so that you can watch.)";

/**
 * Partitions a five-node cluster so that its leader, n1, is in the minority.
 *
 * A story is a scripted demonstration that `quorate lab` runs. `lab.say` narrates the story in text
 * output, and `lab.caption` narrates it in the animated view.
 */
async function partitionLeaderIntoMinority(lab: StoryRunner): Promise<void> {
  lab.say(
    `The network is partitioned: {n1 n2} | {n3 n4 n5}. A client writes x=old to n1, which can store it on only 2 of 5 nodes. ${LONG_TIMEOUT_NOTE}`,
  );
  await lab.caption(
    "The network splits, and n1 reaches only n2. It still accepts the write x=old, but 2 of 5 copies are no majority, so it cannot commit it.",
  );
  await lab.cutOff("n1", "n2");
  await writeWithoutCommit(lab, "old");
}

/**
 * Lets the majority elect a second leader, then heals the partition. (`lab.cutOff()` with no
 * arguments reconnects all nodes.)
 */
async function electAndHeal(lab: StoryRunner): Promise<void> {
  lab.say(
    "The other three nodes stop receiving heartbeats and elect n3. Another client writes x=new to n3.",
  );
  await lab.caption(
    "The other three hear no more heartbeats. They are a majority, so n3 can win an election in a new term. Nobody can tell n1.",
  );
  await winElection(lab, "n3");
  await lab.caption(
    "Now there are two leaders, in different terms. Another client writes x=new to n3, which reaches 3 of 5 nodes and can commit it.",
  );
  await lab.client("n3").put("x", "new");
  await lab.untilCaughtUp("n3", ["n4", "n5"]);
  const n1 = lab.node("n1");
  lab.check(
    "split brain: n1 and n3 both believe they are leader, in different terms",
    formatLeaderIds(lab.nodes) === "n1 n3" && n1.currentTerm < lab.node("n3").currentTerm,
  );
  lab.check(
    "only n3 can commit: n1 has not applied x=old",
    (await readX(lab, "n1", "stale")) !== "old",
  );
  await lab.showLogs();

  lab.say(
    "The partition heals. n1 sees the higher term and steps down, and n1 and n2 adopt n3's log.",
  );
  await lab.caption(
    "The network heals. n1 sees the higher term and steps down. n3's entries overwrite x=old, which was never committed or acknowledged.",
  );
  await lab.cutOff();
  await lab.quoteNodeEvent("n1", "steppedDown");
  await lab.quoteNodeEvent("n1", "entriesTruncated");
  await lab.untilCaughtUp("n3");
  await lab.showLogs();
  lab.check(
    "the logs are repaired: x=new is in every log, and x=old in none",
    lab.nodes.every((node) => logHasPut(node, "x=new") && !logHasPut(node, "x=old")),
  );
  checkSameState(lab);
}

export const splitBrain: Story = {
  name: "split-brain",
  question: "Can there be two leaders, and whose writes count?",
  title: "two leaders, but only one can commit",
  rule: "Committing takes a majority, and at most one side of a partition has one. Any node that sees a higher term becomes a follower.",
  furtherReading: "Raft §5.1 and §5.3",
  async play(lab) {
    await startIdleCluster(lab, { voters: 5, longTimeoutNode: "n1" });
    await lab.showLogs();
    await partitionLeaderIntoMinority(lab);
    await lab.showLogs();
    await electAndHeal(lab);
  },
};

export const tour: Story = {
  name: "tour",
  question: "How does Raft survive failures?",
  title: "failover, split brain and log repair on a temporary five-node cluster",
  rule: splitBrain.rule,
  furtherReading:
    "quorate lab list shows more stories, and quorate dash lets you break your own cluster.",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 5, longTimeoutNode: "n1" }, "n5");
    lab.say("The leader appends each write to its log and replicates it to the followers.");
    await lab.showLogs();
    lab.say(
      "We kill the leader with kill -9. n4 notices, and asks the other nodes for their votes.",
    );
    await lab.kill("n5");
    await winElection(lab, "n4");
    lab.check("failover: n4 is leader, and x is still 1", (await readX(lab, "n4")) === "1");
    await client.put("x", "2");
    lab.say("The client finds the new leader automatically and writes x=2.");
    await lab.untilCaughtUp("n4");
    await lab.showLogs();
    lab.say("n5 restarts and catches up. We transfer leadership to n1, which starts a new term.");
    await lab.start("n5");
    await transferLeadership(lab, "n4", "n1");
    await partitionLeaderIntoMinority(lab);
    await electAndHeal(lab);
  },
};

export const staleRead: Story = {
  name: "stale-read",
  question: "Can a deposed leader answer a read with an old value?",
  title: "a deposed leader must not serve stale reads",
  rule: "Before it serves a read, a leader confirms with a majority that it is still leader. A new leader first commits its no-op, to learn which entries are committed. A follower gets the read index from its leader.",
  furtherReading: "Raft §8, and §6.4 of the dissertation",
  async play(lab) {
    await startIdleCluster(lab, { voters: 3, longTimeoutNode: "n1" });
    lab.say(`n1 is partitioned. The other two nodes elect n2 and commit x=2. ${LONG_TIMEOUT_NOTE}`);
    await lab.caption(
      "First, an ordinary read. It adds nothing to the log, but the leader answers only after a majority has confirmed that it still leads.",
      { showsReads: true },
    );
    await readX(lab, "n1");
    await lab.caption(
      "Here is why. n1 is cut off, and the other two elect n2. Nobody can tell n1.",
    );
    await lab.cutOff("n1");
    await winElection(lab, "n2");
    await lab.caption("n2 commits x=2. n1 still believes that it leads, and that x is 1.");
    await lab.client("n2").put("x", "2");
    await lab.untilCaughtUp("n2", ["n3"]);
    lab.check("n1 does not know that it was deposed", formatLeaderIds(lab.nodes) === "n1 n2");
    await lab.showLogs();
    lab.say(
      "A new client reads x from n1. Reads are linearizable by default: they must reflect every write that was acknowledged before they started.",
    );
    await lab.caption(
      "A client reads x from n1. The answer 1 would be wrong. n1 asks the others to confirm that it leads, hears nothing, and so gives no value.",
      { showsReads: true },
    );
    const read = lab
      .client("n1")
      .get("x", { ...SHORT_TIMEOUT, endpoint: lab.daemons.addressOf("n1") });
    lab.check(
      "n1 does not serve the read: no majority confirms that it is leader",
      (await outcomeOf(read)) === "notApplied",
    );
    lab.check(
      "n1's local state still has x=1, which a read that explicitly allows stale data returns",
      (await readX(lab, "n1", "stale")) === "1",
    );
    lab.say("The partition heals.");
    await lab.caption("The network heals. n1 sees the higher term, steps down, and receives x=2.");
    await lab.cutOff();
    await lab.untilCaughtUp("n2");
    await lab.showLogs();
    await lab.caption(
      "The client reads from n1 again. As a follower, n1 asks the leader how far the log is committed, and answers once it has applied that much.",
      { showsReads: true },
    );
    await lab.showRequest("n1", "read x");
    lab.check("n1 now serves the read, and returns 2", (await readX(lab, "n1")) === "2");
  },
};

export const evenCluster: Story = {
  name: "even-cluster",
  question: "Why is half of the nodes not enough to elect a leader?",
  title: "half is not a majority",
  rule: "A majority is more than half, so any two majorities share a node. If half were enough, both sides could elect a leader and commit different writes. A cluster of even size tolerates no more failures than one with a node fewer.",
  furtherReading: "quorate status --plan, for your cluster; Raft §2 and §5.2",
  async play(lab) {
    await startIdleCluster(lab, { voters: 2, preVotes: "shown" });
    lab.say(
      "The link between the two nodes fails. Both are running, and both try to become leader. Neither can distinguish a crashed peer from a broken link. Each first asks whether it would win (a pre-vote), and starts no new term unless it would.",
    );
    await lab.caption(`We are about to cut the link. ${WHY_LEADER_GIVES_UP}`);
    await lab.caption(
      "The link fails, and neither node can tell that from a crash of the other. n1 gives up leading. Each asks whether it would win an election (a pre-vote), but 1 vote of 2 is no majority.",
    );
    await lab.cutOff("n1");
    await lab.letCampaign("n2");
    await lab.quoteNodeEvent("n1", "steppedDown");
    await lab.until("both nodes request pre-votes", () =>
      lab.nodes.every(({ role }) => role === "preCandidate"),
    );
    lab.check(
      "each node has only its own pre-vote and needs 2, so neither is leader",
      lab.nodes.every(({ votesGranted }) => votesGranted === 1),
    );
    await lab.showLogs();
    lab.say("The link recovers.");
    await lab.caption(
      "The link recovers. With both votes, n1 wins the pre-vote, and then the election.",
    );
    await lab.gate("n2", { message: "PreVote" });
    await lab.cutOff();
    await winElection(lab, "n1");
    await lab.untilCaughtUp("n1");
    await lab.showLogs();
    lab.check("x is still 1", (await readX(lab, "n2")) === "1");
    lab.say(
      "How many failures does a cluster tolerate? With 1 or 2 nodes, none. With 3 or 4, one. With 5 or 6, two. With 7, three.",
    );
  },
};

export const minority: Story = {
  name: "minority",
  question: "What do clients get when most nodes are down?",
  title: "a minority rejects requests to stay consistent",
  rule: "Writes and linearizable reads need a majority. An isolated node cannot know whether the others have crashed or are continuing without it.",
  furtherReading: "Raft §2 and §8",
  async play(lab) {
    await startIdleCluster(lab, { voters: 3, preVotes: "hidden" });
    lab.say(`We kill n2 and n3. Only n1 is left: 1 of 3 nodes. ${WHY_LEADER_GIVES_UP}`);
    await lab.caption(`We kill n2 and n3. ${WHY_LEADER_GIVES_UP}`);
    for (const id of ["n2", "n3"]) await lab.kill(id);
    await lab.quoteNodeEvent("n1", "steppedDown");
    await lab.refresh();
    await lab.showLogs();
    lab.say("A client asks n1 to write x=2, and then to read x.");
    await lab.caption(
      "A client asks n1 to write x=2, and then to read x. n1 refuses both: it cannot tell whether the other two have crashed, or are changing x without it.",
    );
    const client = lab.client("n1");
    lab.check(
      'the write fails as "not applied", so it is safe to retry',
      (await askWithoutLeader(lab, "n1", "x=2", () => client.put("x", "2", SHORT_TIMEOUT))) ===
        "notApplied",
    );
    lab.check(
      "a default (linearizable) read, which must reflect the latest write, also fails",
      (await askWithoutLeader(lab, "n1", "read x", () => client.get("x", SHORT_TIMEOUT))) ===
        "notApplied",
    );
    await lab.tell(
      "A client can say that it accepts an old value. Such a stale read needs no majority, and its reply says how old the value can be.",
    );
    lab.check(
      "a read that allows stale data succeeds, and returns 1",
      (await askForStaleX(lab, "n1")) === "1",
    );
    lab.say("n2 restarts, and 2 of 3 nodes are a majority.");
    await lab.caption("n2 restarts, and 2 of 3 nodes are a majority. They elect a leader.");
    await lab.start("n2");
    await winElection(lab, "n1");
    await lab.untilCaughtUp("n1");
    await lab.tell(
      "The client tries x=2 again. Only the leader takes writes, so it first asks n2 who leads, and n2 redirects it to n1.",
    );
    await askForLeader(lab, "n2");
    const { term, index, revision } = await lab.client("n2", false).put("x", "2");
    await lab.untilCaughtUp("n1");
    lab.check(
      "the write x=2 now succeeds",
      lab.nodes.every((node) => termAt(node, index) === term && logHasPut(node, "x=2")),
    );
    await lab.showLogs();
    await lab.tell(
      `The reply says where x=2 is: term ${term}, index ${index}, revision ${revision}. Term and index order all entries, as ZooKeeper's zxid does. The revision counts only the changes to keys.`,
    );
  },
};
