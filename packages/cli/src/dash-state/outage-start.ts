import type { ClusterState } from "./cluster-state.ts";
import type { NodeLink } from "./node-link.ts";

/**
 * When a node became unavailable that the dashboard has never reached: the time of its kill, or
 * else the last sign of life that another node reports. Null if nobody knows.
 */
export function unwitnessedOutageStart(
  { localNodes, links, feed }: ClusterState,
  { nodeId, linkState }: NodeLink,
): number | null {
  const killedAtMs = localNodes.find(({ id }) => id === nodeId)?.killedAtMs;
  if (killedAtMs !== undefined) return killedAtMs;
  const contacts = [...links.values()].flatMap(({ status, lastMessageMs, linkState: state }) => {
    const agoMs = status?.peers.find(({ id }) => id === nodeId)?.lastContactMs ?? null;
    return state !== "live" || agoMs === null || lastMessageMs === null
      ? []
      : lastMessageMs - agoMs;
  });
  // Followers hardly talk to each other, but they notice when a dying peer's connection closes.
  const closed = feed.findLast(
    ({ kind, event }) => kind === "peerDisconnected" && event?.details["peer"] === nodeId,
  );
  const times = linkState === "refused" && closed !== undefined ? [closed.atMs] : contacts;
  return times.length === 0 ? null : Math.max(...times);
}
