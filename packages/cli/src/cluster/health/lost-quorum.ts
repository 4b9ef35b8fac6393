/*
 * Detects that the quorum depends on members that may be permanently lost, and adjusts the report's
 * advice for that case.
 */
import type { NodeId, NodeStatus } from "@quorate/wire";

import { statusOf } from "./node-health.ts";
import type { NodeReport } from "./report-types.ts";
import { tolerableFailures } from "./safe-losses.ts";

/**
 * Whether the node is participating in the cluster, or a command on this machine can bring it back
 * with its data.
 */
function isRecoverable(node: NodeReport): boolean {
  const { health, role, localState } = node;
  if (health === "refused") return !hasWrongData(node);
  if (health === "lost data" || health === "replaced") return false;
  return role !== null || localState !== null || health === "starting";
}

/**
 * Whether the node is refused because it runs on the wrong data directory. `exclusion` is set if
 * the directory is a copy. Peers answer `wrongIncarnation` if they know this member by a different
 * directory.
 */
function hasWrongData(node: NodeReport): boolean {
  const { exclusion = null, peers = [] } = statusOf(node) ?? {};
  return exclusion !== null || peers.some(({ refusalCode }) => refusalCode === "wrongIncarnation");
}

/**
 * Whether too few voters are running or recoverable to form a quorum. `voterSets` are the voter sets
 * that each need a majority: one normally, and two during joint consensus.
 */
export function isQuorumLost(
  voterSets: readonly (readonly NodeId[])[],
  nodes: readonly NodeReport[],
): boolean {
  // If no node answers, wrong addresses or credentials are more likely than a lost quorum.
  if (nodes.every(({ role, health }) => role === null && health !== "lost data")) return false;
  const available = nodes.filter(isRecoverable).map(({ id }) => id);
  return tolerableFailures(voterSets, available) < 0;
}

/**
 * Removes the advice to replace the member from a node's note. That advice is useless if the quorum
 * is lost, and misleading if nodes of several clusters have replied (`hasMixedClusters`).
 */
export function withoutReplaceAdvice(node: NodeReport, hasMixedClusters: boolean): NodeReport {
  if (node.health === "lost data") return { ...node, note: "its data is gone" };
  const mayAdviseReplace =
    node.health === "refused"
      ? hasMixedClusters || hasWrongData(node)
      : node.waiting?.needsOperator === true;
  return mayAdviseReplace ? { ...node, note: withoutRemedy(node.note) } : node;
}

/** Strips the advice from a connection refusal, which a node's status formats as `message; remedy`. */
export function withoutRemedy(refusal: string): string {
  return refusal.split("; ", 1).join("");
}

/**
 * Marks a local node that `quorate recover` has dropped from the membership. The node is still in
 * the local cluster's node list, but can be neither started nor replaced, only removed. A non-empty
 * `leader.replaces` shows that a recovery or restore has replaced an earlier cluster.
 */
export function markIfDroppedByRecovery(node: NodeReport, leader: NodeStatus | null): NodeReport {
  const isDown = node.localState === "down" && node.health !== "replaced";
  if (!isDown || node.memberRole !== null || (leader?.replaces ?? []).length === 0) return node;
  return {
    ...node,
    note: `not a member: quorate remove-node ${node.id}`,
    isDroppedByRecovery: true,
  };
}
