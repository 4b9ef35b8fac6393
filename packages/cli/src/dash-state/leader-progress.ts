import type { NodeStatus } from "@quorate/wire";
import { reportedTermAt } from "../cluster/health/log-tail.ts";

/**
 * Statuses are sampled at different times, so a follower can report more than its leader's last
 * status has. Only the leader creates and commits entries of its term, so it has come as far.
 */
export function withProvenProgress(status: NodeStatus, others: readonly NodeStatus[]): NodeStatus {
  const { role, clusterId, currentTerm: term } = status;
  if (role !== "leader") return status;
  const followers = others.filter((one) => one.lastLogTerm === term && one.clusterId === clusterId);
  const lastLogIndex = Math.max(status.lastLogIndex, ...followers.map((one) => one.lastLogIndex));
  const count = lastLogIndex - status.lastLogIndex;
  const extended = {
    ...status,
    lastLogIndex,
    ...(count > 0 ? { lastLogTerm: term, logTail: [...status.logTail, { term, count }] } : {}),
  };
  // A follower may know of commits by an earlier or a later leader that this one has not heard of.
  const commits = followers
    .filter(({ currentTerm }) => currentTerm === term)
    .map(({ commitIndex }) => commitIndex)
    .filter((index) => reportedTermAt(extended, index) === term);
  return { ...extended, commitIndex: Math.max(status.commitIndex, ...commits) };
}
