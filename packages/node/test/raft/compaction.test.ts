import assert from "node:assert/strict";
import { test } from "node:test";
import { InvariantError } from "../../src/raft/index.ts";
import type { SnapshotPoint } from "../../src/raft/index.ts";
import {
  appendAfter,
  appendEntries,
  appendReply,
  configurationEntry,
  entry,
  outputOf,
  requestVote,
  ServerUnderTest,
} from "../harness/hand-driven/server-under-test.ts";

const TEN = Array.from({ length: 10 }, () => 1);

/** A follower whose log of ten entries is durable, committed and applied. */
function appliedFollower(trailingEntries = 4): ServerUnderTest {
  const server = new ServerUnderTest({ log: TEN, commitIndex: 10, config: { trailingEntries } });
  server.step(() => undefined);
  return server;
}

function take(server: ServerUnderTest, index: number): SnapshotPoint | null {
  const points: (SnapshotPoint | null)[] = [];
  server.step((core) => points.push(core.snapshotTaken(index)));
  return points[0] ?? null;
}

// Rules: 41
test("Compaction: a single disk write records the snapshot and trims the log to the configured number of trailing entries (§7)", () => {
  const server = appliedFollower();
  const output = server.step((core) => core.snapshotTaken(9));
  const { snapshot } = output.persist ?? {};
  assert.equal(snapshot?.point.lastIncludedIndex, 9);
  assert.equal(snapshot?.point.lastIncludedTerm, 1);
  assert.deepEqual(snapshot?.beforeFirst, { index: 5, term: 1 });
  assert.equal(snapshot?.keepsLog, true);
  const { firstLogIndex, lastLogIndex, snapshotIndex } = server.core.view();
  assert.deepEqual([firstLogIndex, lastLogIndex, snapshotIndex], [6, 10, 9]);
});

test("Compaction: a log shorter than trailingEntries is kept whole", () => {
  const server = appliedFollower(100);
  assert.equal(take(server, 9)?.lastIncludedIndex, 9);
  assert.equal(server.core.view().firstLogIndex, 1);
});

test("Compaction: fewer trailing entries are kept if the entries are large", () => {
  const data = new Uint8Array(4 * 1024 * 1024);
  const log = [1, 2, 3, 4, 5, 6, 7, 8].map((index) => ({ ...entry(index, 1), data }));
  const server = new ServerUnderTest({ config: { trailingEntries: 100 } });
  const message = { term: 1, prevLogIndex: 0, prevLogTerm: 0, entries: log, leaderCommit: 8 };
  server.receive("n2", appendEntries(message));
  server.persistAll();
  // They are applied a few at a time.
  for (const _ of log) server.step(() => undefined);
  assert.equal(take(server, 8)?.lastIncludedIndex, 8);
  assert.equal(server.core.view().firstLogIndex, 6);
});

test("Compaction: a snapshot that is not newer than the current snapshot is ignored", () => {
  const server = appliedFollower();
  assert.notEqual(take(server, 8), null);
  server.persistAll();
  assert.equal(take(server, 8), null);
  assert.equal(take(server, 7), null);
  assert.notEqual(take(server, 10), null);
});

test("Compaction: a snapshot beyond the applied index throws an InvariantError", () => {
  const server = new ServerUnderTest({ log: TEN, commitIndex: 3 });
  server.step(() => undefined);
  assert.throws(() => server.core.snapshotTaken(4), InvariantError);
});

test("Compaction: entries that are not yet durable locally stay in the log", () => {
  const server = new ServerUnderTest({ log: [1, 1], config: { trailingEntries: 1 } });
  const entries = [3, 4, 5, 6].map((index) => entry(index, 1));
  server.receive("n2", appendAfter(1, [2, 1], entries, { leaderCommit: 6 }));
  assert.equal(server.core.view().durableIndex, 2);
  assert.equal(take(server, 6)?.lastIncludedIndex, 6);
  assert.equal(server.core.view().firstLogIndex, 3);
  const { output } = server.persist();
  assert.deepEqual(output.persist?.snapshot?.beforeFirst, { index: 2, term: 1 });
});

test("Compaction: when two snapshots are taken before the next disk write, only the newer snapshot is recorded", () => {
  const server = appliedFollower(1);
  server.receive("n2", appendEntries({ term: 2 }));
  take(server, 5);
  take(server, 8);
  const { output } = server.persist();
  assert.equal(output.persist?.snapshot?.point.lastIncludedIndex, 8);
  assert.deepEqual(output.persist?.snapshot?.beforeFirst, { index: 7, term: 1 });
});

test("Compaction: a snapshot records the configuration as of its last included entry (§7)", () => {
  const server = new ServerUnderTest({ currentTerm: 1, config: { trailingEntries: 1 } });
  const entries = [
    configurationEntry(1, 1, { voters: ["n1", "n2"], votersOutgoing: ["n1", "n2", "n3"] }),
    configurationEntry(2, 1, { voters: ["n1", "n2"], retired: ["n3"] }),
    entry(3, 1),
    configurationEntry(4, 1, { voters: ["n1", "n2"], learners: ["n4"], retired: ["n3"] }),
  ];
  server.receive("n2", appendEntries({ term: 1, entries, leaderCommit: 4 }));
  server.persistAll();
  const point = take(server, 3);
  assert.equal(point?.configurationIndex, 2);
  assert.deepEqual(point?.configuration.retired, ["n3"]);
  assert.deepEqual(server.core.view().configuration.learners, ["n4"]);
  assert.equal(server.core.view().configurationIndex, 4);
});

// Rules: 28
test("Compaction: when a configuration entry is overwritten, the server falls back to the configuration in its snapshot (§6)", () => {
  const server = new ServerUnderTest({ currentTerm: 1, config: { trailingEntries: 1 } });
  const settled = configurationEntry(1, 1, { voters: ["n1", "n2"], retired: ["n3"] });
  const later = configurationEntry(3, 1, { voters: ["n1", "n2"], learners: ["n4"] });
  const entries = [settled, entry(2, 1), later];
  server.receive("n2", appendEntries({ term: 1, entries, leaderCommit: 2 }));
  server.persistAll();
  take(server, 2);
  assert.equal(server.core.view().configurationIndex, 3, "the one behind the snapshot is in force");
  server.receive("n2", appendAfter(2, [2, 1], [entry(3, 2)]));
  assert.equal(server.core.view().configurationIndex, 1);
  assert.deepEqual(server.core.view().configuration.retired, ["n3"]);
});

test("Compaction: a new server takes a snapshot only if the snapshot would cover a configuration entry", () => {
  const server = new ServerUnderTest({ voters: [], currentTerm: 1 });
  const adds = configurationEntry(3, 1, { voters: ["n2"], learners: ["n1"] });
  const entries = [entry(1, 1), entry(2, 1), adds];
  server.receive("n2", appendEntries({ term: 1, entries, leaderCommit: 3 }));
  server.persistAll();
  assert.equal(take(server, 2), null);
  assert.deepEqual(take(server, 3)?.configuration.learners, ["n1"]);
});

test("Compacted log: an AppendEntries that overlaps compacted entries passes the consistency check (§5.3, §7)", () => {
  const server = appliedFollower(1);
  take(server, 9);
  server.persistAll();
  const old = appendAfter(
    1,
    [3, 1],
    [4, 5, 6, 7, 8, 9, 10, 11].map((index) => entry(index, 1)),
  );
  const output = server.receive("n2", old);
  assert.deepEqual(output.persist?.entries, [entry(11, 1)]);
  const { freed } = server.persist();
  assert.equal(
    freed[0]?.message.type === "AppendEntriesReply" ? freed[0].message.matchIndex : null,
    11,
  );
});

test("when a voter's log is fully compacted, it compares a candidate's log with its own snapshot's index and term (§5.4.1, §7)", () => {
  const server = new ServerUnderTest({ snapshot: { index: 10, term: 3 } });
  assert.deepEqual([server.core.view().lastLogIndex, server.core.view().lastLogTerm], [10, 3]);
  server.receive("n2", requestVote("n2", 4, [9, 3]));
  assert.equal(server.core.view().votedFor, null);
  server.receive("n3", requestVote("n3", 4, [10, 3]));
  assert.equal(server.core.view().votedFor, "n3");
});

test("Restart: when the log still has entries that the snapshot covers, those entries are not applied again (§7)", () => {
  const server = new ServerUnderTest({
    snapshot: { index: 10, term: 1 },
    beforeFirst: { index: 7, term: 1 },
    log: [1, 1, 1, 1],
    commitIndex: 11,
  });
  const { commitIndex, firstLogIndex, lastLogIndex, snapshotIndex } = server.core.view();
  assert.deepEqual([commitIndex, firstLogIndex, lastLogIndex, snapshotIndex], [11, 8, 11, 10]);
  assert.deepEqual(
    server.step(() => undefined),
    outputOf({ committedEntries: [entry(11, 1)] }),
  );
});

test("Restart: a stored commit index below the snapshot's index is raised to the snapshot's index", () => {
  const server = new ServerUnderTest({ snapshot: { index: 10, term: 1 }, commitIndex: 4 });
  assert.equal(server.core.view().commitIndex, 10);
  assert.equal(server.core.view().lastApplied, 10);
});

test("Restart: a log that ends before the snapshot's index is rejected", () => {
  const start = { snapshot: { index: 10, term: 1 }, beforeFirst: { index: 3, term: 1 }, log: [1] };
  assert.throws(() => new ServerUnderTest(start), InvariantError);
});

test("Leader: sends log entries to a lagging follower, or a snapshot if the needed entries are compacted (§7)", () => {
  const make = (): ServerUnderTest => {
    const server = new ServerUnderTest({ log: TEN, config: { trailingEntries: 4 } });
    server.win();
    server.persistAll();
    server.stored("n2");
    server.step((core) => core.snapshotTaken(11));
    server.persistAll();
    return server;
  };
  const rejection = { success: false, prevLogIndex: 10 } as const;
  const near = make();
  assert.equal(near.core.view().firstLogIndex, 8);
  const output = near.receive("n3", appendReply({ term: 2, ...rejection, conflictIndex: 8 }));
  const sent = output.messages.flatMap(({ message }) =>
    message.type === "AppendEntries" ? message.entries.map(({ index }) => index) : [],
  );
  assert.deepEqual(sent, [8, 9, 10, 11]);
  const far = make().receive("n3", appendReply({ term: 2, ...rejection, conflictIndex: 7 }));
  assert.deepEqual(far.snapshotsToSend, ["n3"]);
});
