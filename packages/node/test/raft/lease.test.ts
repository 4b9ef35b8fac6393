import assert from "node:assert/strict";
import { test } from "node:test";
import type { RequestVote } from "@quorate/wire";
import {
  appendEntries,
  preVote,
  requestVote,
  ServerUnderTest,
  TICKS,
} from "../harness/hand-driven/server-under-test.ts";

const LEASES = { config: { leaseReads: true } };

function isGranted(server: ServerUnderTest, request: RequestVote): boolean {
  server.receive("n3", request);
  return server.core.view().votedFor === "n3";
}

test("Leader lease: a follower refuses to vote during the leader's lease, even after a higher term makes it forget that leader (Diss. §6.4.1)", () => {
  for (const leaseReads of [true, false]) {
    const server = new ServerUnderTest({ currentTerm: 1, config: { leaseReads } });
    server.tick(TICKS.electionTicks);
    server.receive("n2", appendEntries({ term: 1 }));
    // A later term from a server that knows no leader makes this server forget its own leader.
    server.receive("n3", { type: "RequestVoteReply", term: 2, voteGranted: false });
    assert.equal(server.core.view().leaderId, null);
    assert.equal(isGranted(server, requestVote("n3", 3)), !leaseReads);
  }
});

// Rules: 48
test("Leader lease: a follower refuses to vote until the lease expires, even in a newer term (Diss. §6.4.1)", () => {
  const candidate = requestVote("n3", 2);
  for (const leaseReads of [true, false]) {
    const server = new ServerUnderTest({ currentTerm: 1, config: { leaseReads }, dice: [0, 9, 9] });
    server.receive("n2", appendEntries({ term: 1 }));
    // The candidate's answer to a pre-vote is here before its request, which waits for its disk.
    server.receive("n3", { type: "PreVoteReply", term: 2, preVoteTerm: 2, voteGranted: false });
    assert.equal(server.core.view().currentTerm, 2);
    assert.equal(isGranted(server, candidate), !leaseReads);
    server.tick(TICKS.electionTicks - 1);
    assert.equal(isGranted(server, candidate), !leaseReads);
    server.tick();
    assert.equal(isGranted(server, candidate), true);
  }
});

test("Leader lease: a follower votes for the target of a leadership transfer, even if it has already learned of the target's term (Diss. §3.10)", () => {
  const server = new ServerUnderTest({ currentTerm: 1, ...LEASES });
  server.receive("n2", appendEntries({ term: 1 }));
  server.receive("n3", { type: "PreVoteReply", term: 2, preVoteTerm: 2, voteGranted: false });
  assert.equal(isGranted(server, requestVote("n3", 2, [0, 0], true)), true);
});

test("Leader lease: a follower votes again after the minimum election timeout (Diss. §6.4.1)", () => {
  const server = new ServerUnderTest({ currentTerm: 1, ...LEASES, dice: [0, 9, 9, 9] });
  server.receive("n2", appendEntries({ term: 1 }));
  server.tick(TICKS.electionTicks - 1);
  assert.equal(isGranted(server, requestVote("n3", 2)), false);
  server.tick();
  assert.equal(isGranted(server, requestVote("n3", 2)), true);
});

// Rules: 48
test("Leader lease: a restarted follower withholds its vote, because a lease may still be running", () => {
  for (const leaseReads of [true, false]) {
    const server = new ServerUnderTest({ currentTerm: 1, config: { leaseReads } });
    const [reply] = server.receive("n3", preVote("n3", 2)).messages;
    assert.equal(reply?.message.type === "PreVoteReply" && reply.message.voteGranted, !leaseReads);
    assert.equal(isGranted(server, requestVote("n3", 2)), !leaseReads);
  }
});

test("Leader lease: with lease reads enabled, a follower waits the full election timeout even if it knows that the leader is down", () => {
  for (const leaseReads of [true, false]) {
    const server = new ServerUnderTest({ currentTerm: 1, config: { leaseReads } });
    server.receive("n2", appendEntries({ term: 1 }));
    server.step((core) => core.peerDown("n2"));
    server.tick(TICKS.electionTicks - 1);
    assert.equal(server.core.view().role === "follower", leaseReads);
  }
});

test("Leader lease: does not delay the election for a leadership transfer (Diss. §3.10)", () => {
  const server = new ServerUnderTest({ currentTerm: 1, ...LEASES });
  server.receive("n2", appendEntries({ term: 1 }));
  assert.equal(isGranted(server, requestVote("n3", 2, [0, 0], true)), true);
});

test("Leader lease: only the replay of an earlier release starts a round with each heartbeat", () => {
  for (const [revision, newRounds] of [
    [5, 2],
    [6, 0],
  ] as const) {
    const server = new ServerUnderTest(LEASES).lead();
    const image = server.core.image();
    server.core.load({ ...image, plain: Object.assign(image.plain, { revision }) });
    const { round } = server.core.view();
    server.tick(2 * TICKS.heartbeatTicks);
    assert.equal(server.core.view().round, round + newRounds);
  }
});
