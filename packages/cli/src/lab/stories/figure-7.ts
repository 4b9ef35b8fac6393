import type { Story } from "../story-runner.ts";
import { checkSameState, UP_TO_DATE_DEFINITION, termAt, winElection } from "./shared-steps.ts";

/** Parses a log that is written as one digit per entry. Each digit is that entry's term. */
const parseTerms = (digits: string): number[] => Array.from(digits, Number);

const LEADER_LOG = parseTerms("1114455666");
const FOLLOWER_LOGS = [
  "111445566",
  "1114",
  "11144556666",
  "111445566677",
  "1114444",
  "11122233333",
].map(parseTerms);

export const figure7: Story = {
  name: "figure-7",
  question: "How does a new leader repair logs that differ?",
  title: "a new leader repairs six divergent logs",
  rule: "Each AppendEntries carries the index and term of the preceding entry, and a follower that lacks that entry rejects it. The leader backs up until the logs match, then overwrites the rest of the follower's log. A leader only ever appends to its own log.",
  furtherReading: "Raft §5.3 and Figure 7",
  async play(lab) {
    await lab.begin({
      voters: 7,
      initialState: { currentTerm: 7, logs: [LEADER_LOG, ...FOLLOWER_LOGS] },
    });
    lab.say(
      "Seven nodes start with logs left behind by a series of crashes. Each entry shows only the term in which a leader created it (each election starts a new term). Compared with n1, n2 and n3 are missing entries, n4 and n5 have extra entries, and n6 and n7 have both problems.",
    );
    await lab.caption(
      "Crashes have left these seven logs, as in the paper's Figure 7. Each entry shows its term. Compared with n1, n2 and n3 lack entries, n4 and n5 have extra ones, and n6 and n7 have both problems.",
    );
    await lab.showLogs();
    lab.say(
      "n1 requests votes. n4 and n5 refuse because their logs are more up to date, but 4 votes of 7 are enough.",
    );
    lab.addLegend(UP_TO_DATE_DEFINITION);
    await lab.caption(
      "n1 asks for votes. n4 and n5 refuse, because their logs are more up to date: a later last term, or the same one and more entries. But 4 votes of 7 are enough.",
      {
        captionAfterElection:
          "Each AppendEntries names the entry before the new ones. A follower that lacks it rejects the message, and n1 steps back (nextIndex) until the logs match. From there, n1's entries overwrite the follower's.",
      },
    );
    await winElection(lab, "n1");
    lab.say(
      "For each follower, n1 finds the last entry on which their logs agree. Whatever the follower has after that was never committed: a committed entry is on a majority, so n1 could not have won without it. The followers delete those entries:",
    );
    for (const id of ["n4", "n5", "n6", "n7"]) await lab.quoteNodeEvent(id, "entriesTruncated");
    await lab.untilCaughtUp("n1");
    const expectedTerms = [...LEADER_LOG, lab.node("n1").currentTerm];
    await lab.showLogs(
      lab.logViews.map((node) => ({
        ...node,
        entries: node.entries.filter(({ index }) => index <= expectedTerms.length),
      })),
    );
    await lab.caption(
      "The logs are equal. Entry 11 is the empty entry (no-op) with which n1 began its term: committing it has committed all before it. Any grey entries after it are Quorate's own bookkeeping.",
    );
    lab.check(
      "all seven logs hold n1's ten entries, followed by its no-op",
      lab.nodes.every((node) =>
        expectedTerms.every((term, offset) => termAt(node, offset + 1) === term),
      ),
    );
    checkSameState(lab);
  },
};
