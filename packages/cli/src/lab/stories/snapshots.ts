import type { QuorateClient } from "@quorate/client/lib";

import type { StoryRunner, Story } from "../story-runner.ts";
import { checkSameState, startIdleCluster, readX, votersSeenBy } from "./shared-steps.ts";

const FREQUENT_SNAPSHOT_FLAGS = ["--snapshot-log-bytes", "32768", "--trailing-entries", "2"];
const FILLER_VALUE = "abcdefghij".repeat(400);
const SNAPSHOT_CHUNK_BYTES = 256 * 1024;

/** Writes new keys until `isEnough` returns true. */
async function writeKeysUntil(
  lab: StoryRunner,
  client: QuorateClient,
  isEnough: () => boolean,
): Promise<void> {
  await lab.skipToNextCaption();
  await lab.poll("snapshots are taken", async () => {
    const { keyCount } = lab.node("n1");
    for (let at = 0; at < 10; at += 1) await client.put(`k${keyCount + at}`, FILLER_VALUE);
    await lab.untilCaughtUp("n1");
    return isEnough();
  });
}

/**
 * A scripted lesson that runs on a real cluster. `lab.say` narrates its text version, and
 * `lab.caption` narrates its animated version.
 */
export const compaction: Story = {
  name: "compaction",
  question: "Why does the log not grow forever?",
  title: "a snapshot replaces the start of the log",
  rule: "Each node snapshots its applied state independently. The snapshot records the index and term of its last entry, and the configuration, so that the log can continue from there.",
  furtherReading: "Raft §7 and Figure 12",
  async play(lab) {
    const client = await startIdleCluster(lab, { voters: 3, flags: FREQUENT_SNAPSHOT_FLAGS });
    await lab.showLogs();
    lab.say(
      "A log cannot grow forever. After every 32 KiB of log, these nodes save all keys and values in a snapshot, and discard all but the last two entries that it covers. We write more keys. A snapshot is identified by its last entry, as index@term.",
    );
    await lab.caption(
      "These nodes take a snapshot after 32 KiB of log, and a client now writes that much. Each node then saves its keys and values by itself: no message is needed.",
    );
    // In the animated version, trigger the first snapshot with a single large write, so that the
    // viewer can watch the snapshot being taken. `isBasicRaft` (elections without pre-votes) is
    // true only in that version.
    if (lab.isBasicRaft) {
      await client.put("big", FILLER_VALUE.repeat(9));
      await lab.until("all nodes have a snapshot", () =>
        lab.nodes.every(({ snapshotIndex }) => snapshotIndex > 0),
      );
    }
    await writeKeysUntil(lab, client, () =>
      lab.nodes.every(({ firstLogIndex }) => firstLogIndex > 8),
    );
    for (const id of lab.daemons.ids) await lab.quoteNodeEvent(id, "snapshotTaken");
    await lab.caption(
      "We skip ahead, past many writes. Each node has saved its keys and values in a snapshot, which takes the place of the old entries. x=1 is now only in the snapshots.",
    );
    lab.say(
      `n1's log now starts at entry ${lab.node("n1").firstLogIndex}. The entry for x=1 is no longer in any log.`,
    );
    await lab.showLogs();
    const firstSnapshotIndex = lab.node("n3").snapshotIndex;
    lab.say("We keep writing, and a newer snapshot replaces the old one.");
    await writeKeysUntil(lab, client, () => lab.node("n3").snapshotIndex > firstSnapshotIndex);
    await lab.quoteNodeEvent("n3", "snapshotTaken");
    await lab.caption(
      "After more writes, a newer snapshot has replaced the old one. We kill n3. It restarts from its snapshot and the entries after it.",
    );
    lab.say("We kill n3. It restarts from its snapshot and the log entries after it.");
    await lab.kill("n3");
    await lab.start("n3");
    await lab.untilCaughtUp("n1");
    await lab.showLogs();
    lab.check(
      "n3 has recovered both x=1 and the configuration",
      (await readX(lab, "n3", "stale")) === "1" && votersSeenBy(lab, "n3") === "n1 n2 n3",
    );
    checkSameState(lab);
  },
};

export const farBehind: Story = {
  name: "far-behind",
  question: "What if a follower needs entries that were discarded?",
  title: "a follower needs entries that the leader has compacted",
  rule: "InstallSnapshot: the leader sends its snapshot in chunks, each with its offset in the file, and marks the last one as done. The follower keeps only those log entries that follow the snapshot and are consistent with it.",
  furtherReading: "Raft §7 and Figure 13",
  async play(lab) {
    const client = await startIdleCluster(lab, {
      voters: 3,
      flags: FREQUENT_SNAPSHOT_FLAGS,
      preVotes: "hidden",
    });
    lab.say(
      "We kill n3. The other nodes keep accepting writes, take snapshots, and discard all but the last two entries that each snapshot covers.",
    );
    await lab.caption("We kill n3. The other two are a majority, and go on accepting writes.");
    await lab.kill("n3");
    await writeKeysUntil(
      lab,
      client,
      () => lab.node("n1").snapshotBytes > 2 * SNAPSHOT_CHUNK_BYTES,
    );
    const neededIndex = lab.node("n3").lastLogIndex + 1;
    const { firstLogIndex } = lab.node("n1");
    await lab.caption(
      `We skip ahead, past many writes. n1 and n2 have saved their keys and values in snapshots, and discarded the old entries. So nobody has entry ${neededIndex}, which n3 needs next.`,
    );
    lab.check(
      `n3 needs entry ${neededIndex}, which the leader has only as a part of its snapshot`,
      neededIndex < firstLogIndex,
    );
    await lab.showLogs();
    lab.say(
      "n3 restarts. n1 no longer has the entries, so it sends its snapshot, in chunks of at most 256 KiB. A snapshot is identified by its last entry, as index@term.",
    );
    await lab.caption(
      "n3 restarts. n1 cannot send the missing entries, so it sends its snapshot, in chunks. n3 replaces its log and its keys with it.",
    );
    await lab.start("n3");
    await lab.quoteNodeEvent("n1", "snapshotSending");
    await lab.quoteNodeEvent("n3", "snapshotInstalled");
    await lab.caption("n3 has caught up. Later entries, such as x=2, reach it in the usual way.");
    await client.put("x", "2");
    await lab.untilCaughtUp("n1");
    lab.say(
      `The snapshot gives n3 everything up to entry ${lab.node("n3").snapshotIndex}. Later entries, such as x=2, are replicated as usual.`,
    );
    await lab.showLogs();
    lab.check(
      "n3 has replaced its old log with the snapshot",
      lab.node("n3").firstLogIndex > neededIndex,
    );
    checkSameState(lab);
  },
};
