import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry, RaftMessage } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { testNode } from "./test-node.ts";

const data = encodeCommand({ kind: "upgrade", level: 7 });
const UPGRADE: LogEntry = { index: 5, term: 1, kind: "command", data };
const OTHER: LogEntry = { ...UPGRADE, data: encodeCommand({ kind: "beginEpoch", id: 7 }) };

function guarded(entries: readonly LogEntry[] = []) {
  const calls: string[] = [];
  const { recovered } = testNode().directory;
  const node = testNode({
    directory: {
      recovered: { ...recovered, hardState: { ...recovered.hardState, currentTerm: 1 }, entries },
      requireStoreLevel: (level) => void (level > 6 && calls.push(`format of ${level}`)),
      persist: () => void calls.push("persist"),
    },
  });
  const { upgradeGuard } = node;
  node.store.apply({ ...UPGRADE, index: 1, data: encodeCommand({ kind: "upgrade", level: 6 }) });
  node.transport.recheck = () => void calls.push(`peers need ${upgradeGuard.requiredPeerLevel}`);
  const storage = upgradeGuard.wrapStorage(node.directory);
  const append = (entry: LogEntry): void =>
    storage.persist({ sequence: 1, hardState: null, entries: [entry] }, () => undefined);
  return { guard: upgradeGuard, calls, append };
}

test("format upgrade: the data directory's format version is raised before the log entry for the upgrade is persisted", () => {
  const { calls, append } = guarded();
  append({ ...OTHER, index: 4 });
  append(UPGRADE);
  assert.deepEqual(calls, ["persist", "peers need 7", "format of 7", "persist"]);
});

test("format upgrade: a leader disconnects peers that run older releases before it replicates the upgrade's log entry", () => {
  const { guard, calls } = guarded();
  guard.beforeSend({ type: "AppendEntries", entries: [UPGRADE] } as unknown as RaftMessage);
  assert.deepEqual(calls, ["peers need 7"]);
});

test("format upgrade: a node stops requiring its peers to support the new format if the upgrade's log entry is overwritten", () => {
  const earlier = [1, 2, 3, 4].map((index) => ({ ...OTHER, index }));
  const { guard, append } = guarded([...earlier, UPGRADE]);
  append({ ...OTHER, index: 6 });
  assert.equal(guard.requiredPeerLevel, 7);
  append({ ...OTHER, term: 2 });
  assert.equal(guard.requiredPeerLevel, 6);
});
