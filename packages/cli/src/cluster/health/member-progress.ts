import { isChangeComplete, type NodeId, type NodeStatus } from "@quorate/wire";

import { describeCatchUp } from "./catch-up.ts";
import type { ClusterReport } from "./report-types.ts";

/** A new member's progress towards becoming a voter, according to the leader. */
export type Admission =
  | { readonly kind: "voter" }
  /** It is catching up. Example of `progress`: `catch-up round 2: 1200 of 3400 entries`. */
  | { readonly kind: "staging"; readonly progress: string }
  /** It was too slow or silent to be promoted, so it replicates the log without a vote. */
  | { readonly kind: "learner" }
  | { readonly kind: "notMember" };

/** The leader's status; null if there is no leader. */
export function leaderStatus(report: ClusterReport): NodeStatus | null {
  const answer = report.leader?.answer;
  return answer?.kind === "answered" ? answer.status : null;
}

/** The progress of a newly added member; null while there is no leader. */
export function admissionOf(report: ClusterReport, id: NodeId): Admission | null {
  const leader = leaderStatus(report);
  if (leader === null) return null;
  switch (leader.members.find((member) => member.id === id)?.role) {
    case "voter":
      return isChangeComplete(leader)
        ? { kind: "voter" }
        : { kind: "staging", progress: "caught up; its promotion is being committed" };
    case "staging":
      return { kind: "staging", progress: describeCatchUp(leader, id) };
    case "learner":
      return { kind: "learner" };
    case "leaving":
    case undefined:
      return { kind: "notMember" };
  }
}

/** Whether a leader other than this node has committed a configuration without it. */
export function isRemoved(report: ClusterReport, id: NodeId): boolean {
  const leader = leaderStatus(report);
  if (leader === null || leader.nodeId === id) return false;
  const isNamed = leader.members.some((member) => member.id === id);
  return !isNamed && isChangeComplete(leader);
}
