import assert from "node:assert/strict";
import { test } from "node:test";
import {
  appendEntries,
  outputOf,
  requestVote,
  ServerUnderTest,
  type Start,
  TICKS,
} from "../harness/hand-driven/server-under-test.ts";

const PLAIN = { plainElections: true };

/** n1, which has just heard from its leader n2 in term 1. */
function follower(start: Start = {}): ServerUnderTest {
  const server = new ServerUnderTest({ log: [1], config: PLAIN, ...start });
  server.receive("n2", appendEntries({ term: 1 }));
  return server;
}

test("plain elections: only silence starts one, and its requests wait for the disk", () => {
  const server = follower();
  server.step((core) => core.peerDown("n2"));
  assert.deepEqual(server.tick(TICKS.electionTicks - 1), outputOf({}));
  assert.deepEqual(server.tick().messages, []);
  const request = requestVote("n1", 2, [1, 1]);
  assert.deepEqual(
    server.persist().freed.map(({ message }) => message),
    [request, request],
  );
});

test("plain elections: a follower of a live leader judges a voter by its log (Raft §5.4.1)", () => {
  for (const [last, votedFor] of [
    [0, null],
    [1, "n3"],
  ] as const) {
    const { core } = follower();
    core.receive("n3", requestVote("n3", 2, [last, last]));
    assert.deepEqual([core.currentTerm, core.votedFor], [2, votedFor]);
  }
});

test("plain elections: a removed server is ignored, and so is a voter during a lease", () => {
  for (const [from, leaseReads] of [
    ["n9", false],
    ["n3", true],
  ] as const) {
    const server = follower({ config: { ...PLAIN, leaseReads } });
    assert.deepEqual(server.receive(from, requestVote(from, 2, [1, 1])), outputOf({}));
  }
});

test("an early timeout starts the campaign that the timer would have started", () => {
  for (const config of [PLAIN, {}]) {
    const early = follower({ config }).step((core) => assert.equal(core.expireTimer(), "expired"));
    assert.deepEqual(early, follower({ config }).tick(TICKS.electionTicks));
  }
});

test("an early timeout does nothing to a leader, a learner, or a voter during a lease", () => {
  const servers = {
    isLeader: new ServerUnderTest().lead(),
    mayNotCampaign: follower({ voters: ["n2", "n3"], learners: ["n1"] }),
    leaseMayRun: follower({ config: { ...PLAIN, leaseReads: true } }),
  };
  for (const [result, { core }] of Object.entries(servers)) {
    const before = core.view();
    assert.equal(core.expireTimer(), result);
    assert.deepEqual(core.view(), before);
  }
});
