/* What changes in a report once no quorum can be had without members that may be gone for good. */
import type { NodeId, NodeStatus } from "@quorate/wire";

import { statusOf } from "./node-health.ts";
import type { NodeReport } from "./report-types.ts";
import { safeLosses } from "./safe-losses.ts";

const REPLACE = "quorate member replace";

/** Whether the node takes part now, or a command on this machine can bring it back with its data. */
function isWithinReach(node: NodeReport): boolean {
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
  const available = nodes.filter(isWithinReach).map(({ id }) => id);
  return safeLosses(groups, available) < 0;
}

/** A replacement is a membership change, which cannot be committed without a quorum. */
export function withoutReplacements(text: string): string {
  if (!text.includes(REPLACE)) return text;
  const [fact = "", ...rest] = text.split("; ");
  const kept = rest.filter((part) => !part.includes(REPLACE));
  return [fact.split(`: ${REPLACE}`)[0], ...kept].join("; ");
}

/** A lost member stays in a local cluster's list after a recovery, but can be neither started nor replaced. */
export function afterRecovery(node: NodeReport, leader: NodeStatus | null): NodeReport {
  const isDown = node.localState === "down" && node.health !== "replaced";
  if (!isDown || node.memberRole !== null || (leader?.replaces ?? []).length === 0) return node;
  return { ...node, note: `not a member: quorate remove-node ${node.id}`, isLeftOut: true };
}
