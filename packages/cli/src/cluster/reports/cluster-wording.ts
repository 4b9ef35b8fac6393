import type { ClusterReport } from "../health/report-types.ts";
import { cannotParticipate } from "../health/node-health.ts";
import { votingGroups } from "../health/safe-losses.ts";
import { isRecovering, otherNodesFlag } from "../health/missing-nodes.ts";

/**
 * Describes how many voters are up, followed by any other count that affects the quorum. For
 * example, `3/3 up, 2 on one side` means that the largest side of a partition has 2 voters.
 */
function describeVoterCounts({
  upVoterCount,
  voterCount,
  votersOnLargestSide,
  members,
  nodes,
}: ClusterReport): string {
  const [voters = [], oldVoters] = votingGroups(members);
  const blockedVoters = nodes.filter((node) => cannotParticipate(node) && voters.includes(node.id));
  const blockedReason = blockedVoters.every(({ health }) => health === "disk full")
    ? "out of space"
    : "cannot vote";
  const lagging = nodes.filter(({ health }) => health === "lagging");
  const oldVotersUp = nodes.filter(
    ({ id, role }) => role !== null && oldVoters?.includes(id) === true,
  );
  return [
    `${upVoterCount}/${voterCount} up`,
    ...(votersOnLargestSide < upVoterCount ? [`${votersOnLargestSide} on one side`] : []),
    ...(blockedVoters.length > 0 ? [`${blockedVoters.length} ${blockedReason}`] : []),
    ...(lagging.length > 0 ? [`${lagging.length} lagging`] : []),
    ...(oldVoters === undefined
      ? []
      : [`${oldVotersUp.length}/${oldVoters.length} of the old voters`]),
  ].join(", ");
}

/**
 * Describes how many more failures the cluster tolerates (`failureTolerance`, negative without a
 * quorum). For example: `2/3 up; tolerates no failure`.
 */
export function describeFaultTolerance(report: ClusterReport): string {
  const { quorum, failureTolerance, members } = report;
  const voterCounts = describeVoterCounts(report);
  const quorumSizePhrase = quorum === 1 ? "1 is" : `${quorum} are`;
  const quorumPhrase =
    votingGroups(members).length > 1 ? "a majority of both sets is" : quorumSizePhrase;
  // A degraded cluster with full disks still commits deletes, so do not report "no quorum".
  const hasFullDisk =
    report.health === "degraded" && report.nodes.some(({ health }) => health === "disk full");
  if (failureTolerance < 0 && hasFullDisk) {
    return `${voterCounts}, ${quorumPhrase} needed to add data`;
  }
  if (failureTolerance < 0) return `${voterCounts}, ${quorumPhrase} needed: no quorum`;
  if (failureTolerance === 0) return `${voterCounts}; tolerates no failure`;
  if (failureTolerance === 1) return `${voterCounts}; one more loss is safe`;
  return `${voterCounts}; ${failureTolerance} more losses are safe`;
}

/** A summary of the cluster's health. `sign` is a status icon, which is readable without colour. */
export function describeHealth(report: ClusterReport): { sign: "✓" | "!" | "✗"; text: string } {
  const details = [describeFaultTolerance(report), ...report.reasons]
    .map((text) => `${text}.`)
    .join(" ");
  const leaderText = `leader ${report.leader?.id ?? "-"}, term ${report.term ?? "-"}`;
  switch (report.health) {
    case "healthy":
      return { sign: "✓", text: `healthy: ${leaderText}. ${details}` };
    case "degraded":
      return { sign: "!", text: `degraded: ${leaderText}. ${details}` };
    case "noLeader":
      return { sign: "!", text: `${describeNoLeader(report)}. ${details}` };
    case "noQuorum":
      return { sign: "✗", text: `nothing can be committed: ${details}` };
    case "waiting":
      return { sign: "!", text: describeWaiting(report) };
    case "unreachable":
      if (otherNodesFlag(report) !== null) {
        return { sign: "✗", text: "other nodes run on this cluster's ports." };
      }
      return report.nodes.some(({ health }) => health === "starting")
        ? { sign: "!", text: "no node answers yet: the nodes are starting." }
        : { sign: "✗", text: "no node answers." };
  }
}

/**
 * Whether the cluster is waiting for `quorate init`: none of the nodes that reply has any data, or
 * knows of an existing cluster.
 */
export function isUninitialized({ health, nodes }: ClusterReport): boolean {
  return (
    health === "waiting" &&
    !isRecovering(nodes) &&
    nodes.every(({ waiting }) => (waiting?.reason ?? "init") === "init")
  );
}

function describeWaiting(report: ClusterReport): string {
  if (isRecovering(report.nodes)) return "a recovery has begun, and has not finished.";
  const summary = isUninitialized(report) ? "waiting for quorate init" : "no member answers";
  return `${summary}: ${report.reasons.join("; ")}.`;
}

/**
 * Explains why no leader was found. Either an election is in progress, or the followers still have
 * a leader that the CLI cannot reach.
 */
function describeNoLeader({ nodes }: ClusterReport): string {
  const replying = nodes.filter(({ role }) => role !== null);
  const unreachableLeader = nodes.find(
    ({ id, health }) =>
      health === "unreachable" &&
      replying.every(({ role, leaderId }) => role === "follower" && leaderId === id),
  );
  return unreachableLeader === undefined
    ? "no leader: an election is in progress"
    : `the leader is unreachable from here: the other nodes still follow ${unreachableLeader.id}`;
}
