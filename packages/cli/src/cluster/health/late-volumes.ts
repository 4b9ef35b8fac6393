/*
 * Detects a "late volume": a data volume that was mounted only after its node had started. The node
 * saw an empty data directory, so it may have rejoined as a new member before the volume with its
 * old data appeared.
 */
import { type MemberStatus, nameOfMember, type NodeId } from "@quorate/wire";

import { statusOf } from "./node-health.ts";
import type { ClusterReport, NodeReport } from "./report-types.ts";

/** The voter that has taken the place of a removed node at the same address, or null. */
function successorOf(node: NodeReport, members: readonly MemberStatus[]): NodeId | null {
  const addresses = [node.address, statusOf(node)?.address];
  const isSuccessor = ({ id, address, voter }: MemberStatus): boolean =>
    voter &&
    id !== node.id &&
    nameOfMember(id) === nameOfMember(node.id) &&
    addresses.includes(address);
  return node.health === "retired" ? (members.find(isSuccessor)?.id ?? null) : null;
}

/**
 * Adds a note to the node's report if it may be running on the wrong disk. There are two cases:
 * - It runs on the data of a member that has since been replaced.
 * - It is a provisional voter: it replaced a member automatically, and no operator has confirmed
 * that.
 */
export function withVolumeNote(
  node: NodeReport,
  members: readonly MemberStatus[],
  hasLeader: boolean,
): NodeReport {
  const successor = successorOf(node, members);
  if (successor !== null) {
    // Advise emptying the directory only if there is a leader: without a quorum an empty node
    // cannot join, and a recovery may need the data.
    const remedy = hasLeader
      ? "if it is the right one, stop the node, empty its data directory, and start it again"
      : `start the node on the disk that has the data of ${successor}, so that it votes again`;
    // The note asks the operator to check the mount, because the old data can be in either of two
    // places: on the correctly mounted volume, or on the root disk if the volume is not mounted.
    const note = `runs on old data of ${node.id}, which ${successor} replaced. Check which disk is mounted: ${remedy}`;
    return { ...node, note };
  }
  const isProvisional = members.some(
    ({ id, provisional }) => id === node.id && provisional === true,
  );
  if (!isProvisional || node.health !== "ok" || node.note !== "") return node;
  return { ...node, note: describeProvisional(node.id) };
}

export function describeProvisional(id: NodeId): string {
  return `provisional; if its old disk is lost for good: quorate member promote ${id}`;
}

type VolumeProblem = { code: "lateVolume" | "needsConfirmation"; text: string; remedy: string };

/**
 * Lists the nodes that stay out of the cluster until an operator acts, each with the cause and its
 * remedy.
 */
export function findVolumeProblems({
  nodes,
  members,
}: Pick<ClusterReport, "nodes" | "members">): VolumeProblem[] {
  return nodes.flatMap((node): VolumeProblem[] => {
    const { id, waiting, note: remedy } = node;
    const successor = successorOf(node, members);
    if (successor !== null) {
      const text = `${id} runs on data from before ${successor} replaced it, and cannot vote`;
      return [{ code: "lateVolume", text, remedy }];
    }
    if (waiting?.needsOperator !== true) return [];
    const text = `${waiting.name} is not replaced automatically: it needs its volume, or an operator`;
    return [{ code: "needsConfirmation", text, remedy }];
  });
}

/**
 * The advice to check the mounts, because a host that runs on the wrong disk looks like a lost
 * member. Null for a local cluster, which has no mounts.
 */
export function mountAdvice(nodes: readonly NodeReport[]): string | null {
  return nodes.some(({ localState }) => localState !== null)
    ? null
    : "First check that each host has the disk with its current data mounted";
}
