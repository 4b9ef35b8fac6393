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
    const match = groups.find(
      (group) => !group.some(({ status }) => areDifferentClusters(status, node.status)),
    );
    if (match === undefined) groups.push([node]);
    else match.push(node);
  }
  return groups;
}

function areDifferentClusters(a: NodeStatus, b: NodeStatus): boolean {
  if (a.clusterId !== b.clusterId) return true;
  if (typeof a.origin === "string" && typeof b.origin === "string") return a.origin !== b.origin;
  // A cluster has no origin until every founder has started. Until then its members identify it.
  if (hasNameConflict(a, b) || hasNameConflict(b, a) || isRebuilt(a, b) || isRebuilt(b, a)) {
    return true;
  }
  if (!isWorkingMember(a) || !isWorkingMember(b)) return false;
  const shared = a.members.filter((one) =>
    b.members.some(({ address }) => address === one.address),
  );
  return 2 * shared.length <= Math.min(a.members.length, b.members.length);
}

/** Whether `other` refuses the node's data, and has a member of that name at another address. */
function hasNameConflict(node: NodeStatus, other: NodeStatus): boolean {
  if (!isRefusedBy(node, other)) return false;
  const [own, theirs] = [node, other].map(({ members }) =>
    members.find(({ id }) => id === node.nodeId),
  );
  return own !== undefined && theirs !== undefined && own.address !== theirs.address;
}

/** Whether a new cluster has formed at the addresses of `old`'s peers. A node that was wiped alone has no leader. */
function isRebuilt(node: NodeStatus, old: NodeStatus): boolean {
  if (typeof old.origin !== "string" || !isWorkingMember(node)) return false;
  return isRefusedBy(node, old) || isRefusedBy(old, node);
}

function isRefusedBy(node: NodeStatus, other: NodeStatus): boolean {
  const code = node.peers.find(({ id }) => id === other.nodeId)?.refusalCode;
  return code === "wrongIncarnation" || code === "otherHistory";
}

function isWorkingMember({ nodeId, leaderId, members }: NodeStatus): boolean {
  return leaderId !== null && members.some(({ id }) => id === nodeId);
}

/** A warning if a cluster still works beside its restored copy, which may be only a drill. Otherwise null. */
export function describeWorkingPredecessor(nodes: readonly StatusAt[]): string | null {
  for (const {
    address,
    status: { replaces = [] },
  } of nodes) {
    const old = nodes.find(
      ({ status }) => replaces.includes(status.origin ?? "") && isWorkingMember(status),
    );
    if (old === undefined) continue;
    return `the cluster at ${old.address} is still running, but its restored or recovered copy at ${address} takes precedence: stop one of them`;
  }
  return null;
}

/** Names the groups of {@link distinctClusters} by their addresses, since all else may be equal. */
export function describeClusters(groups: readonly (readonly StatusAt[])[]): string {
  const sides = groups.map(
    (group) => `${group[0]?.status.clusterId} at ${group.map(({ address }) => address).join(", ")}`,
  );
  return `the addresses lead to different clusters (${sides.join(" versus ")})`;
}
