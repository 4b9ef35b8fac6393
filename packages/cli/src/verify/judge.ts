import type { Verdict } from "@quorate/checker";

import type { Comparison, ReadBack } from "./final-state.ts";
import type { FaultRecord } from "./nemesis.ts";
import type { WorkloadCounts } from "./workload.ts";

/** Everything that a run observed. */
export interface Evidence {
  readonly verdict: Verdict;
  readonly readBack: ReadBack;
  readonly comparison: Comparison;
  /** The names of the requested fault kinds. */
  readonly faultsWanted: readonly string[];
  readonly faults: readonly FaultRecord[];
  readonly counts: WorkloadCounts;
  /** How long the workload ran. */
  readonly workloadMs: number;
  /** A run with fewer successful operations per second is inconclusive. */
  readonly okPerSecondMin: number;
}

/**
 * - `notLinearizable`, `undecided`: the checker found a violation, or reached no verdict.
 * - `lost`: an acknowledged write is gone.
 * - `diverged`: two nodes have different states at the same applied index.
 * - `notServing`, `notLevel`: reads failed, or nodes did not catch up, after faults were healed.
 * - `faultMissing`: a requested fault never took effect.
 * - `tooFew`: too few operations succeeded.
 */
export type ProblemCode =
  | "notLinearizable"
  | "undecided"
  | "lost"
  | "diverged"
  | "notServing"
  | "notLevel"
  | "faultMissing"
  | "tooFew";

/** A reason why a run failed. */
export interface Problem {
  readonly code: ProblemCode;
  readonly text: string;
}

const LOSSES_SHOWN = 5;

/** Lists all problems with the cluster or with the run itself. The run passes if there are none. */
export function judge(evidence: Evidence): Problem[] {
  return [
    ...problemsOfHistory(evidence.verdict),
    ...problemsOfState(evidence),
    ...problemsOfFaults(evidence),
    ...problemsOfThroughput(evidence),
  ];
}

function problemsOfHistory(verdict: Verdict): Problem[] {
  switch (verdict.kind) {
    case "linearizable":
      return [];
    case "violation":
      return [{ code: "notLinearizable", text: verdict.explanation }];
    case "unknown":
    case "void":
      return [{ code: "undecided", text: verdict.explanation }];
  }
}

function problemsOfState({ readBack, comparison }: Evidence): Problem[] {
  const problems = readBack.losses
    .slice(0, LOSSES_SHOWN)
    .map(({ key, explanation }): Problem => ({ code: "lost", text: `${key}: ${explanation}` }));
  const more = readBack.losses.length - LOSSES_SHOWN;
  if (more > 0) problems.push({ code: "lost", text: `and likewise for ${more} more keys` });
  const { unread } = readBack;
  if (unread.length > 0) {
    problems.push({
      code: "notServing",
      text: `${unread.length} keys could not be read at the end`,
    });
  }
  if (comparison.kind === "diverged") {
    problems.push({ code: "diverged", text: comparison.explanation });
  } else if (comparison.kind === "unsettled") {
    problems.push({
      code: "notLevel",
      text: `the nodes had not all caught up at the end: ${comparison.explanation}`,
    });
  }
  return problems;
}

function problemsOfFaults({ faultsWanted, faults }: Evidence): Problem[] {
  const missing = faultsWanted.flatMap((kind): Problem[] => {
    const tried = faults.filter((record) => record.kind === kind);
    if (tried.some(({ event }) => event.kind === "happened")) return [];
    const why = tried.map(({ event }) => (event.kind === "missed" ? event.why : "")).at(-1);
    const text = `${kind} never happened: ${why ?? "the run ended first"}`;
    return [{ code: "faultMissing", text }];
  });
  const stuck = faults.flatMap(({ event, heldMs, levelAfterMs }): Problem[] =>
    event.kind === "happened" && heldMs !== null && levelAfterMs === null
      ? [
          {
            code: "notLevel",
            text: `the cluster did not recover after this fault was healed: ${event.text}`,
          },
        ]
      : [],
  );
  return [...missing, ...stuck];
}

function problemsOfThroughput({ counts, workloadMs, okPerSecondMin }: Evidence): Problem[] {
  const perSecond = (counts.ok * 1_000) / workloadMs;
  if (perSecond >= okPerSecondMin) return [];
  const text = `${perSecond.toFixed(1)} operations per second are too few for a meaningful check`;
  return [{ code: "tooFew", text: `${text}: at least ${okPerSecondMin} are needed` }];
}
