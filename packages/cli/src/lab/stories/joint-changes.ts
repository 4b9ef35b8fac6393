import type { LogIndex } from "@quorate/wire";
import type { QuorateClient } from "@quorate/client/lib";

import { type StoryRunner, type Story, toRaftPaperNotation } from "../story-runner.ts";
import {
  createAddMemberChange,
  formatLeaderIds,
  nextLogIndex,
  startIdleCluster,
  outcomeOf,
  readX,
  LONG_TIMEOUT,
  untilCrashed,
  untilStored,
  untilVoters,
  votersSeenBy,
  winElection,
} from "./shared-steps.ts";

const OLD_VOTERS = "n1 n2 n3";
const NEW_VOTERS = "n1 n2 n4";

const SPLIT_BRAIN_NOTE = "Otherwise each could elect its own leader and commit different writes.";

/** A request to replace voter n3 with n4, ready to be sent to a running cluster. */
interface PreparedChange {
  readonly client: QuorateClient;
  /** The log index that the joint configuration (C_old,new) will get. C_new comes after that entry. */
  readonly index: LogIndex;
  readonly requestChange: () => Promise<string>;
}

/**
 * Starts three voters and adds n4 as a learner.
 *
 * The scripted demos in this file narrate each step twice: `lab.say` writes the text output, and
 * `lab.caption` writes the caption in the animated view. `lab.gate` intercepts a node's matching
 * messages, to block them or to crash the node.
 */
async function prepareChange(lab: StoryRunner): Promise<PreparedChange> {
  const client = await startIdleCluster(lab, { voters: 3, spares: 1 });
  await lab.skipToNextCaption();
  await client.changeMembers(createAddMemberChange(lab, "n4", true));
  await lab.untilCaughtUp("n1");
  lab.say(
    `n4 has joined as a learner, a member without a vote (entry ${lab.node("n1").lastLogIndex}). It will replace n3, changing the voters from {${OLD_VOTERS}} to {${NEW_VOTERS}}. This takes two entries. The first is the joint configuration, "old+new", in which elections and commits need a majority of both sets. The second is the new configuration alone.`,
  );
  await lab.caption(
    `n4 has joined as a learner, to replace n3. The voters change from C_old {${OLD_VOTERS}} to C_new {${NEW_VOTERS}} in two entries: first C_old,new, under which a decision needs a majority of both, and then C_new.`,
  );
  const change = {
    kind: "replace",
    id: "n3",
    withId: "n4",
    address: lab.daemons.addressOf("n4"),
  } as const;
  return {
    client,
    index: await nextLogIndex(lab),
    requestChange: () => outcomeOf(client.changeMembers(change, LONG_TIMEOUT)),
  };
}

export const jointConsensus: Story = {
  name: "joint-consensus",
  question: "How do the members change while writes go on?",
  title: "membership changes while the cluster serves writes",
  rule: `A node uses the latest configuration in its log, committed or not. Under old+new, neither the old voters nor the new can decide alone. ${SPLIT_BRAIN_NOTE}`,
  furtherReading: "Raft §6 and Figure 11",
  async play(lab) {
    const { client, index, requestChange } = await prepareChange(lab);
    lab.say(`We let old+new (entry ${index}) reach only n4. Meanwhile, a client writes x=2.`);
    await lab.caption(
      "n1 appends C_old,new, and we let it reach only n4. A configuration counts as soon as it is in a log. n1 and n4 are a majority of C_new, but not of C_old, so it is not committed.",
    );
    const unblockFunctions = await Promise.all(
      ["n2", "n3"].map((peer) => lab.gate("n1", { message: "AppendEntries", peer, index })),
    );
    const changeOutcome = requestChange();
    await untilStored(lab, index, "n1", "n4");
    await lab.caption(
      "The cluster accepts writes during the change. But x=2 also needs both majorities, so it waits.",
    );
    const writeOutcome = outcomeOf(client.put("x", "2", LONG_TIMEOUT));
    await untilStored(lab, index + 1, "n1", "n4");
    await lab.quoteNodeEvent("n4", "membersChanged", " to ");
    lab.say("n4 adopts that configuration immediately, so it counts as one of the new voters.");
    lab.check(
      "n1 and n4 are a majority of the new voters but not of the old, so neither entry commits",
      lab.node("n1").commitIndex < index &&
        lab.node("n1").members.find(({ incoming }) => incoming === true)?.id === "n4",
    );
    await lab.showLogs();
    lab.say(
      "Now n2 and n3 receive the entries too. n1 commits old+new, and then the new configuration.",
    );
    await lab.caption(
      "Now the entries reach n2 and n3 too. With both majorities, n1 commits them, and appends C_new. Once a majority of C_new has that, the change is done, and n3 retires.",
    );
    for (const unblock of unblockFunctions) await unblock();
    await untilVoters(lab, "n1", NEW_VOTERS);
    await lab.quoteNodeEvent("n3", "retired");
    await lab.showLogs();
    lab.check("the write sent during the change succeeds", (await writeOutcome) === "done");
    lab.check(
      `the change is complete: the voters are {${NEW_VOTERS}}`,
      (await changeOutcome) === "done" && votersSeenBy(lab, "n4") === NEW_VOTERS,
    );
  },
};

/** A point in the membership change at which the leader crashes. */
interface CrashPoint {
  readonly when: string;
  readonly question: string;
  /** Explains the printed logs. */
  readonly logsNote?: string;
  readonly explanation: string;
  readonly expectedVoters: string;
  crashLeader(lab: StoryRunner, change: PreparedChange): Promise<void>;
}

async function crashBeforeReplicating(
  lab: StoryRunner,
  index: LogIndex,
  requestChange: PreparedChange["requestChange"],
): Promise<void> {
  await lab.gate("n1", { message: "AppendEntries", index });
  void requestChange();
  await untilStored(lab, index, "n1");
  await lab.kill("n1");
}

const CRASH_POINTS: readonly CrashPoint[] = [
  {
    when: "before it logs a membership change",
    question: "What if the leader dies before it logs the change?",
    explanation:
      "The change is in no log, so the old voters elect a leader on their own. The change must be requested again.",
    expectedVoters: OLD_VOTERS,
    async crashLeader(lab, { requestChange }) {
      await lab.gate("n1", { action: "crash", direction: "from", message: "ChangeMembers" });
      await lab.showRequest("n1", "replace n3");
      void requestChange();
      await untilCrashed(lab, "n1");
    },
  },
  {
    when: "with old+new only in its own log",
    question: "What if only the dead leader has C_old,new?",
    explanation:
      "The other nodes never received old+new, so the old voters elect a leader on their own. n1's entry will be overwritten.",
    expectedVoters: OLD_VOTERS,
    crashLeader: (lab, { index, requestChange }) =>
      crashBeforeReplicating(lab, index, requestChange),
  },
  {
    when: "after replicating old+new, before announcing its commit",
    question: "What if the leader dies once every node has C_old,new?",
    logsNote: "n1's row shows its state just before the crash. ",
    explanation:
      "Only a node that has old+new can win, and it needs 2 of the 3 old voters and 2 of the 3 new. The winner then appends the new configuration itself.",
    expectedVoters: NEW_VOTERS,
    async crashLeader(lab, { index, requestChange }) {
      await lab.gate("n1", { action: "crash", message: "AppendEntries", index: index + 1 });
      const releaseReplies = await lab.gate("n1", {
        action: "hold",
        direction: "from",
        message: "AppendEntriesReply",
        index,
      });
      void requestChange();
      await untilStored(lab, index, ...lab.daemons.ids);
      await lab.caption(
        "Every node has C_old,new. We now let the replies reach n1, which crashes just before it can announce the commit. Its row shows its state before those replies.",
      );
      // Ignore errors: n1 crashes once it processes the delayed replies, possibly before it has
      // answered this call.
      await outcomeOf(releaseReplies());
      await untilCrashed(lab, "n1");
    },
  },
  {
    when: "with the new configuration only in its own log",
    question: "What if only the dead leader has C_new?",
    explanation:
      "The other nodes are still in old+new, so a candidate needs 2 of the 3 old voters and 2 of the 3 new. The winner appends the new configuration again. n1's last entry was never committed, and will be overwritten.",
    expectedVoters: NEW_VOTERS,
    crashLeader: (lab, { index, requestChange }) =>
      crashBeforeReplicating(lab, index + 1, requestChange),
  },
  {
    when: "after the new configuration commits",
    question: "What if the leader dies after C_new is committed?",
    explanation:
      "The change is complete: the new voters elect a leader on their own, and n3 has no vote.",
    expectedVoters: NEW_VOTERS,
    async crashLeader(lab, { requestChange }) {
      await requestChange();
      await untilVoters(lab, "n1", NEW_VOTERS);
      await lab.kill("n1");
    },
  },
];

export const CHANGE_CRASH_STORIES: readonly Story[] = CRASH_POINTS.map((crash, crashIndex) => ({
  name: `change-crash-${crashIndex + 1}`,
  title: `the leader crashes ${crash.when}`,
  question: crash.question,
  rule: `The log records how far a membership change has got. A new leader without old+new keeps the old configuration, and one with old+new completes the change. Once the new configuration commits, only its voters elect leaders. So the old and the new voters can never both decide alone. ${SPLIT_BRAIN_NOTE}`,
  furtherReading: "Raft §6 and Figure 11",
  async play(lab) {
    const change = await prepareChange(lab);
    await lab.caption(toRaftPaperNotation(`We ask n1 for the change. It crashes ${crash.when}.`));
    await crash.crashLeader(lab, change);
    lab.say(`n1 crashes ${crash.when}.`);
    await lab.showLogs();
    lab.say((crash.logsNote ?? "") + crash.explanation);
    await lab.caption(toRaftPaperNotation(crash.explanation));
    await winElection(lab, "n2");
    await lab.untilCaughtUp("n2");
    lab.say("n1 restarts and follows n2.");
    await lab.caption(
      "n1 restarts and follows n2. With n2's log, it also takes n2's configuration.",
    );
    await lab.start("n1");
    await lab.untilCaughtUp("n2");
    await lab.showLogs();
    lab.check(
      `${crash.expectedVoters === OLD_VOTERS ? "the change has left no trace" : "the change is complete"}: the voters are {${crash.expectedVoters}}`,
      ["n1", "n2", "n4"].every((id) => votersSeenBy(lab, id) === crash.expectedVoters),
    );
    lab.check(
      "there is one leader, and x is still 1",
      formatLeaderIds(lab.nodes) === "n2" && (await readX(lab, "n2")) === "1",
    );
  },
}));
