import type { NodeId, NodeStatus } from "@quorate/wire";

/**
 * Round-trip time from a node to its peer, in ms. Pings bypass injected delays, so those are added.
 */
export function roundTripBetween(
  from: NodeStatus | null,
  peerId: NodeId,
  peer: NodeStatus | null,
): number | null {
  const measuredMs = from?.peers.find(({ id }) => id === peerId)?.roundTripMs ?? null;
  if (from === null || measuredMs === null) return null;
  const faults = [
    ...from.faults.filter((fault) => fault.peer === peerId),
    ...(peer?.faults ?? []).filter((fault) => fault.peer === from.nodeId),
  ];
  return faults.reduce((sum, { delayMs }) => sum + delayMs, measuredMs);
}
