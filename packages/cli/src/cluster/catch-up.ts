import type { NodeId, NodeStatus } from "@quorate/wire";
import { formatBytes } from "@quorate/wire/text";

/** Where the catching up of one member stands. */
export function describeCatchUp(leader: NodeStatus, id: NodeId): string {
  const peer = leader.peers.find((candidate) => candidate.id === id);
  if (peer === undefined || !peer.connected) return "not connected yet";
  if (peer.snapshotBytes !== null && peer.snapshotBytes > 0) {
    const sent = formatBytes(peer.snapshotOffset ?? 0, "decimal");
    return `is sent a snapshot: ${sent} of ${formatBytes(peer.snapshotBytes, "decimal")}`;
  }
  const round = (peer.catchUpRounds ?? 0) + 1;
  return `round ${round}: ${peer.matchIndex ?? 0} of ${leader.lastLogIndex} entries`;
}

/** How far a lagging member has got, according to the leader. */
export function describeLag(leader: NodeStatus | null, id: NodeId): string {
  if (leader === null) return "";
  const peer = leader.peers.find((candidate) => candidate.id === id);
  if (peer?.connected === false) return `${leader.nodeId} has no connection to it`;
  if ((peer?.snapshotBytes ?? 0) > 0) return describeCatchUp(leader, id);
  return `has confirmed ${peer?.matchIndex ?? 0} of ${leader.lastLogIndex} entries`;
}
