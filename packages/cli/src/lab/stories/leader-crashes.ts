import type { LogIndex } from "@quorate/wire";

import type { Stage } from "../stage.ts";
import type { Story } from "../story.ts";
import {
  checkSameState,
  holds,
  loseElection,
  nextIndex,
  openCalmly,
  outcomeOf,
  termAt,
  UNHURRIED,
  untilCrashed,
  untilStored,
  winElection,
} from "./scenes.ts";

/** One moment in the life of the write x=2 at which its leader dies. */
interface Crash extends Omit<Story, "name" | "play"> {
  readonly voters: number;
  /** Whether the dead leader's entry is the one that counts. */
  readonly isKept: boolean;
  /** Sets the gates, sends the write, and ends n1. */
  die(stage: Stage, index: LogIndex, write: () => void): Promise<void>;
}

const ONCE =
  "A client numbers its writes, and every node remembers the numbers that it has applied: a retry is answered, not applied again. Otherwise a late retry could overwrite what another client has written since.";

const CRASHES: readonly Crash[] = [
  {
    title: "the leader dies before a write reaches it",
    rule: `A write counts only once it is committed: until then it may be lost. So a client without an answer asks the next leader, which is safe however far its write got. ${ONCE}`,
    read: "Raft §8",
    voters: 3,
    isKept: false,
    async die(stage, _index, write) {
      await stage.gate("n1", { action: "crash", direction: "from", message: "Put" });
      write();
      await untilCrashed(stage, "n1");
      stage.say("The client sends x=2. n1 dies just before it takes the request in.");
      stage.check(
        "no log has x=2: nothing has happened",
        !stage.nodes.some((node) => holds(node, "x=2")),
      );
    },
  },
  {
    title: "the leader dies with a write in its own log only",
    rule: "A write is acknowledged only once a majority has it, or it could be lost with its leader. An uncommitted entry gives way where the next leader has another. That is harmless: no client was told that it was done.",
    read: "Raft §5.3",
    voters: 3,
    isKept: false,
    async die(stage, index, write) {
      await stage.gate("n1", { message: "AppendEntries", index });
      write();
      await untilStored(stage, index, "n1");
      await stage.kill("n1");
      stage.say(
        `The client sends x=2. n1 stores it as entry ${index}, and dies before any copy arrives.`,
      );
      stage.check("only n1 has x=2", !stage.nodes.some((node) => holds(node, "x=2")));
    },
  },
  {
    title: "the leader dies with a write on every follower, uncommitted",
    rule: `A new leader keeps its whole log, because it cannot know what its predecessor has committed. But it may not count the copies of an older term's entry: in general a node with a newer last term can still win, and overwrite it (the story figure-8 shows how). So it adds a no-op. Once a majority has that, no node without it can win: it is committed, and with it every entry before it. ${ONCE}`,
    read: "Raft §5.4.2 and §8",
    voters: 3,
    isKept: true,
    async die(stage, index, write) {
      await stage.gate("n1", { direction: "from", message: "AppendEntriesReply", index });
      write();
      await untilStored(stage, index, "n1", "n2", "n3");
      await stage.kill("n1");
      stage.say(
        `The client sends x=2. All store it as entry ${index}, but n1 dies before it hears so.`,
      );
      stage.check(
        "nobody has committed it",
        stage.pictures.every(({ commitIndex }) => commitIndex < index),
      );
    },
  },
  {
    title: "the leader dies with a write on some followers",
    rule: `A node votes only for a log that is at least as up to date as its own. Every majority here has a node with the entry, so only one that holds it can win. ${ONCE}`,
    read: "Raft §5.4.1",
    voters: 5,
    isKept: true,
    async die(stage, index, write) {
      await stage.gate("n1", { direction: "from", message: "AppendEntriesReply", index });
      for (const peer of ["n4", "n5"]) {
        await stage.gate("n1", { message: "AppendEntries", peer, index });
      }
      write();
      await untilStored(stage, index, "n1", "n2", "n3");
      await stage.kill("n1");
      stage.say(
        `The client sends x=2. As entry ${index} it reaches n2 and n3, but not n4 and n5. n1 dies.`,
      );
      await loseElection(stage, "n5", ["n2", "n3"]);
    },
  },
  {
    title: "the leader dies with a write that only it knows to be committed",
    rule: `A leader commits an entry of its own term once a majority has stored it. Every later leader then has it, whether or not it heard of the commit: it needs the votes of a majority, one of whom has the entry and refuses a log without it. ${ONCE}`,
    read: "Raft §5.4.3",
    voters: 3,
    isKept: true,
    async die(stage, index, write) {
      await stage.gate("n1", { action: "hold", message: "PutReply" });
      await stage.gate("n1", { message: "AppendEntries", commit: index });
      write();
      await untilStored(stage, index, "n1", "n2", "n3");
      await stage.until("n1 commits", () => stage.node("n1").commitIndex >= index);
      await stage.kill("n1");
      stage.say(
        `The client sends x=2. All store it as entry ${index}. n1 commits it, and dies before it tells anybody.`,
      );
      stage.check(
        "no follower knows of the commit",
        stage.nodes.every(({ commitIndex }) => commitIndex < index),
      );
    },
  },
  {
    title: "the leader dies when all is done but the answer",
    rule: ONCE,
    read: "Raft §8, and §6.3 of the dissertation",
    voters: 3,
    isKept: true,
    async die(stage, index, write) {
      await stage.gate("n1", { action: "hold", message: "PutReply" });
      write();
      await stage.until("all apply it", () =>
        stage.nodes.every(({ lastApplied }) => lastApplied >= index),
      );
      await stage.kill("n1");
      stage.say(
        `The client sends x=2. All nodes commit and apply it as entry ${index}. n1 dies before it answers.`,
      );
    },
  },
];

async function play(stage: Stage, crash: Crash): Promise<void> {
  const client = await openCalmly(stage, { voters: crash.voters });
  const index = await nextIndex(stage);
  const term = stage.node("n1").currentTerm;
  let told = "nothing";
  await crash.die(
    stage,
    index,
    () => void outcomeOf(client.put("x", "2", UNHURRIED)).then((outcome) => (told = outcome)),
  );
  stage.check(
    "the client has no answer, and cannot tell how far its write got",
    told === "nothing",
  );
  await stage.show();

  stage.say(
    "n2 hears no leader, and asks for votes. Once it leads, the client sends it x=2 again.",
  );
  await winElection(stage, "n2");
  await stage.until("the client is answered", () => told !== "nothing");
  stage.check('the retry is answered with "done"', told === "done");
  stage.say("n1 is started again, and follows n2.");
  const losesEntry = !crash.isKept && holds(stage.node("n1"), "x=2");
  await stage.start("n1");
  if (losesEntry) await stage.quote("n1", "entriesTruncated");
  await stage.level("n2");
  await stage.show();
  if (crash.isKept) {
    stage.say("The second x=2 is the retry: it is in the log, but nodes recognise and skip it.");
  }
  stage.check(
    crash.isKept
      ? `entry ${index} of the dead leader is kept, and committed`
      : `entry ${index} is the new leader's no-op: only the retry counts`,
    stage.nodes.every((node) => (termAt(node, index) === term) === crash.isKept),
  );
  const { found } = await client.get("x");
  stage.check(
    "x is 2, and has had two versions, x=1 and x=2: the write took effect exactly once",
    found?.text() === "2" && found.version === 2,
  );
  checkSameState(stage);
}

export const LEADER_CRASHES: readonly Story[] = CRASHES.map((crash, at) => ({
  ...crash,
  name: `leader-crash-${at + 1}`,
  play: (stage) => play(stage, crash),
}));
