import type { QuorateClient } from "@quorate/wire/client";

import type { Stage } from "../stage.ts";
import type { Story } from "../story.ts";
import { checkSameState, openCalmly, readX, votersAt } from "./scenes.ts";

const SHORT_LOG = ["--snapshot-log-bytes", "32768", "--trailing-entries", "2"];
const FILLING = ".".repeat(4000);
const PIECE_BYTES = 256 * 1024;

/** Writes further keys until `isEnough`. */
async function fill(stage: Stage, client: QuorateClient, isEnough: () => boolean): Promise<void> {
  await stage.poll("snapshots are taken", async () => {
    const { keyCount } = stage.node("n1");
    for (let at = 0; at < 10; at += 1) await client.put(`k${keyCount + at}`, FILLING);
    await stage.level("n1");
    return isEnough();
  });
}

export const compaction: Story = {
  name: "compaction",
  title: "a snapshot takes the place of the log",
  rule: "Each node snapshots what it has applied, on its own. The snapshot keeps the index and term of its last entry, and the members, so that the log can go on from there.",
  read: "Raft §7 and Figure 12",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 3, flags: SHORT_LOG });
    await stage.show();
    stage.say(
      "A log cannot grow for ever. These nodes save all keys and values as a snapshot after every 32 KiB of log, and keep only the last two entries that it covers. We write more keys. A snapshot is named by its last entry, as index@term.",
    );
    await fill(stage, client, () => stage.nodes.every(({ firstLogIndex }) => firstLogIndex > 8));
    for (const id of stage.daemons.ids) await stage.quote(id, "snapshotTaken");
    stage.say(
      `The log of n1 now begins at entry ${stage.node("n1").firstLogIndex}. The entry x=1 is in no log any more.`,
    );
    await stage.show();
    const first = stage.node("n3").snapshotIndex;
    stage.say("We write on, and a newer snapshot replaces the older.");
    await fill(stage, client, () => stage.node("n3").snapshotIndex > first);
    await stage.quote("n3", "snapshotTaken");
    stage.say("n3 is killed, and starts from its snapshot and the rest of its log.");
    await stage.kill("n3");
    await stage.start("n3");
    await stage.level("n1");
    await stage.show();
    stage.check(
      "n3 still knows that x is 1, and who the members are",
      (await readX(stage, "n3", "stale")) === "1" && votersAt(stage, "n3") === "n1 n2 n3",
    );
    checkSameState(stage);
  },
};

export const farBehind: Story = {
  name: "far-behind",
  title: "a follower needs entries that are gone",
  rule: "InstallSnapshot: the leader sends its snapshot in pieces, each with its place in the file, the last marked as done. The follower keeps only entries that follow the snapshot and agree with it.",
  read: "Raft §7 and Figure 13",
  async play(stage) {
    const client = await openCalmly(stage, { voters: 3, flags: SHORT_LOG });
    stage.say(
      "n3 is killed. The others write on, save all keys as snapshots, and delete all but the last two entries that those replace.",
    );
    await stage.kill("n3");
    await fill(stage, client, () => stage.node("n1").snapshotBytes > 2 * PIECE_BYTES);
    const needed = stage.node("n3").lastLogIndex + 1;
    const { firstLogIndex } = stage.node("n1");
    stage.check(
      `n3 needs entry ${needed}, but the leader's log begins at ${firstLogIndex}`,
      needed < firstLogIndex,
    );
    await stage.show();
    stage.say(
      "n3 starts again. n1 sends it the snapshot instead, in pieces of at most 256 KiB. A snapshot is named by its last entry, as index@term.",
    );
    await stage.start("n3");
    await stage.quote("n1", "snapshotSending");
    await stage.quote("n3", "snapshotInstalled");
    await client.put("x", "2");
    await stage.level("n1");
    stage.say(
      `n3 has all up to entry ${stage.node("n3").snapshotIndex} in that snapshot. Later entries, such as x=2, reach it in the usual way.`,
    );
    await stage.show();
    stage.check(
      "n3 has given up its old log for the snapshot",
      stage.node("n3").firstLogIndex > needed,
    );
    checkSameState(stage);
  },
};
