import type { NodeStatus } from "./node-status.ts";

/** The status of the node that was reached at `address`. */
export interface StatusAt {
  readonly address: string;
  readonly status: NodeStatus;
}

/**
 * Groups nodes by their cluster. In a node's status, `origin` is the cluster's unique id. A restore
 * or recovery creates a cluster with a new `origin`, and lists the old ones in `replaces`. Nodes of
 * those old clusters are left out. A node that has no `origin` yet goes into the first group that
 * it could belong to.
 */
export function distinctClusters<Node extends StatusAt>(nodes: readonly Node[]): Node[][] {
  const supersededOriginIds = new Set(nodes.flatMap(({ status }) => status.replaces ?? []));
  const groups: Node[][] = [];
  for (const node of nodes) {
    if (supersededOriginIds.has(node.status.origin ?? "")) continue;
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
  // `origin` is the cluster's unique id. It is assigned only once all initial members have started.
  // Until then, compare the members.
  if (
    hasNameConflict(a, b) ||
    hasNameConflict(b, a) ||
    isInRebuiltCluster(a, b) ||
    isInRebuiltCluster(b, a)
  ) {
    return true;
  }
  if (!isMemberWithLeader(a) || !isMemberWithLeader(b)) return false;
  const sharedMembers = a.members.filter((member) =>
    b.members.some(({ address }) => address === member.address),
  );
  return 2 * sharedMembers.length <= Math.min(a.members.length, b.members.length);
}

/**
 * Whether two different nodes use the name of `node`. That is assumed if `other` refuses
 * connections from `node`, and lists a member with that name at a different address.
 */
function hasNameConflict(node: NodeStatus, other: NodeStatus): boolean {
  if (!isRefusedBy(node, other)) return false;
  const [ownMemberEntry, otherMemberEntry] = [node, other].map(({ members }) =>
    members.find(({ id }) => id === node.nodeId),
  );
  return (
    ownMemberEntry !== undefined &&
    otherMemberEntry !== undefined &&
    ownMemberEntry.address !== otherMemberEntry.address
  );
}

/**
 * Whether `node` belongs to a new cluster that reuses addresses from the cluster of `oldNode`. In
 * that case one of the two nodes refuses the other's connection. A refusal alone is not proof,
 * because a member of the old cluster whose data was wiped is refused too. Such a member never has
 * a leader, so `node` must also have a leader.
 */
function isInRebuiltCluster(node: NodeStatus, oldNode: NodeStatus): boolean {
  if (typeof oldNode.origin !== "string" || !isMemberWithLeader(node)) return false;
  return isRefusedBy(node, oldNode) || isRefusedBy(oldNode, node);
}

/**
 * Whether `other` refuses connections from `node` because of its data: either the data directory is
 * not the one that `other` knows for that member (`wrongIncarnation`), or the data comes from a
 * different cluster history (`otherHistory`).
 */
function isRefusedBy(node: NodeStatus, other: NodeStatus): boolean {
  const code = node.peers.find(({ id }) => id === other.nodeId)?.refusalCode;
  return code === "wrongIncarnation" || code === "otherHistory";
}

function isMemberWithLeader({ nodeId, leaderId, members }: NodeStatus): boolean {
  return leaderId !== null && members.some(({ id }) => id === nodeId);
}

/**
 * Returns a warning if a cluster is still running alongside a cluster restored from it, as after a
 * restore drill. Otherwise null.
 */
export function describeWorkingPredecessor(nodes: readonly StatusAt[]): string | null {
  for (const {
    address,
    status: { replaces = [] },
  } of nodes) {
    const oldNode = nodes.find(
      ({ status }) => replaces.includes(status.origin ?? "") && isMemberWithLeader(status),
    );
    if (oldNode === undefined) continue;
    return `the cluster at ${oldNode.address} is still running, but its restored or recovered copy at ${address} takes precedence: stop one of them`;
  }
  return null;
}

/**
 * Formats the error message for the groups from {@link distinctClusters}. It lists their addresses,
 * because different clusters may have the same cluster id and node names.
 */
export function describeClusters(groups: readonly (readonly StatusAt[])[]): string {
  const descriptions = groups.map(
    (group) => `${group[0]?.status.clusterId} at ${group.map(({ address }) => address).join(", ")}`,
  );
  return `the addresses lead to different clusters (${descriptions.join(" versus ")})`;
}
