/* Adjusts a report for the case that a quorum needs members that may be permanently lost. */
import type { NodeId, NodeStatus } from "@quorate/wire";

import { statusOf } from "./node-health.ts";
import type { NodeReport } from "./report-types.ts";
import { safeLosses } from "./safe-losses.ts";

/** Whether the node takes part now, or a command on this machine can bring it back with its data. */
function isRecoverable(node: NodeReport): boolean {
  const { health, role, localState } = node;
  if (health === "refused") return !hasWrongData(node);
  if (health === "lost data" || health === "replaced") return false;
  return role !== null || localState !== null || health === "starting";
}

function hasWrongData(node: NodeReport): boolean {
  const { exclusion = null, peers = [] } = statusOf(node) ?? {};
  return exclusion !== null || peers.some(({ refusalCode }) => refusalCode === "wrongIncarnation");
}

/** `groups` are the sets of voters that each need a majority. */
export function isQuorumLost(
  groups: readonly (readonly NodeId[])[],
  nodes: readonly NodeReport[],
): boolean {
  // If nothing answers, the addresses or the credentials are the likelier cause.
  if (nodes.every(({ role, health }) => role === null && health !== "lost data")) return false;
  const available = nodes.filter(isRecoverable).map(({ id }) => id);
  return safeLosses(groups, available) < 0;
}

/**
 * Removes the advice to replace the member, for a cluster in which no member can or should be
 * replaced.
 */
export function withoutReplaceAdvice(node: NodeReport, isMixed: boolean): NodeReport {
  if (node.health === "lost data") return { ...node, note: "its data is gone" };
  const mayAdviseReplace =
    node.health === "refused"
      ? isMixed || hasWrongData(node)
      : node.waiting?.needsOperator === true;
  return mayAdviseReplace ? { ...node, note: withoutRemedy(node.note) } : node;
}

/** A status gives a refusal as `message; remedy`. */
export function withoutRemedy(refusal: string): string {
  return refusal.split("; ", 1).join("");
}

/** A lost member stays in a local cluster's list after a recovery, but can be neither started nor replaced. */
export function markIfLeftOut(node: NodeReport, leader: NodeStatus | null): NodeReport {
  const isDown = node.localState === "down" && node.health !== "replaced";
  if (!isDown || node.memberRole !== null || (leader?.replaces ?? []).length === 0) return node;
  return { ...node, note: `not a member: quorate remove-node ${node.id}`, isLeftOut: true };
}
