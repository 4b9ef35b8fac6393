import type { NodeStatus } from "./node-status.ts";

/** The status of the node that was reached at `address`. */
export interface StatusAt {
  readonly address: string;
  readonly status: NodeStatus;
}

/**
 * Groups nodes by their cluster. Nodes from before a restore or recovery are left out, and one that
 * cannot show its cluster yet joins the first group that it may belong to.
 */
export function distinctClusters<Node extends StatusAt>(nodes: readonly Node[]): Node[][] {
  const replaced = new Set(nodes.flatMap(({ status }) => status.replaces ?? []));
  const groups: Node[][] = [];
  for (const node of nodes) {
    if (replaced.has(node.status.origin ?? "")) continue;
    const own = groups.find((group) => !group.some(({ status }) => differ(status, node.status)));
    if (own === undefined) groups.push([node]);
    else own.push(node);
  }
  return groups;
}

function differ(a: NodeStatus, b: NodeStatus): boolean {
  if (a.clusterId !== b.clusterId) return true;
  if (typeof a.origin === "string" && typeof b.origin === "string") return a.origin !== b.origin;
  // A cluster has no origin until every founder has started. Until then its members identify it.
  if (isNamesake(a, b) || isNamesake(b, a)) return true;
  if (!isWorkingMember(a) || !isWorkingMember(b)) return false;
  const shared = a.members.filter((one) =>
    b.members.some(({ address }) => address === one.address),
  );
  return 2 * shared.length <= Math.min(a.members.length, b.members.length);
}

/** Whether `other` refuses the node's data, and has a member of that name at another address. */
function isNamesake(node: NodeStatus, other: NodeStatus): boolean {
  const code = node.peers.find(({ id }) => id === other.nodeId)?.refusalCode;
  if (code !== "wrongIncarnation" && code !== "otherHistory") return false;
  const [own, theirs] = [node, other].map(({ members }) =>
    members.find(({ id }) => id === node.nodeId),
  );
  return own !== undefined && theirs !== undefined && own.address !== theirs.address;
}

function isWorkingMember({ nodeId, leaderId, members }: NodeStatus): boolean {
  return leaderId !== null && members.some(({ id }) => id === nodeId);
}

/** Names the groups of {@link distinctClusters} by their addresses, since all else may be equal. */
export function describeClusters(groups: readonly (readonly StatusAt[])[]): string {
  const sides = groups.map(
    (group) => `${group[0]?.status.clusterId} at ${group.map(({ address }) => address).join(", ")}`,
  );
  return `the addresses lead to different clusters (${sides.join(" versus ")})`;
}
