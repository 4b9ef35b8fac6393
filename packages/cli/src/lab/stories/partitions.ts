import type { Stage } from "../stage.ts";
import type { Story } from "../story.ts";
import {
  checkSameState,
  handOver,
  holds,
  IN_VAIN,
  leadersIn,
  openCalmly,
  outcomeOf,
  readX,
  winElection,
  writeInVain,
} from "./scenes.ts";

const PATIENCE =
  "(A leader that hears no majority soon steps down by itself. n1 was given ten minutes for that, so that we can look.)";

/** From n1 as the leader of five, through two leaders, to one log. */
async function splitAndHeal(stage: Stage): Promise<void> {
  stage.say(
    `The network splits: {n1 n2} | {n3 n4 n5}. A client writes x=old to n1, which reaches only 2 of 5. ${PATIENCE}`,
  );
  await stage.cutOff("n1", "n2");
  await writeInVain(stage, "old");
  stage.say("The other three hear no leader, and elect n3. Another client writes x=new there.");
  await winElection(stage, "n3");
  await stage.client("n3").put("x", "new");
  await stage.level("n3", ["n4", "n5"]);
  const n1 = stage.node("n1");
  stage.check(
    "a split brain: n1 and n3 both call themselves leader, in different terms",
    leadersIn(stage.nodes) === "n1 n3" && n1.currentTerm < stage.node("n3").currentTerm,
  );
  stage.check(
    "only n3 commits: at n1, x=old has no effect",
    (await readX(stage, "n1", "stale")) !== "old",
  );
  await stage.show();

  stage.say("The network heals. n1 sees the higher term, and its side takes the log of n3.");
  await stage.cutOff();
  await stage.quote("n1", "steppedDown");
  await stage.quote("n1", "entriesTruncated");
  await stage.level("n3");
  await stage.show();
  stage.check(
    "the logs are repaired: x=new is in all, and x=old in none",
    stage.nodes.every((node) => holds(node, "x=new") && !holds(node, "x=old")),
  );
  checkSameState(stage);
}

export const splitBrain: Story = {
  name: "split-brain",
  title: "two leaders, and only one of them counts",
  rule: "Nothing is committed without a majority, and only one side can have one. Whoever sees a higher term becomes a follower.",
  read: "Raft §5.1 and §5.3",
  async play(stage) {
    await openCalmly(stage, { voters: 5, patient: "n1" });
    await splitAndHeal(stage);
  },
};

export const tour: Story = {
  name: "tour",
  title: "a failover, a split brain and a repaired log, on five real nodes of its own",
  rule: splitBrain.rule,
  read: "quorate lab list has more stories. In quorate dash you can break your own cluster.",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 5, patient: "n1" }, "n5");
    stage.say("The leader puts each write into its log, and the followers copy it.");
    await stage.show();
    stage.say("We end the leader with kill -9. n4 notices, and asks the others for their votes.");
    await stage.kill("n5");
    await winElection(stage, "n4");
    stage.check("a failover: n4 leads, and x is still 1", (await readX(stage, "n4")) === "1");
    await client.put("x", "2");
    stage.say("The client finds n4 by itself, and writes x=2.");
    await stage.level("n4");
    await stage.show();
    stage.say(
      "n5 starts again and catches up. We hand the leadership to n1, which begins a new term.",
    );
    await stage.start("n5");
    await handOver(stage, "n4", "n1");
    await splitAndHeal(stage);
  },
};

export const staleRead: Story = {
  name: "stale-read",
  title: "a deposed leader must not answer from memory",
  rule: "Before it answers a read, a leader has a majority confirm that it still leads. A new one first commits its no-op, to know all that is committed. A follower asks its leader.",
  read: "Raft §8, and §6.4 of the dissertation",
  async play(stage) {
    await openCalmly(stage, { voters: 3, patient: "n1" });
    stage.say(`n1 is cut off. The others elect n2, and commit x=2. ${PATIENCE}`);
    await stage.cutOff("n1");
    await winElection(stage, "n2");
    await stage.client("n2").put("x", "2");
    await stage.level("n2", ["n3"]);
    stage.check("n1 does not know that it was deposed", leadersIn(stage.nodes) === "n1 n2");
    await stage.show();
    stage.say(
      "A new client asks n1 for x. Reads are linearizable: they must show every write that was acknowledged before.",
    );
    const read = stage
      .client("n1")
      .get("x", { ...IN_VAIN, endpoint: stage.daemons.addressOf("n1") });
    stage.check(
      "n1 gives no answer: no majority confirms that it leads",
      (await outcomeOf(read)) === "notApplied",
    );
    stage.check(
      "its memory still says 1: a read that accepts old (stale) data gets that",
      (await readX(stage, "n1", "stale")) === "1",
    );
    stage.say("The network heals.");
    await stage.cutOff();
    await stage.level("n2");
    await stage.show();
    stage.check("now n1 answers, and says 2", (await readX(stage, "n1")) === "2");
  },
};

export const evenCluster: Story = {
  name: "even-cluster",
  title: "half is not a majority",
  rule: "A majority is more than half, so two majorities always share a node. If half were enough, both sides could elect a leader and commit different writes. An even size bears no more losses than the odd size below it.",
  read: "quorate status --plan, for your cluster; Raft §2 and §5.2",
  async play(stage) {
    await openCalmly(stage, { voters: 2 });
    stage.say(
      "The line between them breaks. Both are alive, and both try to lead. Neither can tell a dead partner from a cut line. Each first asks whether it would win, and begins no new term without a yes.",
    );
    await stage.cutOff("n1");
    await stage.letCampaign("n2");
    await stage.quote("n1", "steppedDown");
    await stage.until("both ask for votes", () =>
      stage.nodes.every(({ role }) => role === "preCandidate"),
    );
    stage.check(
      "each has 1 vote of the 2 that it needs: neither leads",
      stage.nodes.every(({ votesGranted }) => votesGranted === 1),
    );
    await stage.show();
    stage.say("The line is mended.");
    await stage.gate("n2", { message: "PreVote" });
    await stage.cutOff();
    await winElection(stage, "n1");
    await stage.level("n1");
    await stage.show();
    stage.check("x is still 1", (await readX(stage, "n2")) === "1");
    stage.say(
      "How many nodes may be lost? Of 1 or 2: none. Of 3 or 4: one. Of 5 or 6: two. Of 7: three.",
    );
  },
};

export const minority: Story = {
  name: "minority",
  title: "a minority would rather refuse than be wrong",
  rule: "Writes and fresh reads need a majority. A node alone cannot know whether the others are dead, or go on without it.",
  read: "Raft §2 and §8",
  async play(stage) {
    await openCalmly(stage, { voters: 3 });
    stage.say("n2 and n3 are killed. n1 is 1 of 3.");
    for (const id of ["n2", "n3"]) await stage.kill(id);
    await stage.quote("n1", "steppedDown");
    await stage.look();
    await stage.show();
    stage.say("A client asks n1 to write x=2, and then to read x.");
    const client = stage.client("n1");
    stage.check(
      'the write x=2 is refused as "not applied": it is safe to try again',
      (await outcomeOf(client.put("x", "2", IN_VAIN))) === "notApplied",
    );
    stage.check(
      "an ordinary read, which must show the latest write, is refused too",
      (await outcomeOf(client.get("x", IN_VAIN))) === "notApplied",
    );
    stage.check(
      "a read that accepts old (stale) data is answered: x was 1",
      (await readX(stage, "n1", "stale")) === "1",
    );
    stage.say("n2 starts again: 2 of 3 are a majority.");
    await stage.start("n2");
    await winElection(stage, "n1");
    stage.check("now x=2 is written", (await outcomeOf(client.put("x", "2"))) === "done");
    await stage.level("n1");
    await stage.show();
  },
};
