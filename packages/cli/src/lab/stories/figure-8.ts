import { withTermsOnly } from "../log-picture.ts";
import type { StoryRunner, Story } from "../story-runner.ts";
import { formatLeaderIds, termAt, UP_TO_DATE_DEFINITION } from "./shared-steps.ts";

/**
 * The last log index that is drawn, as in Figure 8 of the Raft paper. A real leader appends further
 * entries once the first entry of its term commits. Those are left out.
 */
const LAST_SHOWN_INDEX = 3;

function showLogs(lab: StoryRunner): Promise<void> {
  return lab.showLogs(withTermsOnly(lab.logViews, LAST_SHOWN_INDEX));
}

function nodesWithEntry2(lab: StoryRunner, term: number): string {
  return lab.logViews
    .filter((node) => termAt(node, 2) === term)
    .map(({ nodeId }) => nodeId)
    .join(" ");
}

/**
 * Sets up step (a) of Figure 8. The `runStep` functions only drive the cluster, while the `play`
 * functions also narrate.
 */
function runStepA(lab: StoryRunner): Promise<void> {
  // Step (c) must deliver entry 2 but not entry 3. `lab.gate` makes a node drop the messages that
  // match a filter. It cannot drop part of a message, so the two entries must travel separately.
  // `largeIndex` makes entry 2 so large that it fills an AppendEntries by itself.
  const entryTermsByNode = [[1, 2], [1, 2], [1], [1], [1]];
  return lab.begin({
    voters: 5,
    initialState: { currentTerm: 2, logs: entryTermsByNode, largeIndex: 2 },
  });
}

async function runStepB(lab: StoryRunner): Promise<void> {
  await lab.kill("n1");
  await lab.gate("n5", { message: "AppendEntries", index: 2 });
  await lab.elect("n5");
  await lab.until("n5 has stored entry 2", () => lab.node("n5").durableIndex === 2);
}

/** Resolves with a function that lets n1 replicate entry 3. */
async function runStepC(lab: StoryRunner): Promise<() => Promise<void>> {
  await lab.kill("n5");
  await lab.start("n1");
  await lab.gate("n1", { message: "AppendEntries", index: 2, peer: "n4" });
  const unblockEntry3 = await lab.gate("n1", { message: "AppendEntries", index: 3 });
  await lab.elect("n1");
  await lab.until(
    "n1 knows that two followers have entry 2",
    () => lab.node("n1").peers.filter(({ matchIndex }) => matchIndex === 2).length === 2,
  );
  return unblockEntry3;
}

async function playStepsAToC(lab: StoryRunner): Promise<void> {
  await runStepA(lab);
  lab.say(
    "(a) n1 to n5 are the paper's S1 to S5. n1 was the leader in term 2 (each election starts a new term), and has replicated entry 2 only to n2.",
  );
  await lab.caption(
    "(a) n1 to n5 are S1 to S5 of the paper's Figure 8. Each entry shows its term. n1 led term 2, and has copied its entry 2 only to n2. Watch index 2.",
  );
  await showLogs(lab);
  lab.say(
    "(b) n1 crashes. n5 is elected with the votes of n3, n4 and itself. It appends a different entry 2, which reaches no other node.",
  );
  await lab.caption("(b) n1 crashes. n5 wins term 3 with the votes of n3, n4 and itself.", {
    captionAfterElection:
      "(b) n5 appends a different entry 2, of term 3. Its messages are lost, so no other node gets that entry.",
  });
  await runStepB(lab);
  await lab.quoteNodeEvent("n5", "electionWon");
  await showLogs(lab);
  lab.check("only n5 has an entry 2 from term 3", nodesWithEntry2(lab, 3) === "n5");
  lab.say(
    "(c) n5 crashes. n1 restarts, is elected, and appends entry 3. It continues to replicate entry 2, which reaches n3.",
  );
  await lab.caption(
    "(c) n5 crashes, and n1 restarts. It cannot win term 3, in which n3 and n4 have already voted, but it wins term 4.",
    {
      captionAfterElection:
        "(c) n1 appends entry 3, whose copies are lost. But its old entry 2 reaches n3, and so is on a majority. n1 still must not commit it, because it is from an earlier term.",
    },
  );
  await runStepC(lab);
  await lab.quoteNodeEvent("n1", "electionWon");
  await showLogs(lab);
  lab.check(
    "n1 knows that entry 2 from term 2 is on 3 of 5 nodes, but does not commit it",
    nodesWithEntry2(lab, 2) === "n1 n2 n3" && lab.node("n1").commitIndex === 1,
  );
}

async function playStepD(lab: StoryRunner): Promise<void> {
  lab.say(
    "(d) Here is why. n1 crashes and n5 restarts. Its last entry has a higher term than that of any other running node, so they vote for it.",
  );
  lab.addLegend(UP_TO_DATE_DEFINITION);
  await lab.caption(
    "(d) Here is why. n1 crashes, and n5 restarts. It is too late for term 4, but it wins term 5: its last entry, of term 3, is newer than that of any running node.",
    {
      captionAfterElection:
        "(d) n5 overwrites entry 2 with its own, although a majority had it. Had n1 committed that entry, a committed entry would now be lost.",
    },
  );
  await lab.kill("n1");
  await lab.start("n5");
  await lab.elect("n5");
  await lab.quoteNodeEvent("n5", "electionWon");
  await lab.untilCaughtUp("n5");
  await showLogs(lab);
  lab.check(
    "entry 2 is overwritten on every running node; no client was told that it had committed",
    nodesWithEntry2(lab, 3) === "n2 n3 n4 n5",
  );
}

async function playStepE(lab: StoryRunner): Promise<void> {
  lab.say(
    "(e) We repeat (a) to (c). This time entry 3, from n1's own term, reaches a majority before n1 crashes.",
  );
  await runStepA(lab);
  await runStepB(lab);
  const unblockEntry3 = await runStepC(lab);
  await lab.caption(
    "(e) We go back to the end of (c). This time entry 3, of n1's own term, reaches a majority. n1 commits it, and entry 2 with it.",
  );
  await unblockEntry3();
  await lab.untilCaughtUp("n1", ["n1", "n2", "n3"]);
  lab.check(
    "entry 2 from term 2 is committed together with entry 3",
    nodesWithEntry2(lab, 2) === "n1 n2 n3" && lab.node("n1").commitIndex >= 3,
  );
  await lab.caption(
    "(e) Again n1 crashes and n5 restarts. But now n2 and n3 have an entry of term 4, and refuse their votes. Only a node that has n1's entry 2 can win.",
  );
  await lab.kill("n1");
  await lab.start("n5");
  await lab.campaign("n5");
  for (const id of ["n2", "n3"]) {
    await lab.untilReported(id, "voteRefused", "term 5: its log ends");
  }
  await lab.gate("n5", { message: "PreVote" });
  await lab.refresh();
  lab.say(
    "n5 restarts and asks for votes. n2 and n3 refuse, because their last entry has a higher term. Of the running nodes only they can win, and both have entry 2 from term 2.",
  );
  await showLogs(lab);
  lab.check("n5 is not elected", formatLeaderIds(lab.nodes) === "");
}

async function playWithoutCurrentTermRule(lab: StoryRunner): Promise<void> {
  const [afterCommit, afterOverwrite] = await lab.simulate({
    name: "figure-8",
    rule: "without-rule",
    captions: [
      "We repeat (c) on simulated nodes WITHOUT the rule: they commit any entry that a majority has. n1 is elected, counts three copies of entry 2, and commits it.",
      "n1 crashes, and n5 wins as in (d). It overwrites entry 2, which n1 has committed: a write that was acknowledged is lost.",
    ],
  });
  lab.say(
    "Now we repeat (c) on simulated nodes that commit ANY entry stored on a majority. n1 counts three replicas and commits entry 2:",
  );
  await lab.showLogs(withTermsOnly(afterCommit, LAST_SHOWN_INDEX), "simulated");
  lab.say("n1 crashes, and n5 wins as in (d):");
  await lab.showLogs(withTermsOnly(afterOverwrite, LAST_SHOWN_INDEX), "simulated");
  lab.check(
    "without the rule, a committed entry is overwritten",
    afterCommit[0]?.commitIndex === 2 &&
      termAt(afterCommit[0], 2) === 2 &&
      termAt(afterOverwrite[1], 2) === 3,
  );
}

export const figure8: Story = {
  name: "figure-8",
  question: "Is an entry safe as soon as a majority has it?",
  title: "an entry on a majority can still be overwritten",
  rule: "A leader commits by counting replicas only for entries of its own term. Entries from earlier terms are committed indirectly, when a later entry commits.",
  furtherReading: "Raft §5.4.2 and Figure 8",
  async play(lab) {
    await playStepsAToC(lab);
    await playStepD(lab);
    await playStepE(lab);
    await playWithoutCurrentTermRule(lab);
  },
};
