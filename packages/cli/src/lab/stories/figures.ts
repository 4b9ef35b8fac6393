import type { Stage, Story } from "../stage.ts";
import { checkSameState, loseElection, UP_TO_DATE, termAt, winElection } from "./scenes.ts";

const termsOf = (digits: string): number[] => Array.from(digits, Number);

const LEADER_OF_7 = termsOf("1114455666");
const FOLLOWERS_OF_7 = [
  "111445566",
  "1114",
  "11144556666",
  "111445566677",
  "1114444",
  "11122233333",
].map(termsOf);

export const figure7: Story = {
  name: "figure-7",
  title: "a new leader repairs six divergent logs",
  rule: "Each AppendEntries carries the index and term of the preceding entry, and a follower that lacks that entry rejects it. The leader backs up until the logs match, then overwrites the rest of the follower's log. A leader only ever appends to its own log.",
  read: "Raft §5.3 and Figure 7",
  async play(stage) {
    await stage.begin({
      voters: 7,
      prepared: { currentTerm: 7, logs: [LEADER_OF_7, ...FOLLOWERS_OF_7] },
    });
    stage.say(
      "Seven nodes start with logs left behind by a series of crashes. Each entry shows only the term in which a leader created it (each election starts a new term). Compared with n1, n2 and n3 are missing entries, n4 and n5 have extra entries, and n6 and n7 have both problems.",
    );
    await stage.show();
    stage.say(
      "n1 requests votes. n4 and n5 refuse because their logs are more up to date, but 4 votes of 7 are enough.",
    );
    stage.explain(UP_TO_DATE);
    await winElection(stage, "n1");
    stage.say(
      "For each follower, n1 finds the last entry on which their logs agree. Whatever the follower has after that was never committed: a committed entry is on a majority, so n1 could not have won without it. The followers delete those entries:",
    );
    for (const id of ["n4", "n5", "n6", "n7"]) await stage.quote(id, "entriesTruncated");
    await stage.untilCaughtUp("n1");
    const log = [...LEADER_OF_7, stage.node("n1").currentTerm];
    await stage.show(
      stage.pictures.map((node) => ({
        ...node,
        entries: node.entries.filter(({ index }) => index <= log.length),
      })),
    );
    stage.check(
      "all seven logs hold n1's ten entries, followed by its no-op",
      stage.nodes.every((node) => log.every((term, at) => termAt(node, at + 1) === term)),
    );
    checkSameState(stage);
  },
};

async function beginFigure8(stage: Stage): Promise<void> {
  await stage.begin({
    voters: 5,
    prepared: { currentTerm: 3, logs: ["12", "12", "12", "1", "13"].map(termsOf) },
  });
  await stage.kill("n5");
}

export const figure8: Story = {
  name: "figure-8",
  title: "an entry on a majority can still be overwritten",
  rule: "A leader commits by counting replicas only for entries of its own term. Entries from earlier terms are committed indirectly, when a later entry commits.",
  read: "Raft §5.4.2 and Figure 8",
  async play(stage) {
    await beginFigure8(stage);
    stage.say(
      "Three of five nodes have an entry from term 2 at index 2 (each election starts a new term). n5, which is down, has a different entry at index 2, from term 3. n1 is elected, but the no-op of its new term reaches no follower.",
    );
    await stage.gate("n1", { message: "AppendEntries", index: 3 });
    await winElection(stage, "n1");
    await stage.until(
      "n1 knows that two followers have entry 2",
      () => stage.node("n1").peers.filter(({ matchIndex }) => matchIndex === 2).length === 2,
    );
    stage.check(
      "n1 knows that entry 2 is on 3 of 5 nodes, but does not commit it",
      stage.node("n1").commitIndex === 1,
    );
    await stage.show();
    stage.say(
      "Here is why. n1 crashes and n5 restarts. The last entry of n5 has a higher term than that of any other running node, so they vote for it.",
    );
    await stage.kill("n1");
    await stage.start("n5");
    await winElection(stage, "n5");
    await stage.untilCaughtUp("n5");
    await stage.show();
    stage.check(
      "entry 2 is overwritten on every running node; no client was told that it had committed",
      stage.nodes.every((node) => termAt(node, 2) === 3),
    );

    stage.say("We start over. This time, n1's no-op reaches a majority before n1 crashes.");
    await beginFigure8(stage);
    await winElection(stage, "n1");
    await stage.untilCaughtUp("n1");
    stage.check(
      "entry 2, from term 2, is committed together with the no-op",
      stage.nodes.every((node) => termAt(node, 2) === 2 && node.commitIndex >= 3),
    );
    stage.say("n1 crashes and n5 restarts.");
    await stage.kill("n1");
    await stage.start("n5");
    await loseElection(stage, "n5", ["n2", "n3"]);
    stage.say(
      "We stop here, without a leader. Of the running nodes only n2, n3 or n4 can win, and all three have entry 2.",
    );
    await stage.show();

    const [counted, lost] = await stage.simulate("figure-8", "without-rule");
    stage.say(
      "Now we repeat the first run on simulated nodes that commit ANY entry stored on a majority. n1 counts three replicas and commits entry 2:",
    );
    await stage.show(counted, "simulated");
    stage.say("n1 crashes, and n5 wins as before:");
    await stage.show(lost, "simulated");
    stage.check(
      "without the rule, a committed entry is overwritten",
      counted[0]?.commitIndex === 2 && termAt(counted[0], 2) === 2 && termAt(lost[1], 2) === 3,
    );
  },
};
