import { test } from "node:test";
import type { EntryKind, LogEntry } from "@quorate/wire";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { FullDiskChecker } from "../../src/checkers/full-disk.ts";
import { assertViolates } from "../../../node/test/model/checkers/violates.ts";
import { viewOf } from "../../../node/test/model/checkers/view-of.ts";

function coreWith(parts: Partial<RaftView>, ...kinds: readonly EntryKind[]) {
  const log = kinds.map((kind, offset): LogEntry => ({
    index: offset + 1,
    term: 1,
    kind,
    data: new Uint8Array(),
  }));
  return {
    view: () => viewOf({ role: "leader", currentTerm: 1, lastLogIndex: log.length, ...parts }),
    entryAt: (index: number) => log[index - 1] ?? null,
  };
}

test("full disk checker: catches a leader that accepts a command on a full disk (rule 54)", () => {
  const disk = new FullDiskChecker("n1");
  disk.checkAfterTurn(true, coreWith({}, "noop"));
  disk.checkAfterTurn(true, coreWith({}, "noop", "configuration"));
  assertViolates("Bounded Windows", () => {
    disk.checkAfterTurn(true, coreWith({}, "noop", "configuration", "command"));
  });
});

test("full disk checker: reports no violation if a follower appends entries, or a leader does so before its disk is full (rule 54)", () => {
  const disk = new FullDiskChecker("n1");
  disk.checkAfterTurn(false, coreWith({}, "noop"));
  disk.checkAfterTurn(true, coreWith({}, "noop", "command"));
  disk.checkAfterTurn(false, coreWith({}, "noop", "command", "command"));
  disk.checkAfterTurn(true, coreWith({ role: "follower" }, "noop"));
  disk.checkAfterTurn(true, coreWith({ role: "follower" }, "noop", "command"));
  disk.checkAfterTurn(true, coreWith({ currentTerm: 2 }, "noop", "command", "command"));
});
