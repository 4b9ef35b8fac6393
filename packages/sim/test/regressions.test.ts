import assert from "node:assert/strict";
import { test } from "node:test";
import type { Dispensable, PlanOverrides } from "@quorate/sim";
import { describeFailure, simulate } from "@quorate/sim";

/**
 * What simulated clusters do since these seeds were found. Without it they give the runs that failed:
 * a seed that is found with some of it says so.
 */
const LATER_HABITS: readonly Dispensable[] = [
  "busyLoops",
  "promptReads",
  "meetings",
  "store",
  "etcdApi",
  "plainElections",
  "earlyTimeout",
];

/** Seeds that once failed, and what it was. */
const REGRESSIONS: readonly {
  readonly seed: number;
  /** Left out: messages as a whole, else as it draws. */
  readonly overrides?: PlanOverrides;
  /** Those of {@link LATER_HABITS} that were there already. */
  readonly has?: readonly Dispensable[];
  /** The simulator's own bug, not the product's: tried in the long form only. */
  readonly isOfSimulator?: boolean;
  /** A test that shows the same in a hundredth of the time: the seed is tried in the long form only. */
  readonly shownBy?: string;
  readonly was: string;
}[] = [
  {
    seed: 1795329540087,
    isOfSimulator: true,
    // The checker's own: it took what the cluster had committed for what was in the leader's log.
    was: "a leader that slept, and begins a change of members when it wakes up in a term gone by",
  },
  {
    seed: 1795330041151,
    isOfSimulator: true,
    // The scenario's own: a learner that was about to become the second voter had to stay up.
    was: "a learner that goes down in the moment in which it is promoted",
  },
  {
    seed: 861,
    isOfSimulator: true,
    // The checker's own: a leader cannot know yet what its target's disk lost.
    was: "a target of a transfer whose disk is damaged in the moment in which it is asked",
  },
  {
    seed: 1795341323589,
    overrides: { fabric: "streams" },
    isOfSimulator: true,
    // The scenario's own: each client knew one node, which had left for good.
    was: "a cluster that moved to other nodes while its clients were cut off",
  },
  {
    seed: 5024,
    was: "a leader that is elected again, and is refused a request of its earlier reign (Diss. §6.4)",
  },
  {
    seed: 827,
    isOfSimulator: true,
    // The checker's own: it took the members of before a snapshot for those before a change.
    was: "a server that installs a snapshot with other members and goes on with a change",
  },
  {
    seed: 399,
    isOfSimulator: true,
    // The scenario's own: a change that began when the leader woke counted on a wiped server.
    was: "a server that is wiped while a sleeping leader holds a change of members",
  },
  {
    seed: 926,
    isOfSimulator: true,
    // The scenario's own: the operator relied on a server whose log was rotten already.
    was: "a replacement that is asked for while another server's disk is damaged",
  },
  {
    seed: 550,
    isOfSimulator: true,
    // The checker's own: it had not heard the answer that committed the removal.
    was: "a removed leader that asks whoever answered in the same step to take over",
  },
  {
    seed: 30,
    overrides: { fabric: "streams" },
    isOfSimulator: true,
    // The scenario's own: an older start of a peer overwrote a newer one on the disk.
    was: "two starts of a peer that are remembered in the moment of a full disk",
  },
  {
    seed: 5,
    overrides: { storage: "sqlite" },
    // The product's own: the frame was taken for one of an older log, and two votes for one cut short.
    was: "a salt that rots in the last frame but one of a write-ahead log (rule 58)",
  },
  {
    seed: 203,
    overrides: { storage: "sqlite" },
    shownBy: "storage/damage.test.ts",
    // The product's own: what was repaired held more than it was said to.
    was: "a page of the log that SQLite refuses at first, and reads the second time (rule 58)",
  },
  {
    seed: 1795384204452,
    isOfSimulator: true,
    // The scenario's own: a server that waited to write a snapshot's file was not told that the
    // disk had recovered.
    was: "a disk that hangs for longer than the faults last, while a snapshot arrives",
  },
  {
    seed: 5000118,
    overrides: { fabric: "streams" },
    shownBy: "driver/driver-snapshots.test.ts",
    // The product's own: each snapshot was out of date when it had been sent, for ever.
    was: "a state that takes longer to send than its log takes to be compacted (Raft §7)",
  },
  {
    seed: 6000637,
    overrides: { fabric: "streams" },
    shownBy: "driver/driver-snapshots.test.ts",
    // The product's own: the log went in the moment in which the snapshot had been sent.
    was: "a snapshot that is due while another is sent, and is taken before its follower is level",
  },
  {
    seed: 1795396750240,
    // The product's own: only what an AppendEntriesReply told it ended its doubt.
    was: "a rejection of before a snapshot, which comes when the leader had doubts already (Figure 2)",
  },
  {
    seed: 1795380724305,
    overrides: { storage: "sqlite" },
    isOfSimulator: true,
    // The scenario's own: it damaged a server that a configuration under way could not do without.
    was: "a leader that dies when it has sent new members and before it has stored them",
  },
  {
    seed: 60058,
    overrides: { storage: "sqlite" },
    isOfSimulator: true,
    // The checker's own: it took the answer that is owed for one that was only allowed.
    was: "a voter with leases that disregards a request, and answers its duplicate a moment later",
  },
  {
    seed: 36,
    overrides: {
      without: [
        "clientCut",
        "clientPause",
        "resetAfterCut",
        "powerCut",
        "isolateLeader",
        "crashLeader",
        "crash",
        "crashDuringSync",
        "clockDrift",
        "longDelay",
        "smallWindow",
      ],
    },
    isOfSimulator: true,
    // The scenario's own: a calm that began before the last slow sync of the faults had ended.
    was: "a leader that rightly hands over, because its disk hangs, while another node is away",
  },
  {
    seed: 1797532812635,
    // The product's own: it looked at the latest members and at those that it knew to be committed.
    was: "a voter that the latest change removes, and that an earlier one added unbeknown (Diss. §4.2.2)",
  },
  {
    seed: 1797535463525,
    overrides: { fabric: "streams" },
    isOfSimulator: true,
    // The scenario's own: it wanted a leader that was still being sent a snapshot.
    was: "a leader that hands over to a server which was cut off for longer than the log lasts",
  },
  {
    seed: 1797538866859,
    isOfSimulator: true,
    // The scenario's own: it cut a server off while a late message held back the leader's others.
    was: "a message of before the calm that is half a second late",
  },
  {
    seed: 1797538148956,
    overrides: { fabric: "streams" },
    shownBy: "driver/driver-snapshots.test.ts",
    // The product's own: a queued follower counted as silent, and no log was kept for it.
    was: "two followers that are sent snapshots, and always need the next ones (Raft §7)",
  },
  {
    seed: 1797538148087,
    isOfSimulator: true,
    // The scenario's own: a log can only lose what was applied.
    was: "a removed server with a long log of which it never hears that it is committed",
  },
  {
    seed: 1797619220150,
    overrides: { fabric: "streams" },
    shownBy: "server/handshakes.test.ts",
    // The product's own: nobody who was left had met it, and its entries were from before the origin.
    was: "a member that came later and starts again before it has got as far as the origin",
  },
  {
    seed: 2240,
    overrides: { fabric: "streams" },
    shownBy: "driver/driver-snapshots.test.ts",
    was: "a snapshot that becomes due while the one before is written, and no write that follows",
  },
  {
    seed: 269,
    was: "a vote by a server loyal to a leader with leases, in a term learned from an answer",
  },
  {
    seed: 619591976,
    overrides: {},
    has: ["busyLoops", "promptReads", "meetings", "store", "etcdApi"],
    isOfSimulator: true,
    // The scenario's own: it gave every transfer the same time, whatever the size of state and pieces.
    was: "a snapshot of a megabyte that is sent in pieces of 40 bytes",
  },
  {
    seed: 1553916169,
    overrides: {},
    has: LATER_HABITS,
    isOfSimulator: true,
    was: "a deaf former leader with the fastest clock, without pre-votes",
  },
  {
    seed: 1553916327,
    overrides: {},
    has: LATER_HABITS,
    isOfSimulator: true,
    was: "a removed server that campaigns during a leadership transfer, without pre-votes",
  },
  {
    seed: 22,
    overrides: { etcd: true },
    has: LATER_HABITS,
    isOfSimulator: true,
    was: "a batch whose cluster time ends the lease of one of its puts",
  },
];

const MESSAGES: PlanOverrides = { fabric: "messages" };

const isLong = process.env["QUORATE_LONG_TESTS"] === "1";
const TRIED = REGRESSIONS.filter(
  ({ isOfSimulator = false, shownBy }) => isLong || !(isOfSimulator || shownBy !== undefined),
);

for (const { seed, was, has = [], overrides: given = MESSAGES } of TRIED) {
  test(`seed ${seed}: ${was} (§6)`, async () => {
    const later = LATER_HABITS.filter((habit) => !has.includes(habit));
    const overrides = { ...given, without: [...(given.without ?? []), ...later] };
    const { failure } = await simulate(seed, { overrides });
    if (failure !== null) assert.fail(describeFailure(seed, failure, { overrides }));
  });
}
