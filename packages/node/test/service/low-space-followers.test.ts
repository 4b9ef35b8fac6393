import assert from "node:assert/strict";
import { test } from "node:test";

import { type AppendEntries, type AppendEntriesReply, configurationOf } from "@quorate/wire";
import { LowSpaceFollowers } from "../../src/service/disk/low-space-followers.ts";
import type { RaftView } from "../../src/raft/index.ts";
import { entriesOf } from "../contracts/storage.ts";
import { testNode } from "../server/test-node.ts";

const MIB = 1024 * 1024;
const APPEND: AppendEntries = {
  type: "AppendEntries",
  term: 1,
  leaderId: "n1",
  prevLogIndex: 0,
  prevLogTerm: 0,
  entries: entriesOf(1, 1, 1),
  leaderCommit: 0,
  round: 0,
};
const REPLY: AppendEntriesReply = {
  type: "AppendEntriesReply",
  term: 1,
  success: true,
  prevLogIndex: 0,
  matchIndex: 0,
  conflictTerm: null,
  conflictIndex: 0,
  round: 0,
};

test("a leader throttles replication to a follower that is low on disk space", () => {
  for (const [isN2Up, freeMib, backlogMib, isSent] of [
    [true, 18, 9, true],
    [true, 18, 10, false],
    [false, 18, 10, true],
    [false, 18, 40, false],
    [false, 0, 1, true],
  ] as const) {
    const node = testNode();
    node.driver.bytesAfter = () => backlogMib * MIB;
    const leader = new LowSpaceFollowers(node, node.disk.space);
    leader.onMessageReceived("n3", {
      ...REPLY,
      freeBytes: freeMib * MIB,
      windowBytes: (freeMib / 2) * MIB,
    });
    const peers: readonly object[] = [
      { id: "n2", state: "replicate", recentlyActive: isN2Up },
      { id: "n3", state: "replicate", recentlyActive: true },
    ];
    const configuration = configurationOf({ voters: ["n1", "n2", "n3"] });
    const view = { role: "leader", configuration, peers } as RaftView;
    leader.onStep(view, view);
    assert.equal(leader.filterOutbound("n3", APPEND), isSent ? APPEND : null);
    assert.notEqual(leader.filterOutbound("n3", { ...APPEND, entries: [] }), null);
    node.driver.view = () => ({ ...view, firstLogIndex: 1 });
    assert.equal(leader.wouldNewSnapshotHelp(17 * MIB), !isSent);
    assert.equal(
      leader.wouldNewSnapshotHelp(18 * MIB),
      false,
      "the log is kept for a snapshot that does not fit",
    );
  }
});
