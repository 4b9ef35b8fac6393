import assert from "node:assert/strict";
import { test } from "node:test";
import type {
  ProposalOutcome,
  ReadOutcome,
  TransferOutcome,
} from "../../src/driver/driver-outcomes.ts";
import { PendingProposals } from "../../src/driver/pending-proposals.ts";
import { PendingReads } from "../../src/driver/pending-reads.ts";
import { PendingTransfers } from "../../src/driver/pending-transfers.ts";
import { viewOf } from "../model/checkers/view-of.ts";

const TIMEOUT_TICKS = 10;

interface Proposals {
  readonly pending: PendingProposals<string>;
  /** Outcomes by the name that {@link Proposals.propose} was given. */
  readonly outcomes: Map<string, ProposalOutcome<string>>;
  readonly propose: (name: string, index: number, term: number) => void;
}

function proposals(): Proposals {
  const pending = new PendingProposals<string>(TIMEOUT_TICKS);
  const outcomes = new Map<string, ProposalOutcome<string>>();
  return {
    pending,
    outcomes,
    propose: (name, index, term) => {
      pending.add(index, term, 0, (outcome) => {
        assert.ok(!outcomes.has(name), `${name} is answered twice`);
        outcomes.set(name, outcome);
      });
    },
  };
}

test("PendingProposals: a proposal resolves with its result when its entry is applied", () => {
  const { pending, outcomes, propose } = proposals();
  propose("a", 4, 2);
  propose("b", 5, 2);
  pending.onEntryApplied({ index: 4, term: 2 }, "result", "n1");
  assert.deepEqual(
    [...outcomes],
    [["a", { kind: "applied", index: 4, term: 2, result: "result" }]],
  );
  assert.equal(pending.size, 1);
});

// Rules: 27
test("PendingProposals: a proposal is dropped when an entry of another term is applied at its index (§5.4.3)", () => {
  const { pending, outcomes, propose } = proposals();
  propose("a", 4, 2);
  propose("b", 5, 2);
  pending.onEntryApplied({ index: 4, term: 3 }, "of another", "n2");
  pending.onNonCommandCommitted(5, "n2");
  const dropped = { kind: "notApplied", code: "proposalDropped", leaderId: "n2" };
  assert.deepEqual(
    [...outcomes],
    [
      ["a", dropped],
      ["b", dropped],
    ],
  );
});

// Rules: 27
test("PendingProposals: after leadership is lost, an undecided proposal times out with an unknown outcome", () => {
  const { pending, outcomes, propose } = proposals();
  propose("decided", 4, 2);
  propose("undecided", 5, 2);
  pending.noteLeadership(null, 100);
  pending.onEntryApplied({ index: 4, term: 2 }, "result", "n2");
  pending.expire(100 + TIMEOUT_TICKS - 1, "n2");
  assert.deepEqual([...outcomes.keys()], ["decided"]);
  pending.expire(100 + TIMEOUT_TICKS, "n2");
  assert.deepEqual(outcomes.get("undecided"), {
    kind: "unknown",
    code: "leadershipLost",
    leaderId: "n2",
  });
  assert.equal(pending.size, 0);
});

test("PendingProposals: a committed term drops the proposals of earlier terms, and no others", () => {
  const { pending, outcomes, propose } = proposals();
  propose("earlier", 9, 2);
  propose("same", 6, 3);
  propose("later", 8, 4);
  pending.onTermCommitted(3, "n1");
  assert.deepEqual(
    [...outcomes],
    [["earlier", { kind: "notApplied", code: "proposalDropped", leaderId: "n1" }]],
  );
  assert.equal(pending.size, 2);
});

test("PendingProposals: a proposal never times out as long as the node remains leader", () => {
  const { pending, outcomes, propose } = proposals();
  propose("a", 4, 2);
  pending.noteLeadership(2, 1);
  pending.expire(1_000_000, "n1");
  assert.equal(outcomes.size, 0);
});

test("PendingProposals: re-electing the leader does not cancel the timeout of a proposal from its earlier term", () => {
  const { pending, outcomes, propose } = proposals();
  propose("old", 4, 2);
  pending.noteLeadership(5, 100);
  propose("new", 6, 5);
  pending.expire(100 + TIMEOUT_TICKS, "n1");
  assert.deepEqual([...outcomes.keys()], ["old"]);
});

test("PendingProposals: a proposal's outcome is unknown if a newer proposal takes its log index", () => {
  const { outcomes, propose } = proposals();
  propose("old", 4, 2);
  propose("new", 4, 5);
  assert.equal(outcomes.get("old")?.kind, "unknown");
  assert.equal(outcomes.has("new"), false);
});

test("PendingProposals: when an installed snapshot covers a proposal's index, the proposal's outcome is unknown (§7)", () => {
  const { pending, outcomes, propose } = proposals();
  propose("below", 4, 2);
  propose("above", 6, 2);
  pending.onSnapshotInstalled(5, "n2");
  assert.deepEqual(
    [...outcomes],
    [["below", { kind: "unknown", code: "leadershipLost", leaderId: "n2" }]],
  );
});

test("PendingProposals: stopping answers each proposal once, with an unknown outcome", () => {
  const { pending, outcomes, propose } = proposals();
  propose("a", 4, 2);
  pending.stop("n1");
  pending.stop("n1");
  assert.deepEqual(outcomes.get("a"), { kind: "unknown", code: "stopping", leaderId: "n1" });
});

// Rules: 47
test("PendingReads: a read is answered once its read index is both confirmed and applied (Diss. §6.4)", () => {
  const reads = new PendingReads();
  const answered: string[] = [];
  const add = (requestId: number): void => {
    reads.add(requestId, (outcome) => {
      answered.push(`${requestId}:${outcome.kind === "ready" ? outcome.appliedIndex : "failed"}`);
    });
  };
  for (const requestId of [1, 2, 3]) add(requestId);
  reads.resolveUpTo(9);
  assert.deepEqual(answered, [], "not confirmed yet");
  reads.confirm({ requestId: 1, readIndex: 12 });
  reads.confirm({ requestId: 2, readIndex: 10 });
  reads.resolveUpTo(11);
  assert.deepEqual(answered, ["2:11"]);
  reads.resolveUpTo(12);
  assert.deepEqual(answered, ["2:11", "1:12"]);
  reads.confirm({ requestId: 3, readIndex: 5 });
  reads.resolveUpTo(12);
  assert.deepEqual(answered, ["2:11", "1:12", "3:12"]);
});

test("PendingReads: an aborted read fails and says whether a leader is known", () => {
  const reads = new PendingReads();
  const outcomes: ReadOutcome[] = [];
  for (const requestId of [1, 2, 3]) reads.add(requestId, (outcome) => outcomes.push(outcome));
  reads.abort(1, null);
  reads.abort(2, "n2");
  reads.abort(2, "n2");
  reads.confirm({ requestId: 3, readIndex: 99 });
  reads.stop("n2");
  assert.deepEqual(outcomes, [
    { kind: "failed", code: "noLeader", leaderId: null },
    { kind: "failed", code: "leadershipLost", leaderId: "n2" },
    { kind: "failed", code: "stopping", leaderId: "n2" },
  ]);
});

test("PendingTransfers: reports whether a leadership transfer succeeded, failed or left no leader (Diss. §3.10)", () => {
  const transfers = new PendingTransfers(TIMEOUT_TICKS);
  const outcomes: TransferOutcome[] = [];
  const add = (): void => transfers.add("n2", 2, 0, (outcome) => outcomes.push(outcome));
  const leading = viewOf({ role: "leader", currentTerm: 2, leaderId: "n1", transferTarget: "n2" });
  add();
  transfers.settle(leading, 1);
  assert.equal(outcomes.length, 0);
  transfers.settle({ ...leading, transferTarget: null }, 2);
  add();
  transfers.settle(viewOf({ currentTerm: 3 }), 3);
  transfers.settle(viewOf({ currentTerm: 3, leaderId: "n2" }), 4);
  add();
  transfers.settle(viewOf({ currentTerm: 3 }), TIMEOUT_TICKS);
  add();
  transfers.stop("n2");
  assert.deepEqual(
    outcomes.map((outcome) => (outcome.kind === "moved" ? outcome.leaderId : outcome.code)),
    ["transferFailed", "n2", "noLeader", "stopping"],
  );
  assert.partialDeepStrictEqual(outcomes[0], {
    reason: "n2 has not taken over within an election timeout, but still may",
  });
  add();
  transfers.settle({ ...leading, currentTerm: 4, transferTarget: null }, 5);
  assert.partialDeepStrictEqual(outcomes.at(-1), {
    reason: "n2 did not take over, and the leader was elected again",
  });
});
