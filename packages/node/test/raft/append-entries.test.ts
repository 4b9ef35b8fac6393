import assert from "node:assert/strict";
import { test } from "node:test";
import { ContradictionError } from "../../src/raft/index.ts";
import {
  appendAfter,
  appendEntries,
  appendReply,
  batchOf,
  entry,
  installSnapshot,
  outputOf,
  ServerUnderTest,
} from "../harness/hand-driven/server-under-test.ts";

test("Reordering: a delayed AppendEntries with fewer entries does not truncate the log (§5.3)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const [second, third, fourth] = [entry(2, 1), entry(3, 1), entry(4, 1)];
  const at = { term: 1, prevLogIndex: 1, prevLogTerm: 1 };
  server.receive("n2", appendEntries({ ...at, entries: [second, third, fourth] }));
  server.persistAll();
  server.receive("n2", appendEntries({ ...at, entries: [second] }));
  server.receive("n2", appendEntries({ ...at, entries: [] }));
  server.receive("n2", appendEntries({ term: 1, entries: [entry(1, 1), second] }));
  assert.deepEqual(server.logTerms(), [1, 1, 1, 1]);
});

test("Reordering: a pipelined AppendEntries that arrives early is rejected, and accepted when resent (§5.3)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const first = { term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 1)] };
  const later = { term: 1, prevLogIndex: 2, prevLogTerm: 1, entries: [entry(3, 1)] };
  const rejection = appendReply({ term: 1, success: false, prevLogIndex: 2, conflictIndex: 2 });
  assert.deepEqual(server.receive("n2", appendEntries(later)).messages, [
    { to: "n2", message: rejection },
  ]);
  server.receive("n2", appendEntries(first));
  server.receive("n2", appendEntries(later));
  assert.deepEqual(server.logTerms(), [1, 1, 1]);
});

// Rules: 17
test("Truncation: a request to overwrite a committed entry stops the server (§5.4)", () => {
  const server = new ServerUnderTest({ log: [1, 1, 1], commitIndex: 2, currentTerm: 2 });
  const overwrite = { term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 2)] };
  assert.throws(() => server.core.receive("n2", appendEntries(overwrite)), ContradictionError);
});

// Rules: 17
test("Safety: any message that contradicts a committed entry stops the server and leaves its log intact (§5.4)", () => {
  const shown = {
    "a shorter log": appendEntries({ term: 3, prevLogIndex: 4, prevLogTerm: 3 }),
    "another last entry": appendEntries({ term: 3, prevLogIndex: 5, prevLogTerm: 1 }),
    "an earlier term further on": appendEntries({ term: 3, prevLogIndex: 9, prevLogTerm: 1 }),
    "a compacted entry": appendEntries({ term: 3, prevLogIndex: 1, prevLogTerm: 3 }),
    "compacted entries": appendEntries({ term: 3, entries: [entry(1, 3)] }),
    "a snapshot within the log": installSnapshot({
      term: 3,
      lastIncludedIndex: 4,
      lastIncludedTerm: 3,
    }),
    "a snapshot beyond it": installSnapshot({ term: 3, lastIncludedIndex: 9, lastIncludedTerm: 1 }),
  };
  for (const [what, message] of Object.entries(shown)) {
    const server = new ServerUnderTest({
      log: [1, 1, 2, 2, 2],
      commitIndex: 5,
      config: { trailingEntries: 1 },
    });
    server.step((core) => core.tick());
    server.step((core) => core.snapshotTaken(3));
    assert.throws(() => server.core.receive("n2", message), ContradictionError, what);
    const { firstLogIndex, lastLogIndex, lastLogTerm } = server.core.view();
    assert.deepEqual([firstLogIndex, lastLogIndex, lastLogTerm], [3, 5, 2], what);
  }
});

test("Truncation: conflicting entries are removed and replaced in a single disk write (§5.3)", () => {
  const server = new ServerUnderTest({ log: [1, 2, 2, 2], currentTerm: 3 });
  const entries = [entry(3, 3), entry(4, 3)];
  const { persist } = server.receive("n2", appendAfter(3, [2, 2], entries));
  assert.deepEqual(persist, { sequence: 1, hardState: null, entries });
});

// Rules: 5
test("A new term and its first entries are persisted in a single disk write (Figure 2)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const entries = [entry(2, 4)];
  const { persist, messages } = server.receive("n2", appendAfter(4, [1, 1], entries));
  assert.deepEqual(messages, []);
  assert.deepEqual(persist, batchOf([4, null], entries));
});

// Rules: 59
test("Acknowledgement: a follower acknowledges entries only once they are durable (§5.3, Figure 2)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const request = { term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 1)], round: 3 };
  const output = server.receive("n2", appendEntries(request));
  const message = appendReply({ term: 1, prevLogIndex: 1, matchIndex: 2, round: 3 });
  const held = { to: "n2", message, afterSequence: 1 };
  assert.deepEqual(output.messages, []);
  assert.deepEqual(output.messagesAfterPersist, [held]);
  assert.deepEqual(server.persist(), { freed: [held], output: outputOf({}) });
});

test("when a follower receives a duplicate AppendEntries, it replies only after the original request's entries are on disk (§5.3)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const request = { term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 1)] };
  server.receive("n2", appendEntries(request));
  const again = server.receive("n2", appendEntries({ ...request, round: 1 }));
  assert.deepEqual(
    again.messagesAfterPersist.map(({ afterSequence }) => afterSequence),
    [1],
  );
  assert.deepEqual(again.persist, null);
});

// Rules: 20
test("Acknowledgement: a heartbeat is answered immediately, with the durable index as matchIndex (Diss. §6.4)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const request = { term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 1)] };
  server.receive("n2", appendEntries(request));
  const heartbeat = { term: 1, prevLogIndex: 2, prevLogTerm: 1, round: 5 };
  const message = appendReply({ term: 1, prevLogIndex: 2, matchIndex: 1, round: 5 });
  assert.deepEqual(
    server.receive("n2", appendEntries(heartbeat)),
    outputOf({ messages: [{ to: "n2", message }] }),
  );
});

test("Acknowledgement: a new leader's heartbeat is answered only once the new term is durable (§5.1)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const output = server.receive(
    "n2",
    appendEntries({ term: 2, prevLogIndex: 1, prevLogTerm: 1, round: 1 }),
  );
  assert.deepEqual(output.messages, []);
  assert.equal(output.messagesAfterPersist.length, 1);
});

test("when a follower rejects an AppendEntries from a new term, it sends the rejection only after persisting that term (§5.1)", () => {
  const server = new ServerUnderTest({ log: [1] });
  const output = server.receive(
    "n2",
    appendEntries({ term: 2, prevLogIndex: 3, prevLogTerm: 2, round: 1 }),
  );
  assert.deepEqual(output.messages, []);
  assert.deepEqual(
    server.persist().freed.map(({ message }) => message),
    [appendReply({ term: 2, success: false, prevLogIndex: 3, conflictIndex: 2, round: 1 })],
  );
});

test("AppendEntries: a request with index gaps, decreasing or future terms, or a wrong leaderId is ignored (§5.3)", () => {
  const requests = [
    { prevLogIndex: 1, prevLogTerm: 1, entries: [entry(3, 2)] },
    { prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 2), entry(4, 2)] },
    { prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 2), entry(3, 1)] },
    { prevLogIndex: 1, prevLogTerm: 2, entries: [entry(2, 1)] },
    { prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 9)] },
    { prevLogIndex: 1, prevLogTerm: 9, entries: [] },
    { prevLogIndex: 0, prevLogTerm: 1, entries: [] },
    { prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 2)], leaderId: "n3" },
  ];
  for (const request of requests) {
    const server = new ServerUnderTest({ log: [1], currentTerm: 2 });
    server.tick(3);
    const before = server.core.view();
    assert.deepEqual(server.receive("n2", appendEntries({ term: 2, ...request })), outputOf({}));
    assert.deepEqual(server.core.view(), before);
  }
});

test("AppendEntries and InstallSnapshot from a second leader in the same term are ignored (§5.2)", () => {
  const server = new ServerUnderTest({ log: [1], currentTerm: 2 });
  server.receive("n2", appendEntries({ term: 2, prevLogIndex: 1, prevLogTerm: 1 }));
  assert.equal(server.core.view().leaderId, "n2");
  const entries = [entry(2, 2)];
  const forged = appendAfter(2, [1, 1], entries, { leaderId: "n3", leaderCommit: 2 });
  const outputs = [
    server.receive("n3", forged),
    server.receive("n3", installSnapshot({ term: 2, leaderId: "n3", lastIncludedIndex: 9 })),
  ];
  for (const output of outputs) assert.deepEqual(output, outputOf({}));
  const { leaderId, lastLogIndex, commitIndex } = server.core.view();
  assert.deepEqual([leaderId, lastLogIndex, commitIndex], ["n2", 1, 0]);
});
