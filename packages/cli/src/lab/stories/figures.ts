import type { Stage } from "../stage.ts";
import type { Story } from "../story.ts";
import { checkSameState, loseElection, NEWER, termAt, winElection } from "./scenes.ts";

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
  title: "six logs gone astray, and one leader that repairs them",
  rule: "With new entries a leader names the one before them, and a follower without that one refuses. The leader steps back until they agree, and replaces the rest. To its own log it only appends.",
  read: "Raft §5.3 and Figure 7",
  async play(stage) {
    await stage.begin({
      voters: 7,
      prepared: { currentTerm: 7, logs: [LEADER_OF_7, ...FOLLOWERS_OF_7] },
    });
    stage.say(
      "Seven nodes start with the logs that many crashes have left. Each entry shows only the term in which a leader made it (terms number the elections). Compared with n1, n2 and n3 lack entries, n4 and n5 have extra ones, and n6 and n7 both.",
    );
    await stage.show();
    stage.say("n1 asks for votes. n4 and n5 have newer logs and refuse, but 4 of 7 are enough.");
    stage.explain(NEWER);
    await winElection(stage, "n1");
    stage.say(
      "With each follower n1 finds the last entry that they share. What follows it there was never committed: a committed entry is on a majority, so n1 could not have won without it. It goes:",
    );
    for (const id of ["n4", "n5", "n6", "n7"]) await stage.quote(id, "entriesTruncated");
    await stage.level("n1");
    const log = [...LEADER_OF_7, stage.node("n1").currentTerm];
    await stage.show(
      stage.pictures.map((node) => ({
        ...node,
        entries: node.entries.filter(({ index }) => index <= log.length),
      })),
    );
    stage.check(
      "all seven have the ten entries of n1, and then its no-op",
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
  title: "on a majority, and still not safe",
  rule: "A leader counts copies only for entries of its own term. Older ones are committed along with those.",
  read: "Raft §5.4.2 and Figure 8",
  async play(stage) {
    await beginFigure8(stage);
    stage.say(
      "Of five nodes, three have an entry 2 of term 2 (terms number the elections). n5, which is down, has another entry 2, of term 3. n1 is elected, but the no-op of its new term reaches nobody.",
    );
    await stage.gate("n1", { message: "AppendEntries", index: 3 });
    await winElection(stage, "n1");
    await stage.until(
      "n1 has counted",
      () => stage.node("n1").peers.filter(({ matchIndex }) => matchIndex === 2).length === 2,
    );
    stage.check(
      "n1 knows entry 2 to be on 3 of 5 nodes, and does not commit it",
      stage.node("n1").commitIndex === 1,
    );
    await stage.show();
    stage.say(
      "Here is why. n1 dies, and n5 returns. Its last entry is of a later term than theirs, so the others vote for it.",
    );
    await stage.kill("n1");
    await stage.start("n5");
    await winElection(stage, "n5");
    await stage.level("n5");
    await stage.show();
    stage.check(
      "entry 2 is overwritten on all that run; no client had been promised it",
      stage.nodes.every((node) => termAt(node, 2) === 3),
    );

    stage.say(
      "Once more from the start, but now the no-op of n1 reaches a majority before n1 dies.",
    );
    await beginFigure8(stage);
    await winElection(stage, "n1");
    await stage.level("n1");
    stage.check(
      "entry 2 of term 2 is committed along with the no-op",
      stage.nodes.every((node) => termAt(node, 2) === 2 && node.commitIndex >= 3),
    );
    stage.say("n1 dies, and n5 returns.");
    await stage.kill("n1");
    await stage.start("n5");
    await loseElection(stage, "n5", ["n2", "n3"]);
    stage.say("We stop here, without a leader: only n2, n3 or n4 can win, and each keeps entry 2.");
    await stage.show();

    const [counted, lost] = await stage.simulate("figure-8", "without-rule");
    stage.say(
      "The first run again, on simulated nodes that commit WHATEVER a majority has. n1 counts three copies, and commits entry 2:",
    );
    await stage.show(counted, "simulated");
    stage.say("n1 dies, and n5 wins as before:");
    await stage.show(lost, "simulated");
    stage.check(
      "the damage: a committed entry is overwritten",
      counted[0]?.commitIndex === 2 && termAt(counted[0], 2) === 2 && termAt(lost[1], 2) === 3,
    );
  },
};
