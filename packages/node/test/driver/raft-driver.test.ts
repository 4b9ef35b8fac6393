import assert from "node:assert/strict";
import { test } from "node:test";
import type { AppendEntries } from "@quorate/wire";
import { RAFT_DEFAULTS } from "../../src/raft/index.ts";
import type { ReadOutcome } from "../../src/driver/driver-outcomes.ts";
import { Bench, TICK_MS } from "./driver-bench.ts";
import { appendEntries } from "../harness/hand-driven/server-under-test.ts";

const heartbeat: AppendEntries = appendEntries({ term: 1, round: 1 });

function withEntries(count: number, leaderCommit: number): AppendEntries {
  const entries = Array.from({ length: count }, (_, offset) => ({
    index: offset + 1,
    term: 1,
    kind: "command" as const,
    data: Buffer.from(`rubbish ${offset}`),
  }));
  return { ...heartbeat, entries, leaderCommit };
}

// Rules: 21
test("RaftDriver: a leader sends AppendEntries before it persists the entries (Diss. §10.2.1)", () => {
  const bench = new Bench(["n1", "n2"]);
  bench.runFor(2 * RAFT_DEFAULTS.electionTicks * TICK_MS);
  bench.receive("n2", { type: "PreVoteReply", term: 0, preVoteTerm: 1, voteGranted: true });
  bench.runToPersist();
  bench.receive("n2", { type: "RequestVoteReply", term: 1, voteGranted: true });
  bench.storage.finish();
  bench.runFor(1);
  const sentAt = bench.log.indexOf("send AppendEntries");
  assert.ok(sentAt >= 0, bench.log.join(", "));
  assert.deepEqual(bench.log.slice(sentAt), ["send AppendEntries", "flush", "persist 1"]);
});

test("RaftDriver: proposals of one event loop turn share a disk batch, with one batch in flight at a time", () => {
  const bench = new Bench(["n1"]);
  bench.leadAlone();
  for (const value of ["a", "b", "c"]) bench.put(value);
  bench.runFor(1);
  bench.put("d");
  bench.put("e");
  bench.runFor(1);
  const sizes = (): number[] => bench.storage.batches.slice(2).map(({ entries }) => entries.length);
  assert.deepEqual(sizes(), [3]);
  bench.storage.finish();
  bench.runFor(1);
  assert.deepEqual(sizes(), [3, 2]);
});

/** A leader of three, just after a tick, whose last entry is on its way to its disk and to the followers. */
function busyLeader(): { bench: Bench; proposed: string[] } {
  const bench = new Bench(["n1", "n2", "n3"]);
  bench.runFor(2 * RAFT_DEFAULTS.electionTicks * TICK_MS);
  bench.receive("n2", { type: "PreVoteReply", term: 0, preVoteTerm: 1, voteGranted: true });
  bench.runToPersist();
  bench.receive("n2", { type: "RequestVoteReply", term: 1, voteGranted: true });
  bench.storage.finish();
  bench.runToPersist();
  const proposed: string[] = [];
  for (const name of ["a", "b"]) {
    bench.driver.beforeNextBatch(() => proposed.push(name));
    bench.runFor(1);
  }
  assert.deepEqual([bench.driver.view().role, proposed], ["leader", []]);
  return { bench, proposed };
}

const BUSY_ENDS: Record<string, (bench: Bench) => void> = {
  "its disk write completes": (bench) => bench.storage.finish(),
  "the followers alone commit the previous batch": (bench) => {
    const place = { prevLogIndex: 0, matchIndex: 1, conflictTerm: null, conflictIndex: 0 };
    for (const from of ["n2", "n3"]) {
      bench.receive(from, {
        type: "AppendEntriesReply",
        term: 1,
        success: true,
        ...place,
        round: 0,
      });
    }
  },
  "a tick passes": (bench) => bench.runFor(TICK_MS - 1),
  "the driver stops": (bench) => void bench.driver.stop(() => true),
};

for (const [when, end] of Object.entries(BUSY_ENDS)) {
  test(`RaftDriver: a busy leader proposes its queued requests together once ${when}`, () => {
    const { bench, proposed } = busyLeader();
    end(bench);
    bench.runFor(1);
    assert.deepEqual(proposed, ["a", "b"]);
  });
}

test("RaftDriver: a follower acknowledges entries only once durable, but answers heartbeats meanwhile", () => {
  const bench = new Bench(["n1", "n2", "n3"]);
  const answers = (): number[] =>
    bench.transport.sent.flatMap(({ message }) =>
      message.type === "AppendEntriesReply" ? [message.matchIndex] : [],
    );
  bench.receive("n2", heartbeat);
  bench.runToPersist();
  bench.storage.finish();
  bench.runFor(1);
  assert.deepEqual(answers(), [0], "the term is durable now");
  bench.receive("n2", withEntries(3, 0));
  bench.runFor(1);
  assert.deepEqual(answers(), [0]);
  bench.receive("n2", heartbeat);
  bench.runFor(1);
  assert.deepEqual(answers(), [0, 0], "the loop goes on while the disk works");
  bench.storage.finish();
  bench.runFor(1);
  assert.equal(answers().at(-1), 3);
});

// Rules: 27, S11
test("RaftDriver: a single-node cluster answers a proposal only after the entry is durable (etcd #14370)", () => {
  const bench = new Bench(["n1"]);
  bench.leadAlone();
  const outcomes = bench.put("a");
  bench.runFor(1);
  assert.deepEqual(outcomes, []);
  bench.storage.finish();
  bench.runFor(1);
  const result = { kind: "put", revision: 1, created: true, at: { index: 2, term: 1 } };
  assert.deepEqual(outcomes, [{ kind: "applied", index: 2, term: 1, result }]);
  assert.equal(bench.driver.lastApplied, 2);
});

test("RaftDriver: a leader that contradicts a committed entry is reported to the owner, and crashes a node without one", () => {
  const contradict = (bench: Bench): void => {
    const committed = withEntries(1, 1);
    bench.receive("n2", committed);
    bench.runToPersist();
    bench.storage.finish();
    bench.runFor(1);
    const entries = committed.entries.map((entry) => ({ ...entry, term: 2 }));
    bench.receive("n3", { ...committed, term: 2, leaderId: "n3", entries });
  };
  const voters = ["n1", "n2", "n3"];
  const reported: string[] = [];
  contradict(
    new Bench(voters, undefined, { onContradicted: ({ message }) => reported.push(message) }),
  );
  assert.deepEqual(reported, ["entry 1@2 of n3 contradicts the committed log"]);
  assert.throws(() => contradict(new Bench(voters)), { name: "ContradictionError" });
});

test("RaftDriver: applies entries in bounded batches, and yields to the event loop between batches", () => {
  const bench = new Bench(["n1", "n2", "n3"], 1);
  bench.receive("n2", withEntries(3, 3));
  bench.runToPersist();
  bench.storage.finish();
  for (let expected = 0; bench.driver.lastApplied < 3; expected++) {
    assert.ok(expected < 20, "not everything is applied");
    const before = bench.driver.lastApplied;
    bench.scheduler.runNext();
    assert.ok(bench.driver.lastApplied <= before + 1, "one entry of a byte limit of 1 at a time");
  }
});

// Rules: 45
test("RaftDriver: a read waits until its read index is applied (Diss. §6.4)", () => {
  const bench = new Bench(["n1"]);
  bench.leadAlone();
  const outcomes: ReadOutcome[] = [];
  bench.put("a");
  bench.driver.readIndex((outcome) => outcomes.push(outcome));
  bench.runFor(1);
  assert.deepEqual(outcomes, [{ kind: "ready", readIndex: 1, appliedIndex: 1 }]);
  bench.storage.finish();
  bench.runFor(1);
  bench.driver.readIndex((outcome) => outcomes.push(outcome));
  bench.runFor(1);
  assert.deepEqual(outcomes[1], { kind: "ready", readIndex: 2, appliedIndex: 2 });
});

test("RaftDriver: without a leader, writes are not applied and reads fail", () => {
  const bench = new Bench(["n1", "n2", "n3"]);
  assert.deepEqual(bench.put("a"), [{ kind: "notApplied", code: "noLeader", leaderId: null }]);
  const outcomes: ReadOutcome[] = [];
  bench.driver.readIndex((outcome) => outcomes.push(outcome));
  bench.runFor(1);
  assert.deepEqual(outcomes, [{ kind: "failed", code: "noLeader", leaderId: null }]);
  bench.receive("n2", heartbeat);
  assert.deepEqual(bench.put("b"), [{ kind: "notApplied", code: "notLeader", leaderId: "n2" }]);
});

// Rules: 7
test("RaftDriver: after a long process pause, a follower reads queued heartbeats instead of campaigning", () => {
  const bench = new Bench(["n1", "n2", "n3"]);
  bench.receive("n2", heartbeat);
  bench.runToPersist();
  bench.storage.finish();
  for (let beat = 0; beat < 20; beat++) {
    bench.runFor(50);
    bench.receive("n2", heartbeat);
  }
  bench.process.pause();
  for (let beat = 1; beat <= 100; beat++) {
    bench.scheduler.schedule(beat * 50_000, () => {
      bench.process.deliver(() => bench.receive("n2", heartbeat));
    });
  }
  bench.runFor(5_001);
  bench.process.resume();
  bench.runFor(50);
  assert.equal(bench.driver.view().role, "follower");
  const campaigns = bench.transport.sent.filter(({ message }) => message.type === "PreVote");
  assert.deepEqual(campaigns, []);
});

test("RaftDriver: a follower that receives no heartbeats starts a pre-vote", () => {
  const bench = new Bench(["n1", "n2", "n3"]);
  bench.runFor(2 * RAFT_DEFAULTS.electionTicks * TICK_MS + TICK_MS);
  assert.ok(bench.transport.sent.some(({ message }) => message.type === "PreVote"));
});

test("RaftDriver: a follower campaigns early if the leader's process exits, but not on a mere disconnect", () => {
  const bench = new Bench(["n1", "n2", "n3"]);
  bench.receive("n2", heartbeat);
  bench.runToPersist();
  bench.storage.finish();
  bench.runFor(1);
  bench.transport.handlers?.onPeerDown("n2", false);
  bench.runFor(5 * TICK_MS);
  const campaigns = (): boolean =>
    bench.transport.sent.some(({ message }) => message.type === "PreVote");
  assert.equal(campaigns(), false, "a lost connection alone proves nothing");
  bench.transport.handlers?.onPeerDown("n2", true);
  bench.runFor(5 * TICK_MS);
  assert.equal(campaigns(), true);
});

test("RaftDriver: stop() fails pending proposals, ignores later messages and waits for the disk", async () => {
  const bench = new Bench(["n1"]);
  bench.leadAlone();
  const written = bench.put("a");
  bench.runFor(1);
  const stopped = { is: false };
  const stopping = bench.driver.stop().then(() => {
    stopped.is = true;
  });
  assert.deepEqual(written, [{ kind: "unknown", code: "stopping", leaderId: "n1" }]);
  assert.deepEqual(bench.put("b"), [{ kind: "notApplied", code: "stopping", leaderId: null }]);
  await Promise.resolve();
  assert.equal(stopped.is, false);
  bench.storage.finish();
  await stopping;
  const before = bench.log.length;
  bench.receive("n2", { ...heartbeat, term: 9 });
  bench.runFor(1_000);
  assert.equal(bench.log.length, before);
});

test("RaftDriver: stop does not wait for a disk that is full, and writes nothing more", async () => {
  const bench = new Bench(["n1"]);
  bench.leadAlone();
  bench.put("a");
  bench.runFor(1);
  let isFull = false;
  const stopping = bench.driver.stop(() => isFull);
  bench.runFor(1_000);
  isFull = true;
  bench.runFor(1_000);
  await stopping;
  const before = bench.log.length;
  bench.storage.finish();
  await Promise.resolve();
  assert.equal(bench.log.length, before);
});

test("RaftDriver: propose() throws on data that is not a Uint8Array, and appends nothing", () => {
  const bench = new Bench(["n1"]);
  bench.leadAlone();
  const before = bench.driver.view().lastLogIndex;
  const data = new Uint16Array(2) as unknown as Uint8Array;
  assert.throws(() => bench.driver.propose(data, () => undefined), TypeError);
  assert.equal(bench.driver.view().lastLogIndex, before);
});

test("RaftDriver: when heartbeat replies queue up behind a stalled disk write, only the newest reply is sent", () => {
  const bench = new Bench(["n1", "n2", "n3"]);
  const answered = (): number[] =>
    bench.transport.sent.flatMap(({ message }) =>
      message.type === "AppendEntriesReply" ? [message.round] : [],
    );
  // A heartbeat reply must not acknowledge a term that is not durable yet.
  for (let round = 1; round <= 500; round += 1) {
    bench.receive("n2", { ...heartbeat, round });
    bench.runFor(TICK_MS);
  }
  assert.deepEqual(answered(), []);
  bench.storage.finish();
  bench.runFor(1);
  assert.deepEqual(answered(), [500], "the newest stands for all of them");
});
