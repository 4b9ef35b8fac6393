import { isChangeComplete, type LogIndex, type NodeStatus } from "@quorate/wire";

import { hasCommittedInItsTerm } from "./cluster-progress.ts";
import { findRestartBlockers } from "./findings.ts";
import { leaderStatus, statusOf } from "./node-health.ts";
import type { ClusterReport } from "./report-types.ts";

/**
 * Decides whether a rolling restart may go on to the next node. Call `blockers` with each new
 * cluster report. A restart is safe once every member works, has caught up, and could take part in
 * an election. Health warnings do not block it, because a restart is often their remedy.
 */
export class RestartCheck {
  /**
   * The index that every member must reach to count as caught up. It is set to the leader's commit
   * index when a report first shows no faults, and is cleared by any fault. It does not follow
   * later commits, because under load the members would never all reach a moving target.
   */
  #targetIndex: LogIndex | null = null;

  /** What makes a restart unsafe now. Empty if it is safe. */
  blockers(report: ClusterReport): string[] {
    const leader = leaderStatus(report);
    const members = report.nodes
      .filter(({ memberRole }) => memberRole !== null)
      .flatMap((node) => statusOf(node) ?? []);
    const faults = findRestartBlockers(report);
    if (leader === null) faults.push("there is no leader");
    else if (faults.length === 0) {
      faults.push(...pendingLeaderWork(leader), ...missingVoterLinks(members, leader));
    }
    if (leader === null || faults.length > 0) {
      this.#targetIndex = null;
      return faults;
    }
    const targetIndex = (this.#targetIndex ??= leader.commitIndex);
    return members.flatMap(({ nodeId, lastApplied }) => {
      const replicatedIndex =
        leader.peers.find(({ id }) => id === nodeId)?.matchIndex ?? targetIndex;
      const reachedIndex = Math.min(replicatedIndex, lastApplied);
      return reachedIndex < targetIndex
        ? [`${nodeId} is catching up: entry ${reachedIndex} of ${targetIndex}`]
        : [];
    });
  }
}

function pendingLeaderWork(leader: NodeStatus): string[] {
  if (!hasCommittedInItsTerm(leader)) {
    return [`${leader.nodeId} has committed nothing since its election`];
  }
  const isMembershipChanging =
    !isChangeComplete(leader) || leader.members.some(({ role }) => role === "staging");
  return isMembershipChanging ? ["a change of members is in progress"] : [];
}

/**
 * Lists missing connections between voters. The health report ignores missing connections on a node
 * that has just started, but this check does not. The leader may be restarted next, and the other
 * voters must then reach each other to hold an election.
 */
function missingVoterLinks(members: readonly NodeStatus[], leader: NodeStatus): string[] {
  const voters = new Set(leader.members.filter(({ voter }) => voter).map(({ id }) => id));
  return members
    .filter(({ nodeId }) => voters.has(nodeId))
    .flatMap(({ nodeId, peers }) =>
      peers
        .filter(({ id, connected }) => !connected && voters.has(id))
        .map(({ id }) => `${nodeId} has no connection to ${id} yet`),
    );
}
