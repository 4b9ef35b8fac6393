import type { LogIndex } from "@quorate/wire";
import type { QuorateClient } from "@quorate/wire/client";

import type { Stage } from "../stage.ts";
import type { Story } from "../story.ts";
import {
  adding,
  leadersIn,
  nextIndex,
  openCalmly,
  outcomeOf,
  readX,
  UNHURRIED,
  untilCrashed,
  untilStored,
  untilVoters,
  votersAt,
  winElection,
} from "./scenes.ts";

const OLD = "n1 n2 n3";
const NEW = "n1 n2 n4";

const OTHERWISE = "Otherwise each could elect its own leader, and commit different writes.";

interface Change {
  readonly client: QuorateClient;
  /** Where the joint entry will stand; the new members follow it. */
  readonly index: LogIndex;
  readonly ask: () => Promise<string>;
}

async function prepareChange(stage: Stage): Promise<Change> {
  const client = await openCalmly(stage, { voters: 3, spares: 1 });
  await client.changeMembers(adding(stage, "n4", true));
  await stage.level("n1");
  stage.say(
    `n4 has joined as a learner, which has no vote (entry ${stage.node("n1").lastLogIndex}). It is to replace n3: from {${OLD}} to {${NEW}}. That takes two entries: "old+new", under which every decision needs a majority of both, and then the new members alone.`,
  );
  const change = {
    kind: "replace",
    id: "n3",
    withId: "n4",
    address: stage.daemons.addressOf("n4"),
  } as const;
  return {
    client,
    index: await nextIndex(stage),
    ask: () => outcomeOf(client.changeMembers(change, UNHURRIED)),
  };
}

export const jointConsensus: Story = {
  name: "joint-consensus",
  title: "members change while the cluster works",
  rule: `A node goes by the latest members in its log, committed or not. Under old+new neither group can decide alone. ${OTHERWISE}`,
  read: "Raft §6 and Figure 11",
  async play(stage) {
    const { client, index, ask } = await prepareChange(stage);
    stage.say(`We let old+new, entry ${index}, reach only n4. A client writes x=2 meanwhile.`);
    const opens = await Promise.all(
      ["n2", "n3"].map((peer) => stage.gate("n1", { message: "AppendEntries", peer, index })),
    );
    const changed = ask();
    await untilStored(stage, index, "n1", "n4");
    const written = outcomeOf(client.put("x", "2", UNHURRIED));
    await untilStored(stage, index + 1, "n1", "n4");
    await stage.quote("n4", "membersChanged", " to ");
    stage.say("n4 goes by that entry at once, and so counts among the new voters.");
    stage.check(
      "n1 and n4 are a majority of the new, but not of the old: nothing is committed",
      stage.node("n1").commitIndex < index &&
        stage.node("n1").members.find(({ incoming }) => incoming === true)?.id === "n4",
    );
    await stage.show();
    stage.say("Now n2 and n3 get it too. n1 commits old+new, and then the new members alone.");
    for (const open of opens) await open();
    await untilVoters(stage, "n1", NEW);
    await stage.quote("n3", "retired");
    await stage.show();
    stage.check("the write in the middle of the change is done", (await written) === "done");
    stage.check(
      `the change is done: the voters are {${NEW}}`,
      (await changed) === "done" && votersAt(stage, "n4") === NEW,
    );
  },
};

/** One point of the change at which its leader dies. */
interface Crash {
  readonly when: string;
  readonly why: string;
  readonly voters: string;
  die(stage: Stage, change: Change): Promise<void>;
}

async function dieAloneWith(stage: Stage, index: LogIndex, ask: Change["ask"]): Promise<void> {
  await stage.gate("n1", { message: "AppendEntries", index });
  void ask();
  await untilStored(stage, index, "n1");
  await stage.kill("n1");
}

const CRASHES: readonly Crash[] = [
  {
    when: "when a change is only asked for",
    why: "No log knows of the change, so the old members elect alone. It has to be asked for again.",
    voters: OLD,
    async die(stage, { ask }) {
      await stage.gate("n1", { action: "crash", direction: "from", message: "ChangeMembers" });
      void ask();
      await untilCrashed(stage, "n1");
    },
  },
  {
    when: "with old+new in its own log only",
    why: "The others never saw old+new, so the old members elect alone. The entry of n1 will be overwritten.",
    voters: OLD,
    die: (stage, { index, ask }) => dieAloneWith(stage, index, ask),
  },
  {
    when: "when all have old+new, and no other knows it to be committed",
    why: "The row of n1 is from an instant before it died. Only a node with old+new can win, with 2 of the old 3 and 2 of the new 3. It appends the new members by itself.",
    voters: NEW,
    async die(stage, { index, ask }) {
      await stage.gate("n1", { action: "crash", message: "AppendEntries", index: index + 1 });
      const open = await stage.gate("n1", {
        action: "hold",
        direction: "from",
        message: "AppendEntriesReply",
        index,
      });
      void ask();
      await untilStored(stage, index, ...stage.daemons.ids);
      // It may die before it has said that the gate is open.
      await outcomeOf(open());
      await untilCrashed(stage, "n1");
    },
  },
  {
    when: "with the new members in its own log only",
    why: "The others are under old+new, and elect with 2 of the old 3 and 2 of the new 3. The winner appends the new members again. The last entry of n1 was never committed, and will be overwritten.",
    voters: NEW,
    die: (stage, { index, ask }) => dieAloneWith(stage, index + 1, ask),
  },
  {
    when: "with the new members committed",
    why: "The change is over: the new members elect alone, and n3 has no say.",
    voters: NEW,
    async die(stage, { ask }) {
      await ask();
      await untilVoters(stage, "n1", NEW);
      await stage.kill("n1");
    },
  },
];

export const CHANGE_CRASHES: readonly Story[] = CRASHES.map((crash, at) => ({
  name: `change-crash-${at + 1}`,
  title: `the leader dies ${crash.when}`,
  rule: `A change lives in the log. A new leader without old+new keeps the old members; one with it finishes the change; and once the new members are committed, they alone elect. So the old and the new can never both decide alone. ${OTHERWISE}`,
  read: "Raft §6 and Figure 11",
  async play(stage) {
    await crash.die(stage, await prepareChange(stage));
    stage.say(`n1 dies ${crash.when}.`);
    await stage.show();
    stage.say(crash.why);
    await winElection(stage, "n2");
    await stage.level("n2");
    stage.say("n1 is started again, and follows n2.");
    await stage.start("n1");
    await stage.level("n2");
    await stage.show();
    stage.check(
      `${crash.voters === OLD ? "nothing of the change is left" : "the change is finished as a whole"}: the voters are {${crash.voters}}`,
      ["n1", "n2", "n4"].every((id) => votersAt(stage, id) === crash.voters),
    );
    stage.check(
      "there is one leader, and x is still 1",
      leadersIn(stage.nodes) === "n2" && (await readX(stage, "n2")) === "1",
    );
  },
}));
