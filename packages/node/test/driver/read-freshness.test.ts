import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadFreshness, UNKNOWN_AGE_MS } from "../../src/driver/read-freshness.ts";
import type { RaftView } from "../../src/raft/index.ts";
import { appendEntries } from "../harness/hand-driven/server-under-test.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { clientHello } from "../server/raw-client.ts";
import { SimClock } from "../server/sim-clock.ts";

const HEARTBEAT = appendEntries({
  term: 2,
  prevLogIndex: 5,
  prevLogTerm: 2,
  leaderCommit: 5,
  round: 1,
});
const follower = viewOf({ currentTerm: 2, leaderId: "n2" });
const leader = viewOf({ role: "leader", leaderId: "n1", currentTerm: 2, confirmedRound: 1 });

/** A node with an election timeout of 300 ms. `asked` has a way to answer each of its reads. */
function createFreshness(leaderHello: { electionTimeoutMs?: number } = {}) {
  const clock = new SimClock();
  const asked: ((isConfirmed: boolean) => void)[] = [];
  const ready = { kind: "ready", readIndex: 5, appliedIndex: 5 } as const;
  const failed = { kind: "failed", code: "noLeader", leaderId: null } as const;
  const freshness = new ReadFreshness({
    clock,
    identity: { electionTimeoutMs: 300, heartbeatIntervalMs: 50 },
    driver: { readIndex: (done) => void asked.push((isOk) => done(isOk ? ready : failed)) },
    transport: { inboundOf: () => [{ remoteHello: clientHello(leaderHello) }] },
  });
  const confirm = (view: RaftView): void => {
    freshness.onStep(view);
    assert.equal(asked.length, 1);
    asked.shift()?.(true);
  };
  const hearFor = (durationMs: number, term: number): void => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
      clock.pass(50);
      freshness.onMessage("n2", { ...HEARTBEAT, term }, follower, 5);
    }
  };
  return { clock, asked, freshness, confirm, hearFor };
}

test("ReadFreshness: after a follower's process stalls, it takes a successful ReadIndex, not just a heartbeat, to prove its data is fresh", () => {
  const { clock, asked, freshness, confirm } = createFreshness();
  confirm(follower);
  freshness.onMessage("n2", HEARTBEAT, follower, 5);
  clock.pass(60_000);
  // It was in the socket for a minute.
  freshness.onMessage("n2", HEARTBEAT, follower, 5);
  assert.equal(freshness.ageMs(follower, 5), 60_300);
  freshness.onStep(follower);
  asked.shift()?.(false);
  clock.pass(50);
  freshness.onStep(follower);
  assert.equal(asked.length, 0, "it does not ask again at once");
  for (let turns = 0; turns < 6; turns += 1) {
    clock.pass(50);
    freshness.onStep(follower);
  }
  clock.pass(20);
  asked.shift()?.(true);
  assert.ok(freshness.ageMs(follower, 5) <= 300 + 70, "as fresh as when it asked");
});

test("ReadFreshness: after a partition, a follower's state counts as fresh only once a ReadIndex succeeds", () => {
  const { clock, asked, freshness, confirm } = createFreshness();
  confirm(follower);
  freshness.onMessage("n2", HEARTBEAT, follower, 5);
  for (let turns = 0; turns < 100; turns += 1) {
    clock.pass(50);
    freshness.onStep(follower);
  }
  freshness.onMessage("n2", HEARTBEAT, follower, 5);
  assert.equal(freshness.ageMs(follower, 5), 5300);
  freshness.onStep(follower);
  asked.shift()?.(true);
  freshness.onMessage("n2", HEARTBEAT, follower, 5);
  assert.equal(freshness.ageMs(follower, 5), 300);
});

test("ReadFreshness: after a start, the age is unknown until a ReadIndex succeeds (§8)", () => {
  for (const view of [follower, leader]) {
    const { freshness, confirm, hearFor } = createFreshness();
    if (view === follower) hearFor(1000, 2);
    assert.equal(freshness.ageMs(view, 5), UNKNOWN_AGE_MS);
    confirm(view);
    assert.equal(freshness.ageMs(view, 5), 300);
  }
});

test("ReadFreshness: a new leader's heartbeats count only after one ReadIndex in its term (§8)", () => {
  const { asked, freshness, confirm, hearFor } = createFreshness();
  confirm(follower);
  const next = { ...follower, currentTerm: 3 };
  hearFor(1000, 3);
  assert.equal(freshness.ageMs(next, 5), 1300);
  assert.equal(freshness.ageMs({ ...leader, currentTerm: 3 }, 5), 1300);
  confirm(next);
  hearFor(1000, 3);
  freshness.onStep(next);
  assert.deepEqual([freshness.ageMs(next, 5), asked.length], [300, 0]);
});

test("ReadFreshness: a follower counts its leader's election timeout if that is longer", () => {
  const ageWith = (hello: { electionTimeoutMs?: number }): number => {
    const { freshness, confirm, hearFor } = createFreshness(hello);
    confirm(follower);
    hearFor(6000, 2);
    return freshness.ageMs(follower, 5);
  };
  const hellos = [{ electionTimeoutMs: 5000 }, { electionTimeoutMs: 100 }, {}];
  assert.deepEqual(hellos.map(ageWith), [5000, 300, 300]);
});

test("ReadFreshness: a leader's estimate of its staleness includes the time that it was paused", () => {
  const { clock, freshness, confirm } = createFreshness();
  confirm(leader);
  assert.equal(freshness.ageMs(leader, 5), 300);
  clock.pass(5000);
  assert.equal(freshness.ageMs(leader, 5), 5300);
});

test("ReadFreshness: a follower's data is fresh only after it applies entries up to leaderCommit", () => {
  const { clock, freshness, confirm } = createFreshness();
  confirm(follower);
  clock.pass(50);
  freshness.onMessage("n2", { ...HEARTBEAT, leaderCommit: 6 }, follower, 5);
  clock.pass(50);
  assert.equal(freshness.ageMs(follower, 5), 400);
  freshness.onApplied(6);
  assert.equal(freshness.ageMs(follower, 6), 350);
  freshness.onMessage("n2", { ...HEARTBEAT, term: 1, leaderCommit: 6 }, follower, 6);
  assert.equal(freshness.ageMs(follower, 6), 350, "a leader of an earlier term knows nothing");
  freshness.onMessage("n2", { ...HEARTBEAT, leaderCommit: 6 }, follower, 6);
  assert.equal(freshness.ageMs(follower, 6), 300);
});

test("ReadFreshness: a message that a heartbeat has overtaken does not make a follower's data fresh", () => {
  const { clock, freshness, confirm } = createFreshness();
  confirm(follower);
  freshness.onMessage("n2", { ...HEARTBEAT, leaderCommit: 6 }, follower, 5);
  clock.pass(50);
  freshness.onMessage("n2", HEARTBEAT, follower, 5);
  assert.equal(freshness.ageMs(follower, 5), 350);
});
