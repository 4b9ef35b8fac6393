import type { NodeId, NodeStatus } from "@quorate/wire";
import { formatBytes } from "@quorate/wire/text";

/** Describes a member's catch-up progress, according to the leader. */
export function describeCatchUp(leader: NodeStatus, id: NodeId): string {
  const peer = leader.peers.find((candidate) => candidate.id === id);
  if (peer === undefined || !peer.connected) return "not connected yet";
  if (peer.snapshotBytes !== null && peer.snapshotBytes > 0) {
    const sent = formatBytes(peer.snapshotOffset ?? 0, "decimal");
    return `receiving a snapshot: ${sent} of ${formatBytes(peer.snapshotBytes, "decimal")}`;
  }
  const round = (peer.catchUpRounds ?? 0) + 1;
  return `catch-up round ${round}: ${peer.matchIndex ?? 0} of ${leader.lastLogIndex} entries`;
}

/** Describes how far a lagging member is behind, according to the leader. */
export function describeLag(leader: NodeStatus | null, id: NodeId): string {
  if (leader === null) return "";
  const peer = leader.peers.find((candidate) => candidate.id === id);
  if (peer?.connected === false) return `${leader.nodeId} has no connection to it`;
  if ((peer?.snapshotBytes ?? 0) > 0) return describeCatchUp(leader, id);
  return `has acknowledged ${peer?.matchIndex ?? 0} of ${leader.lastLogIndex} entries`;
}
