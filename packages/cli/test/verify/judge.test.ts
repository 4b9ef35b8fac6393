import assert from "node:assert/strict";
import { test } from "node:test";

import type { HistoryCounts, Verdict } from "@quorate/checker";

import { type Evidence, findProblems } from "../../src/verify/verify-run.ts";
import type { FaultRecord } from "../../src/verify/nemesis.ts";

const COUNTS: HistoryCounts = {
  operations: 1,
  completed: 1,
  failed: 0,
  indeterminate: 0,
  watches: 0,
  keys: 1,
  partitions: 1,
};

const LINEARIZABLE: Verdict = {
  kind: "linearizable",
  tier: "witness",
  counts: COUNTS,
  decidedBy: { witness: 1 },
  steps: 1,
};

const KILLED: FaultRecord = {
  kind: "kill",
  event: { kind: "happened", shape: "leader", nodes: ["n1"], text: "killed n1", proof: "gone" },
  atMs: 1,
  durationMs: 1,
  writesResumedAfterMs: 1,
  caughtUpAfterMs: 1,
};

const PASSED: Evidence = {
  verdict: LINEARIZABLE,
  readBack: { losses: [], unread: [] },
  comparison: { kind: "equal", lastApplied: 9, revision: 8 },
  requestedFaults: ["kill"],
  faults: [KILLED],
  counts: { operations: 100, ok: 100, failed: 0, unknown: 0 },
  workloadMs: 1_000,
  okPerSecondMin: 10,
};

function codes(changes: Partial<Evidence>): string[] {
  return findProblems({ ...PASSED, ...changes }).map(({ code }) => code);
}

test("quorate verify: a run without any problem passes", () => assert.deepEqual(codes({}), []));

test("quorate verify: a run fails if its history is not linearizable or is undecided", () => {
  const unknown: Verdict = {
    kind: "unknown",
    why: "time",
    explanation: "e",
    keys: [],
    counts: COUNTS,
  };
  const empty: Verdict = {
    kind: "void",
    reason: "empty",
    explanation: "e",
    operations: [],
    counts: COUNTS,
  };
  const violation: Verdict = {
    kind: "violation",
    tier: "search",
    problem: "notLinearizable",
    keys: ["k"],
    window: [],
    writers: [],
    culprit: null,
    explanation: "e",
    counts: COUNTS,
  };
  assert.deepEqual(codes({ verdict: unknown }), ["undecided"]);
  assert.deepEqual(codes({ verdict: empty }), ["undecided"]);
  assert.deepEqual(codes({ verdict: violation }), ["notLinearizable"]);
});

test("quorate verify: a run fails on lost writes, unreadable keys or diverged nodes", () => {
  const losses = Array.from({ length: 7 }, (_unused, at) => ({ key: `k${at}`, explanation: "e" }));
  const problems = findProblems({ ...PASSED, readBack: { losses, unread: ["k9"] } });
  assert.deepEqual(
    problems.map(({ code }) => code),
    [...Array.from({ length: 6 }, () => "lost"), "notServing"],
  );
  assert.match(problems[5]?.text ?? "", /2 more keys/u);
  assert.deepEqual(codes({ comparison: { kind: "diverged", explanation: "e" } }), ["diverged"]);
  assert.deepEqual(codes({ comparison: { kind: "unsettled", explanation: "e" } }), ["notLevel"]);
});

test("quorate verify: a run fails with a reason if a requested fault never took effect", () => {
  const missed = {
    ...KILLED,
    kind: "pause",
    event: { kind: "missed", shape: "leader", why: "there is currently no leader" },
  } as const;
  const requestedFaults = ["kill", "pause", "partition"];
  const problems = findProblems({ ...PASSED, requestedFaults, faults: [KILLED, missed] });
  assert.deepEqual(
    problems.map(({ code, text }) => `${code}: ${text}`),
    [
      "faultMissing: pause never happened: there is currently no leader",
      "faultMissing: partition never happened: the run ended first",
    ],
  );
});

test("quorate verify: a run fails if nodes do not catch up after a fault, or if too few operations succeed", () => {
  assert.deepEqual(codes({ faults: [{ ...KILLED, caughtUpAfterMs: null }] }), ["notLevel"]);
  assert.deepEqual(codes({ workloadMs: 10_001 }), ["tooFew"]);
  assert.deepEqual(codes({ workloadMs: 10_000 }), []);
});
