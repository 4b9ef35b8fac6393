import type { LogIndex } from "@quorate/wire";

import type { StoryRunner, Story } from "../story-runner.ts";
import {
  checkSameState,
  logHasPut,
  loseElection,
  nextLogIndex,
  startIdleCluster,
  outcomeOf,
  termAt,
  LONG_TIMEOUT,
  untilCrashed,
  untilStored,
  winElection,
} from "./shared-steps.ts";

/**
 * A story (a narrated Raft demonstration on real nodes) in which the leader, n1, crashes while a
 * client writes x=2. The scenarios differ in how far the write gets before the crash.
 */
interface CrashScenario extends Omit<Story, "name" | "play"> {
  /** Tells the viewer how far the write will get. */
  readonly caption: string;
  readonly voters: number;
  /** Whether the crashed leader's entry survives. */
  readonly entrySurvives: boolean;
  /** Whether the story stops at n1's restart, to show what a crash keeps and what it loses. */
  readonly showsRestartState?: true;
  /**
   * Sends the write and crashes n1. `index` is the log index that the write will have.
   *
   * To control how far the write gets, each scenario first calls `lab.gate`, which intercepts
   * matching messages at a node. By default, it drops messages that the node sends. With
   * `direction: "from"`, it intercepts messages that the node receives.
   */
  crashLeader(lab: StoryRunner, index: LogIndex, sendWrite: () => void): Promise<void>;
}

const EXACTLY_ONCE_EXPLANATION =
  "A client gives each write a sequence number, and every node remembers which ones it has applied, so a retry gets a reply but is not applied twice. Otherwise a late retry could overwrite a newer write from another client.";

const CRASH_SCENARIOS: readonly CrashScenario[] = [
  {
    title: "the leader crashes before it receives a write",
    question: "What if the leader dies before it handles a write?",
    rule: `A write takes effect only once it is committed; until then it can be lost. A client that gets no reply therefore retries with the next leader, which is safe however far the first attempt got. ${EXACTLY_ONCE_EXPLANATION}`,
    furtherReading: "Raft §8",
    caption: "A client sends x=2. n1 crashes just before it handles the request.",
    voters: 3,
    entrySurvives: false,
    async crashLeader(lab, _index, sendWrite) {
      await lab.gate("n1", { action: "crash", direction: "from", message: "Put" });
      await lab.showRequest("n1", "x=2");
      sendWrite();
      await untilCrashed(lab, "n1");
      lab.say("The client sends x=2. n1 crashes just before it handles the request.");
      lab.check(
        "x=2 is in no log: the write had no effect",
        !lab.nodes.some((node) => logHasPut(node, "x=2")),
      );
    },
  },
  {
    title: "the leader crashes with a write only in its own log",
    question: "What if only the dead leader has the write?",
    rule: "A write is acknowledged only after a majority has stored it, because until then it can be lost with the leader. An uncommitted entry is overwritten if it conflicts with the next leader's log. That is harmless: no client was told that it succeeded.",
    furtherReading: "Raft §5.3",
    caption:
      "A client sends x=2. n1 stores it, but its messages to the followers are lost. Then it crashes.",
    voters: 3,
    entrySurvives: false,
    showsRestartState: true,
    async crashLeader(lab, index, sendWrite) {
      await lab.gate("n1", { message: "AppendEntries", index });
      sendWrite();
      await untilStored(lab, index, "n1");
      await lab.kill("n1");
      lab.say(
        `The client sends x=2. n1 stores it as entry ${index}, and crashes before it reaches any follower.`,
      );
      lab.check("only n1 has x=2", !lab.nodes.some((node) => logHasPut(node, "x=2")));
    },
  },
  {
    title: "the leader crashes with a write replicated but not committed",
    question: "What if every node has the write, but it is uncommitted?",
    rule: `A new leader keeps its whole log, because it cannot know which entries its predecessor committed. But it must not commit an entry from an earlier term by counting replicas: in general, a node whose last entry has a higher term could still win and overwrite it (see the story figure-8). So the leader appends a no-op. Once a majority has stored the no-op, no node without it can win, so it commits, and every earlier entry with it. ${EXACTLY_ONCE_EXPLANATION}`,
    furtherReading: "Raft §5.4.2 and §8",
    caption:
      "A client sends x=2. Every node stores it, but the followers' replies are lost, so n1 cannot commit it. Then n1 crashes.",
    voters: 3,
    entrySurvives: true,
    async crashLeader(lab, index, sendWrite) {
      await lab.gate("n1", { direction: "from", message: "AppendEntriesReply", index });
      sendWrite();
      await untilStored(lab, index, "n1", "n2", "n3");
      await lab.kill("n1");
      lab.say(
        `The client sends x=2. All nodes store it as entry ${index}, but n1 crashes before their acknowledgements arrive.`,
      );
      lab.check(
        "no node has committed x=2",
        lab.logViews.every(({ commitIndex }) => commitIndex < index),
      );
    },
  },
  {
    title: "the leader crashes with a write on only some followers",
    question: "What if only some followers have the write?",
    rule: `A node votes only for a candidate whose log is at least as up to date as its own. Here every majority includes a node that has the entry, so only a candidate that has it can win. ${EXACTLY_ONCE_EXPLANATION}`,
    furtherReading: "Raft §5.4.1",
    caption:
      "A client sends x=2. It reaches n2 and n3, but not n4 or n5. n1 crashes before any reply reaches it, so nothing is committed.",
    voters: 5,
    entrySurvives: true,
    async crashLeader(lab, index, sendWrite) {
      await lab.gate("n1", { direction: "from", message: "AppendEntriesReply", index });
      for (const peer of ["n4", "n5"]) {
        await lab.gate("n1", { message: "AppendEntries", peer, index });
      }
      sendWrite();
      await untilStored(lab, index, "n1", "n2", "n3");
      await lab.kill("n1");
      lab.say(
        `The client sends x=2. n1 replicates it as entry ${index} to n2 and n3, but not to n4 or n5, and then crashes.`,
      );
      await loseElection(lab, "n5", ["n2", "n3"]);
    },
  },
  {
    title: "the leader crashes before it announces a commit",
    question: "What if only the dead leader knew of the commit?",
    rule: `A leader commits an entry of its own term once a majority has stored it. Every later leader has that entry, even if it never learned of the commit: it needs votes from a majority, and at least one of those voters has the entry and rejects any candidate without it. ${EXACTLY_ONCE_EXPLANATION}`,
    furtherReading: "Raft §5.4.3",
    caption:
      "A client sends x=2. Every node stores it, and n1 commits it. But n1 crashes before that news reaches the followers or the client.",
    voters: 3,
    entrySurvives: true,
    async crashLeader(lab, index, sendWrite) {
      await lab.gate("n1", { action: "hold", message: "PutReply" });
      await lab.gate("n1", { message: "AppendEntries", commit: index });
      sendWrite();
      await untilStored(lab, index, "n1", "n2", "n3");
      await lab.until("n1 commits", () => lab.node("n1").commitIndex >= index);
      await lab.kill("n1");
      lab.say(
        `The client sends x=2. All nodes store it as entry ${index}. n1 commits it, but crashes before it notifies the followers or the client.`,
      );
      lab.check(
        "no follower knows that the entry is committed",
        lab.nodes.every(({ commitIndex }) => commitIndex < index),
      );
    },
  },
  {
    title: "the leader crashes just before it replies to the client",
    question: "If the reply is lost, does the retry write twice?",
    rule: EXACTLY_ONCE_EXPLANATION,
    furtherReading: "Raft §8, and §6.3 of the dissertation",
    caption:
      "A client sends x=2. Every node stores, commits and applies it. But n1 crashes before its reply reaches the client.",
    voters: 3,
    entrySurvives: true,
    async crashLeader(lab, index, sendWrite) {
      await lab.gate("n1", { action: "hold", message: "PutReply" });
      sendWrite();
      await lab.until("all nodes apply the write", () =>
        lab.nodes.every(({ lastApplied }) => lastApplied >= index),
      );
      await lab.kill("n1");
      lab.say(
        `The client sends x=2. All nodes commit and apply it as entry ${index}. n1 crashes before it replies.`,
      );
    },
  },
];

/** Restarts n1, whose log ends in an uncommitted x=2, and examines it before any peer reaches it. */
async function restartUnheard(lab: StoryRunner): Promise<void> {
  const before = lab.node("n1");
  const gateRemovers = [await lab.gate("n2", { message: "AppendEntries", peer: "n1" })];
  for (const id of ["n2", "n3"]) {
    gateRemovers.push(await lab.gate(id, { message: "PreVoteReply", peer: "n1" }));
  }
  await lab.tell(
    "n1 restarts, and hears from nobody yet. Figure 2's persistent state is on its disk: currentTerm, votedFor and the log. Without them it could vote twice in a term, or forget an entry that it had confirmed.",
  );
  await lab.start("n1");
  const after = lab.node("n1");
  lab.check(
    `n1 has kept currentTerm ${before.currentTerm}, votedFor n1, and its log with the uncommitted x=2`,
    after.currentTerm === before.currentTerm && after.votedFor === "n1" && logHasPut(after, "x=2"),
  );
  await lab.tell(
    "Its volatile state is lost: its role, and a leader's nextIndex and matchIndex. In Figure 2, commitIndex and lastApplied also restart at 0. Quorate stores commitIndex, and applies the log up to it again.",
  );
  lab.check(
    "n1 is no leader any more, knows of none, and has no nextIndex or matchIndex",
    after.role !== "leader" &&
      after.leaderId === null &&
      after.peers.every(({ nextIndex, matchIndex }) => nextIndex === null && matchIndex === null),
  );
  await lab.tell(
    "Now n1 hears from n2, and follows it. Its own x=2 was never committed, and conflicts with n2's log, so it is overwritten.",
  );
  for (const removeGate of gateRemovers) await removeGate();
  await lab.quoteNodeEvent("n1", "entriesTruncated");
}

async function play(lab: StoryRunner, crash: CrashScenario): Promise<void> {
  const client = await startIdleCluster(lab, { voters: crash.voters });
  const index = await nextLogIndex(lab);
  const crashedLeaderTerm = lab.node("n1").currentTerm;
  let writeOutcome = "nothing";
  await lab.caption(crash.caption);
  await crash.crashLeader(
    lab,
    index,
    () =>
      void outcomeOf(client.put("x", "2", LONG_TIMEOUT)).then(
        (outcome) => (writeOutcome = outcome),
      ),
  );
  lab.check(
    "the client has no reply, and cannot know how far its write got",
    writeOutcome === "nothing",
  );
  await lab.showLogs();

  lab.say(
    "n2 stops receiving heartbeats and starts an election. Once it is leader, the client retries x=2 there.",
  );
  await lab.caption(
    `n2 times out, and asks for votes. Its log ${crash.entrySurvives ? "has" : "lacks"} x=2, and no running node has a newer one. The client is still waiting.`,
    {
      captionAfterElection: crash.entrySurvives
        ? "n2 keeps x=2, and commits an empty entry of its own term (a no-op), which covers all before it. The client retries x=2. The nodes know its sequence number, and skip the second copy."
        : "n2 begins its term with an empty entry (a no-op). The client retries x=2 at n2, and this time it is committed.",
    },
  );
  await winElection(lab, "n2");
  await lab.until("the client gets a reply", () => writeOutcome !== "nothing");
  lab.check("the retry succeeds", writeOutcome === "done");
  if (crash.showsRestartState === true) await restartUnheard(lab);
  else {
    await lab.tell("n1 restarts and follows n2, which sends it what it has missed.");
    await lab.start("n1");
  }
  await lab.untilCaughtUp("n2");
  await lab.showLogs();
  if (crash.entrySurvives) {
    lab.say(
      "The second x=2 is the retry. It is in the log, but every node detects the duplicate and skips it.",
    );
  }
  lab.check(
    crash.entrySurvives
      ? `the crashed leader's entry ${index} survives and is committed`
      : `entry ${index} is the new leader's no-op: only the retry took effect`,
    lab.nodes.every((node) => (termAt(node, index) === crashedLeaderTerm) === crash.entrySurvives),
  );
  const { found } = await client.get("x");
  lab.check(
    "x is 2 and has had two versions, x=1 and x=2: the write took effect exactly once",
    found?.text() === "2" && found.version === 2,
  );
  checkSameState(lab);
}

export const LEADER_CRASHES: readonly Story[] = CRASH_SCENARIOS.map((crash, at) => ({
  ...crash,
  name: `leader-crash-${at + 1}`,
  play: (lab) => play(lab, crash),
}));
