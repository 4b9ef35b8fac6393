import type { Comparison, Loss, WorkloadCounts } from "@quorate/cli/verify";
import type { FaultRecord } from "./fault-log.ts";
import type { Fault } from "./faults/fault.ts";
import type { CheckedSegment } from "./segmented-load.ts";
import { findUnfiredFaults } from "./unfired-faults.ts";

/** A requested fault, and why it is impossible here, or null. */
export interface RequestedFault {
  readonly fault: Pick<Fault, "kind" | "shape">;
  readonly impossible: string | null;
}

/** The observations of a run. */
export interface ChaosEvidence {
  readonly seed: number;
  readonly nodes: number;
  readonly network: string;
  readonly wanted: readonly RequestedFault[];
  readonly records: readonly FaultRecord[];
  /** Failures of the cluster, and unexpected exits. */
  readonly problems: readonly string[];
  readonly segments: readonly CheckedSegment[];
  readonly counts: WorkloadCounts;
  /** The subset of `counts` that went through etcd's API. */
  readonly etcdCounts: Pick<WorkloadCounts, "operations" | "ok">;
  /** Null if the run ended before the final checks. */
  readonly final: {
    readonly losses: readonly Loss[];
    readonly unread: number;
    readonly comparison: Comparison;
  } | null;
  /** How long the clients worked, in ms. */
  readonly workedMs: number;
  /** The longest time without an acknowledged write, in ms. */
  readonly longestGapMs: number;
}

/** A run with fewer checked operations per second proves too little. */
const OPERATIONS_PER_SECOND_MIN = 10;
/**
 * The required success rate is low, because a node that is down fails calls far faster than the
 * others serve them.
 */
const ETCD_OK_FRACTION_MIN = 0.1;
const LOSSES_SHOWN = 5;

/** The reasons why the run failed. Empty if it passed. */
export function findProblems(evidence: ChaosEvidence): string[] {
  return [
    ...evidence.problems,
    ...historyProblems(evidence),
    ...finalProblems(evidence),
    ...coverageProblems(evidence),
  ];
}

/** The number of completed operations in linearizable histories. */
export function checkedOperations({ segments }: Pick<ChaosEvidence, "segments">): number {
  return segments.reduce(
    (sum, { verdict }) => sum + (verdict.kind === "linearizable" ? verdict.counts.completed : 0),
    0,
  );
}

function historyProblems({ segments }: ChaosEvidence): string[] {
  return segments.flatMap(({ number, verdict, path }) => {
    if (verdict.kind === "linearizable") return [];
    return [`${verdict.kind} history in minute ${number}: ${verdict.explanation} (${path})`];
  });
}

function finalProblems({ final }: ChaosEvidence): string[] {
  if (final === null) return ["the run ended before the nodes could be compared"];
  const { losses, unread, comparison } = final;
  const lost = losses
    .slice(0, LOSSES_SHOWN)
    .map(({ key, explanation }) => `lost: ${key}: ${explanation}`);
  if (losses.length > LOSSES_SHOWN) lost.push(`lost: ${losses.length - LOSSES_SHOWN} keys more`);
  if (unread > 0) lost.push(`${unread} keys could not be read after the final heal`);
  if (comparison.kind !== "equal") {
    lost.push(`nodes are ${comparison.kind} after the final heal: ${comparison.explanation}`);
  }
  return lost;
}

/** A run that tested too little fails. */
function coverageProblems(evidence: ChaosEvidence): string[] {
  const possible = evidence.wanted.flatMap(({ fault, impossible }) =>
    impossible === null ? fault : [],
  );
  const { ofSilentKinds, shapes } = findUnfiredFaults(possible, evidence.records);
  const unfired = new Set(ofSilentKinds.map(({ kind }): string => kind));
  for (const { kind, shape } of shapes) unfired.add(`${kind} ${shape}`);
  const vacuous = [...unfired].map((name) => `vacuous: ${name} never took effect`);
  if (evidence.records.every(({ outcome }) => outcome.kind !== "fired")) {
    vacuous.push("vacuous: no fault took effect");
  }
  const perSecond = (checkedOperations(evidence) * 1000) / Math.max(1, evidence.workedMs);
  if (perSecond < OPERATIONS_PER_SECOND_MIN) {
    vacuous.push(`vacuous: only ${perSecond.toFixed(1)} checked operations a second`);
  }
  const { operations, ok } = evidence.etcdCounts;
  if (ok < operations * ETCD_OK_FRACTION_MIN) {
    vacuous.push(`vacuous: only ${ok} of ${operations} operations through etcd's API succeeded`);
  }
  return vacuous;
}
