import { isChangeComplete, type LogIndex, type NodeId, type NodeStatus } from "@quorate/wire";

import type { ClusterReport, NodeReport } from "./report-types.ts";
import { isRedacted, leaderStatus, statusOf } from "./node-health.ts";

/**
 * Whether the leader has committed an entry of its own term. Until it has, its commit index may be
 * behind the cluster's (Raft §5.4.2).
 */
export function hasCommittedInItsTerm(status: NodeStatus): boolean {
  // Nodes hide the terms of their log entries from a user without the `monitor` role. Return true
  // for such a user, because callers that wait for this condition would otherwise wait forever.
  if (isRedacted(status)) return true;
  const { currentTerm, commitIndex, lastLogIndex, logTail } = status;
  const lastTermEntries = logTail.at(-1);
  // No entries follow the snapshot. A snapshot holds only committed entries, so it is enough to
  // check the term of its last entry.
  if (lastTermEntries === undefined) return lastLogIndex > 0 && status.lastLogTerm === currentTerm;
  if (lastTermEntries.term !== currentTerm) return false;
  return commitIndex > lastLogIndex - lastTermEntries.count;
}

function isFollowing(node: NodeReport, leader: NodeReport): boolean {
  return node.leaderId === leader.id && node.health !== "lagging";
}

/**
 * Whether the nodes in `ids` are back in the cluster. Those nodes must reply to status requests, no
 * link may be broken, and every replying member must follow the leader. If the cluster has no
 * quorum to elect a leader, the replies alone are enough.
 */
export function haveRejoined(
  { nodes, leader, health, brokenLinks }: ClusterReport,
  ids: readonly NodeId[],
): boolean {
  if (nodes.some(({ id, role }) => role === null && ids.includes(id))) return false;
  if (leader === null) return health === "noQuorum";
  const isWorking = (node: NodeReport): boolean =>
    (node.health === "ok" || node.health === "app failing") &&
    node.term === leader.term &&
    (node === leader || node.role === "follower");
  const replying = nodes.filter(({ role, memberRole }) => role !== null && memberRole !== null);
  return brokenLinks.length === 0 && replying.every(isWorking);
}

/** How many entries a node may lag behind the commit index under normal load. */
const NORMAL_LAG_MAX_ENTRIES = 1_000;

/**
 * Whether each of these nodes follows the leader, has all committed entries, and has applied nearly
 * all of them. Having the entries is not enough: a restarted node finds its whole log on disk, but
 * cannot serve reads until it has applied that log.
 */
export function haveCaughtUp(report: ClusterReport, ids: readonly NodeId[]): boolean {
  const { leader } = report;
  const status = leader === null ? null : statusOf(leader);
  if (leader === null || status === null || !hasCommittedInItsTerm(status)) return false;
  return report.nodes
    .filter((node) => ids.includes(node.id))
    .every((node) => {
      const unapplied = (node.commitIndex ?? 0) - (statusOf(node)?.lastApplied ?? 0);
      return (
        isFollowing(node, leader) && node.commitLag === 0 && unapplied <= NORMAL_LAG_MAX_ENTRIES
      );
    });
}

/**
 * Tracks, across successive reports, whether nodes have caught up. The commit index keeps growing
 * while clients write. The nodes therefore only have to reach a fixed target: the commit index in
 * the first report with an established leader.
 */
export class CatchUpTracker {
  #targetIndex: LogIndex | null = null;

  /** Whether these nodes follow the leader and have applied the log up to the target. */
  isDone({ leader, nodes }: ClusterReport, ids: readonly NodeId[]): boolean {
    const status = leader === null ? null : statusOf(leader);
    if (leader === null || status === null || !hasCommittedInItsTerm(status)) return false;
    const targetIndex = (this.#targetIndex ??= status.commitIndex);
    return nodes
      .filter((node) => ids.includes(node.id))
      .every((node) => {
        const applied = statusOf(node)?.lastApplied ?? 0;
        return isFollowing(node, leader) && applied >= targetIndex;
      });
  }
}

/** Whether a node follows this leader and is no further behind than is normal under load. */
function isNearlyCaughtUp(node: NodeReport, leader: NodeReport): boolean {
  const applied = statusOf(node)?.lastApplied ?? 0;
  const isNear = (leader.commitIndex ?? 0) - applied <= NORMAL_LAG_MAX_ENTRIES;
  return node.leaderId === leader.id && isNear;
}

/**
 * A string that changes whenever a node that is starting or far behind makes progress. It omits
 * terms, which also grow while elections fail. It also omits nodes that are nearly caught up, whose
 * indexes change with every client write.
 */
export function progressFingerprint({ nodes, leader }: ClusterReport): string {
  const peers = leader === null ? [] : (statusOf(leader)?.peers ?? []);
  const nodesBehind = nodes.filter((node) => leader === null || !isNearlyCaughtUp(node, leader));
  const positions = nodesBehind.map((node) => {
    const peer = peers.find(({ id }) => id === node.id);
    return [
      node.id,
      node.startProgress?.moves ?? null,
      node.lastLogIndex,
      node.commitIndex,
      statusOf(node)?.lastApplied ?? null,
      peer?.matchIndex ?? null,
      peer?.snapshotOffset ?? null,
    ];
  });
  return JSON.stringify(positions);
}

/**
 * Whether all members are up, follow one leader and have the same commit index, and no membership
 * change is in progress.
 */
export function isSettled(report: ClusterReport): boolean {
  const members = report.nodes.filter((node) => node.memberRole !== null);
  const leader = leaderStatus(report);
  const isChanging =
    members.some(({ memberRole }) => memberRole === "staging") ||
    (leader !== null && !isChangeComplete(leader));
  const ids = members.map((node) => node.id);
  return report.health === "healthy" && !isChanging && haveCaughtUp(report, ids);
}
