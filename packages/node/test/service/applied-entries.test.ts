import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decodeEntries,
  expandGuardedWrite,
  type LogEntry,
  type LineagePosition,
} from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { hasBacklog, readAppliedEntries } from "../../src/service/backup/applied-entries.ts";

/** The log holds entries 11 to 30, of which 20 are applied. Term 3 begins at 15. */
function read(after: Partial<LineagePosition> | null, data: Uint8Array = Buffer.alloc(1)) {
  const termAt = (index: number): number | null =>
    index < 10 || index > 30 ? null : index < 15 ? 2 : 3;
  const entryAt = (index: number): LogEntry | null => {
    const term = index === 10 ? null : termAt(index);
    return term === null ? null : { index, term, kind: "command", data };
  };
  const epochs = [
    { number: 5, id: 55, revision: 40 },
    { number: 6, id: 66, revision: 70 },
  ];
  const position = { index: 12, term: 2, revision: 60, epochNumber: 5, epochId: 55, ...after };
  const call: Parameters<typeof hasBacklog> = [
    {
      identity: { clusterId: "c" },
      driver: {
        lastApplied: 20,
        termAt,
        sizeAt: (index) => (entryAt(index) === null ? 0 : 32 + data.length),
        readEntries: (from, to, done) =>
          done(
            Array.from({ length: to + 1 - from }, (_, at) => entryAt(from + at) ?? assert.fail()),
          ),
        view: () => ({ role: "leader", origin: { id: "o", founders: [] } }),
      },
      store: { revision: 90, epochs, hasApplication: false, level: 7 },
      wallMs: () => 1000,
    },
    { type: "ReadEntries", requestId: 1, after: after === null ? null : position },
  ];
  const replies: Parameters<Parameters<typeof readAppliedEntries>[2]>[0][] = [];
  readAppliedEntries(...call, (reply) => replies.push(reply));
  const [reply] = replies;
  assert.ok(reply !== undefined && "type" in reply && reply.type === "ReadEntriesReply");
  return {
    ...reply,
    hasBacklog: hasBacklog(...call),
    indexes: decodeEntries(reply.records).map(({ index }) => index),
  };
}

test("ReadEntries returns the applied entries after a position, and no unapplied entries", () => {
  assert.deepEqual(read({ index: 17, term: 3 }).indexes, [18, 19, 20]);
  assert.equal(read({ index: 10 }).indexes.length, 10);
  const { indexes, applied } = read(null);
  assert.deepEqual(indexes, []);
  assert.deepEqual(applied, { index: 20, term: 3, revision: 90, epochNumber: 6, epochId: 66 });
});

test("ReadEntries stops adding entries to a reply once the reply reaches its size limit", () => {
  assert.deepEqual(read({}, Buffer.alloc(1_500_000)).indexes, [13, 14, 15]);
  assert.deepEqual(read({}, Buffer.alloc(1_000_000)).indexes, [13, 14, 15, 16, 17]);
});

test("ReadEntries: reports compacted entries as compacted, not as a diverged history", () => {
  for (const after of [{ index: 9 }, { index: 9, epochNumber: 4, epochId: 44 }]) {
    const { isCompacted, isForked, indexes } = read(after);
    assert.deepEqual([isCompacted, isForked, indexes], [true, false, []]);
  }
});

test("ReadEntries reports a fork when the caller's log position does not match the node's history", () => {
  for (const after of [
    { index: 21, term: 3 },
    { term: 3 },
    { epochId: 56 },
    { epochNumber: 7 },
    { revision: 71 },
    { revision: 91, epochNumber: 6, epochId: 66 },
    { index: 9, revision: 71 },
  ]) {
    const { isCompacted, isForked, indexes } = read(after);
    assert.deepEqual([isCompacted, isForked, indexes], [false, true, []], JSON.stringify(after));
  }
});

test("ReadEntries: a node reports a backlog only if the caller is far behind the end of the log", () => {
  assert.equal(read({}, Buffer.alloc(1_500_000)).hasBacklog, true);
  for (const after of [null, { index: 17, term: 3 }, { index: 9 }, { revision: 95 }]) {
    assert.equal(read(after, Buffer.alloc(1_500_000)).hasBacklog, false, JSON.stringify(after));
  }
});

test("ReadEntries: compactly encoded transactions are sent as they were logged", () => {
  const [key, value] = [Buffer.alloc(256), Buffer.alloc(0)];
  const transaction =
    expandGuardedWrite({ flags: 323, operand: 0, lease: null, key, value }) ?? assert.fail();
  const envelope = { clusterTimeMs: 0, session: null };
  const change = { kind: "txn", transaction, ...envelope } as const;
  const batch = {
    kind: "changes",
    changes: Array.from({ length: 1200 }, () => change),
  } as const;
  const logged = Buffer.from(encodeCommand(batch, { ...envelope, allowsCompactCasEncoding: true }));
  const entries = decodeEntries(read({}, logged).records);
  assert.ok(entries.length > 0 && entries.every(({ data }) => logged.equals(data)));
});
