import type { ClusterId, MemberStatus, NodeId } from "@quorate/wire";

import type { NodeObservation } from "./node-health.ts";
import { statusOf } from "./node-health.ts";

/** Who belongs to a cluster, and what was heard of each. */
export interface IdentifiedNodes {
  /**
   * As the leader of the newest term knows them. Without one, as the node in the newest term does.
   */
  readonly members: readonly MemberStatus[];
  /** The nodes that were asked and all members, each once, sorted by name. */
  readonly nodes: readonly NodeObservation[];
}

/**
 * Assigns each answer to the node that gave it. If another cluster or another node answers at an
 * address, the node that was looked for has not answered.
 */
export function identifyNodes(observations: readonly NodeObservation[]): IdentifiedNodes {
  const clusterId = clusterIdOf(observations);
  const own = observations.map((node) => refuseStranger(node, clusterId));
  const members = newestMembers(own);
  const nameOf = new Map(members.map(({ id, address }) => [address, id]));
  const found = new Map<NodeId, NodeObservation>();
  for (const node of own) {
    const isNamed = node.localState !== null || statusOf(node) !== null;
    const id =
      statusOf(node)?.nodeId ?? (isNamed ? node.id : (nameOf.get(node.address) ?? node.id));
    const other = found.get(id);
    if (other === undefined || weightOf(node) > weightOf(other)) found.set(id, { ...node, id });
  }
  for (const member of members) {
    if (!found.has(member.id)) found.set(member.id, missedMember(member, own));
  }
  const nodes = [...found.values()].toSorted((left, right) =>
    left.id.localeCompare(right.id, "en", { numeric: true }),
  );
  return { members, nodes };
}

/** The cluster that most of the answering nodes belong to. */
function clusterIdOf(observations: readonly NodeObservation[]): ClusterId | null {
  const ids = observations.flatMap((node) => statusOf(node)?.clusterId ?? []).toSorted();
  const countOf = (id: ClusterId): number => ids.filter((other) => other === id).length;
  return ids.toSorted((left, right) => countOf(right) - countOf(left))[0] ?? null;
}

function refuseStranger(node: NodeObservation, clusterId: ClusterId | null): NodeObservation {
  const status = statusOf(node);
  if (status === null || status.clusterId === clusterId) return node;
  const detail = `node ${status.nodeId} of cluster ${status.clusterId} answers there`;
  const id = node.localState === null ? node.address : node.id;
  return { ...node, id, answer: { kind: "unreachable", detail } };
}

function newestMembers(nodes: readonly NodeObservation[]): readonly MemberStatus[] {
  const statuses = nodes.flatMap((node) => statusOf(node) ?? []);
  const leaders = statuses.filter(({ role }) => role === "leader");
  const tellers = leaders.length > 0 ? leaders : statuses;
  return tellers.toSorted((a, b) => b.currentTerm - a.currentTerm)[0]?.members ?? [];
}

/** An answer says most about a node. After that comes what this machine knows of its process. */
function weightOf(node: NodeObservation): number {
  return statusOf(node) === null ? Number(node.localState !== null) : 2;
}

/** A member that has not answered by its name. Another node may have its address. */
function missedMember(
  { id, address }: MemberStatus,
  nodes: readonly NodeObservation[],
): NodeObservation {
  const there = nodes.find((node) => node.address === address);
  const other = there === undefined ? null : statusOf(there);
  const detail = other === null ? "it was not asked" : `${other.nodeId} answers at ${address}`;
  const answer = other === null ? there?.answer : undefined;
  return {
    id,
    address,
    answer: answer ?? { kind: "unreachable", detail },
    localState: null,
    dataLost: false,
  };
}
