/*
 * Detects, for the cluster health report, that no quorum can form without members that may be
 * permanently lost. Adjusts the report's advice to the operator in that case.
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
  if (health === "refused") return !hasWrongDataDirectory(node);
  if (health === "lost data" || health === "replaced" || health === "damaged log") return false;
  return role !== null || localState !== null || health === "starting";
}

/**
 * Whether the node's peers refuse its connections because it runs on the wrong data directory. The
 * node's status shows this in one of two ways:
 * - `exclusion` is set: the directory was detected to be a copy.
 * - A peer answered `wrongIncarnation`: the peer has recorded a different data directory for this
 * member.
 */
function hasWrongDataDirectory(node: NodeReport): boolean {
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

/** False if the quorum is lost to damaged logs alone. */
export function isAnyMissing(nodes: readonly NodeReport[]): boolean {
  return nodes.some((node) => node.health !== "damaged log" && !isRecoverable(node));
}

/**
 * The note that the report shows for a node may advise replacing that member. This function removes
 * the advice. The advice is useless if the quorum is lost, and misleading if the nodes that replied
 * belong to different clusters (`hasMixedClusters`).
 */
export function withoutReplaceAdvice(node: NodeReport, hasMixedClusters: boolean): NodeReport {
  if (node.health === "lost data") return { ...node, note: "its data is gone" };
  const mayAdviseReplace =
    node.health === "refused"
      ? hasMixedClusters || hasWrongDataDirectory(node)
      : node.waiting?.needsOperator === true;
  return mayAdviseReplace ? { ...node, note: withoutRemedy(node.note) } : node;
}

/**
 * A node's status describes a refused connection as `message; suggested fix`. Returns only the
 * message.
 */
export function withoutRemedy(refusal: string): string {
  return refusal.split("; ", 1).join("");
}

/**
 * Marks a local node that `quorate recover` has dropped from the membership. The node is still in
 * the local cluster's node list, but it cannot be started or replaced, only removed.
 *
 * `leader.replaces` lists the ids that the cluster had before each recovery or restore. If the list
 * is empty, no recovery has happened.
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
