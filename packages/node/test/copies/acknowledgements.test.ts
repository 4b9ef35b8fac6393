import assert from "node:assert/strict";
import { test } from "node:test";
import type { RaftMessage, Standing } from "@quorate/wire";
import { Acknowledgements, describeLoss } from "../../src/membership/acknowledgements.ts";
import { findForkRevision } from "../../src/membership/forked-lineage.ts";
import type { Participation } from "../../src/membership/participation.ts";
import type { RaftView } from "../../src/raft/index.ts";
import type { PeerBoot } from "../../src/transport/peer-admission.ts";
import {
  appendEntries,
  appendReply,
  entry,
  installReply,
  requestVote,
} from "../harness/hand-driven/server-under-test.ts";
import { clientHello } from "../server/raw-client.ts";
import { TEST_IDENTITY, testNode } from "../server/test-node.ts";
import { viewOf } from "../model/checkers/view-of.ts";

/** What n2 has lost at `now`, after n1 has received `messages` from it in term 3 at commit index 8. */
function lossAfter(messages: readonly RaftMessage[], now: Partial<Standing>): string {
  const seen = new Acknowledgements("n1", () => null);
  const own = viewOf({ currentTerm: 3, commitIndex: 8 });
  for (const message of messages) seen.recordMessage("n2", message, own);
  return (
    describeLoss(seen.get("n2"), { term: 3, votedFor: null, lastIndex: 0, ...now }) ?? "nothing"
  );
}

/** n2 after a restart, on a directory with these `rows`. */
function restarted(view: Partial<RaftView>, rows = new Map<string, PeerBoot>()): Participation {
  const identity = { ...TEST_IDENTITY, nodeId: "n2" };
  return testNode({ identity, rows, view: () => viewOf(view) }).participation;
}

test("disk rollback detection: catches a peer that has forgotten its vote in the current term", () => {
  const granted = { type: "RequestVoteReply", term: 3, voteGranted: true } as const;
  assert.match(lossAfter([granted], {}), /its vote for n1 in term 3/u);
  assert.match(lossAfter([granted], { term: 2 }), /had reached term 3/u);
  assert.equal(lossAfter([granted], { votedFor: "n1" }), "nothing");
  assert.equal(lossAfter([granted], { term: 4 }), "nothing");
  assert.equal(lossAfter([{ ...granted, voteGranted: false }], { votedFor: "n3" }), "nothing");
  assert.match(lossAfter([requestVote("n2", 3)], {}), /its vote for n2/u);
});

test("a node detects that a peer's disk was rolled back when the peer's log lacks entries that it once acknowledged", () => {
  const replies = [10, 9].map((matchIndex) => appendReply({ term: 3, matchIndex }));
  assert.match(lossAfter(replies, { lastIndex: 9 }), /entry 10, and its log ends at 9/u);
  assert.equal(lossAfter(replies, { lastIndex: 10 }), "nothing");
  assert.equal(lossAfter(replies, { term: 4, lastIndex: 8 }), "nothing");
  assert.match(lossAfter(replies, { term: 4, lastIndex: 7 }), /entry 8/u);
  const later = [...replies, requestVote("n2", 4)];
  assert.equal(lossAfter(later, { term: 4, votedFor: "n2", lastIndex: 8 }), "nothing");
  const installed = installReply({ term: 3, lastIncludedIndex: 20, installed: true });
  assert.match(lossAfter([installed], { term: 4, lastIndex: 19 }), /entry 20/u);
});

test("rollback detection: a peer is not reported as rolled back for losing state that it never claimed was on disk", () => {
  const preVote = { type: "PreVoteReply", term: 9, preVoteTerm: 10, voteGranted: true } as const;
  const chunk = installReply({ term: 9, lastIncludedIndex: 20, installed: false });
  assert.equal(lossAfter([preVote, chunk], {}), "nothing");
  // Followers can commit an entry before the leader's own disk has it.
  const sent = appendEntries({ term: 3, entries: [entry(1, 3), entry(2, 3)], leaderCommit: 2 });
  const messages = [sent, { ...sent, entries: [], durableIndex: 1 }];
  assert.equal(lossAfter(messages, { votedFor: "n2", lastIndex: 1 }), "nothing");
  assert.match(lossAfter(messages, { votedFor: "n2" }), /entry 1,/u);
});

test("a running node leaves Raft for good once it learns that it has lost acknowledged entries", () => {
  const rows = new Map<string, PeerBoot>();
  const view = { currentTerm: 3, lastLogIndex: 5 };
  const acknowledged = { term: 3, votedFor: null, lastIndex: 5, commitIndex: 5 };
  const node = restarted(view, rows);
  node.excludeSelfIfDataLost(clientHello({ acknowledged }));
  assert.ok(node.mayExchangeMessages);
  node.excludeSelfIfDataLost(clientHello({ acknowledged: { ...acknowledged, lastIndex: 6 } }));
  assert.equal(node.prepareOutbound(requestVote("n2", 4)), null);
  assert.match(restarted(view, rows).exclusion?.message ?? "", /acknowledged entry 6/u);
});

test("a node that knows it lost entries to log corruption does not conclude that its disk was rolled back", () => {
  const node = restarted({ currentTerm: 3, lastLogIndex: 2, voteFloor: { index: 5, term: 3 } });
  const acknowledged = { term: 3, votedFor: null, lastIndex: 5, commitIndex: 5 };
  node.excludeSelfIfDataLost(clientHello({ acknowledged }));
  assert.ok(node.mayExchangeMessages);
});

test("fork detection: two diverged nodes both detect the fork at the same revision", () => {
  const first = { number: 1, id: 11, revision: 0 };
  const second = { number: 2, id: 22, revision: 5 };
  const own = { epochs: [first, second], revision: 9 };
  const fork = (...epochs: (typeof first)[]): number | null => {
    const other = { epochs, revision: epochs.at(-1)?.revision ?? 0 };
    const seen = findForkRevision(own, clientHello(other));
    assert.equal(findForkRevision(other, clientHello(own)), seen);
    return seen;
  };
  assert.deepEqual([fork(), fork(first), fork(first, second)], [null, null, null]);
  assert.equal(fork(second, { number: 3, id: 33, revision: 9 }), null);
  assert.equal(fork(second, { number: 3, id: 33, revision: 8 }), 8);
  assert.equal(fork(first, { number: 2, id: 99, revision: 7 }), 5);
  assert.equal(fork({ number: 2, id: 99, revision: 3 }, { number: 3, id: 33, revision: 20 }), 3);
  assert.equal(fork({ number: 200, id: 99, revision: 9 }), null, "no epoch in common");
  assert.equal(fork({ number: 200, id: 99, revision: 8 }), 8);
});
