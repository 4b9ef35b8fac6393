import type { LogIndex, NodeId, NodeStatus } from "@quorate/wire";

import type { ClusterReport, NodeReport } from "./cluster-report.ts";
import { isChangeOver, leaderStatus } from "./member-progress.ts";
import { statusOf } from "./node-health.ts";

/**
 * Whether the leader has committed an entry of its own term: only from then on is its commit
 * index that of the cluster (Raft §5.4.2).
 */
function hasCommittedInItsTerm({
  currentTerm,
  commitIndex,
  lastLogIndex,
  logTail,
}: NodeStatus): boolean {
  const newestRun = logTail.at(-1);
  if (newestRun?.term !== currentTerm) return false;
  return commitIndex > lastLogIndex - newestRun.count;
}

function isFollowing(node: NodeReport, leader: NodeReport): boolean {
  return node.leaderId === leader.id && node.health !== "lagging";
}

/** How many entries a busy node may lack at any moment, or still have to apply. */
const IN_FLIGHT_MAX = 1_000;

/**
 * Whether each of these nodes follows the one leader and has all that it has committed. A node that
 * has just started knows its whole log at once, but applies it afterwards. Until then reads wait.
 */
export function haveCaughtUp(report: ClusterReport, ids: readonly NodeId[]): boolean {
  const { leader } = report;
  const status = leader === null ? null : statusOf(leader);
  if (leader === null || status === null || !hasCommittedInItsTerm(status)) return false;
  return report.nodes
    .filter((node) => ids.includes(node.id))
    .every((node) => {
      const unapplied = (node.commitIndex ?? 0) - (statusOf(node)?.lastApplied ?? 0);
      return isFollowing(node, leader) && node.behind === 0 && unapplied <= IN_FLIGHT_MAX;
    });
}

/**
 * Judges in several looks whether nodes have caught up. The goal is what was committed when a
 * leader was first seen, because clients may write all the time.
 */
export class CatchUp {
  #committed: LogIndex | null = null;

  /** Whether these nodes follow the leader, and have applied all that there was. */
  isDone({ leader, nodes }: ClusterReport, ids: readonly NodeId[]): boolean {
    const status = leader === null ? null : statusOf(leader);
    if (leader === null || status === null || !hasCommittedInItsTerm(status)) return false;
    const committed = (this.#committed ??= status.commitIndex);
    return nodes
      .filter((node) => ids.includes(node.id))
      .every((node) => {
        const applied = statusOf(node)?.lastApplied ?? 0;
        return isFollowing(node, leader) && applied >= committed;
      });
  }
}

/** Whether a node follows this leader and lacks no more than a busy one does at any moment. */
function isNearlyLevel(node: NodeReport, leader: NodeReport): boolean {
  const applied = statusOf(node)?.lastApplied ?? 0;
  const isNear = (leader.commitIndex ?? 0) - applied <= IN_FLIGHT_MAX;
  return node.leaderId === leader.id && isNear;
}

/**
 * Describes what moves while nodes start and catch up, if they lack much. A different text than
 * before means progress. Terms do not count, because they grow as long as nobody is elected. The
 * writes of clients do not count either.
 */
export function movesOf({ nodes, leader }: ClusterReport): string {
  const peers = leader === null ? [] : (statusOf(leader)?.peers ?? []);
  const behind = nodes.filter((node) => leader === null || !isNearlyLevel(node, leader));
  const moves = behind.map((node) => {
    const peer = peers.find(({ id }) => id === node.id);
    return [
      node.id,
      node.starting?.moves ?? null,
      node.lastLogIndex,
      node.commitIndex,
      statusOf(node)?.lastApplied ?? null,
      peer?.matchIndex ?? null,
      peer?.snapshotOffset ?? null,
    ];
  });
  return JSON.stringify(moves);
}

/**
 * Whether all members are up, follow one leader and know the same commit index, and no change of
 * members is under way.
 */
export function isSettled(report: ClusterReport): boolean {
  const members = report.nodes.filter((node) => node.memberRole !== null);
  const leader = leaderStatus(report);
  const isMoving =
    members.some(({ memberRole }) => memberRole === "staging") ||
    (leader !== null && !isChangeOver(leader));
  const ids = members.map((node) => node.id);
  return report.health === "healthy" && !isMoving && haveCaughtUp(report, ids);
}
