/*
 * Draws messages in flight as arrows that move along horizontal lines ("lanes"), beside each node's
 * log. Used when the terminal is too small to draw the nodes in a circle with arrows between them.
 */
import type { NodeId } from "@quorate/wire";
import { type Canvas, toTerminalCells, type Point } from "./canvas.ts";
import { LOST_PATH_FRACTION, messageTone } from "./draw.ts";
import type { SceneMessage } from "./scene.ts";
import { shorten, shortenLabel } from "./spans.ts";

/** A line from a node, on the left, to the peers that are named on the right. */
interface Lane {
  readonly message: SceneMessage;
  readonly isIncoming: boolean;
  readonly peers: string[];
}

/**
 * A message's label slides along its lane. If the full label could move fewer columns than this,
 * the short label is used.
 */
const TRAVEL_MIN_COLUMNS = 3;

/**
 * Assigns the messages to lanes, at most `maxLanesPerNode` for each node. A request and its reply
 * are both drawn beside the request's receiver, so a leader's broadcast is spread over its
 * followers' rows. If the request's receiver has no free lane, the request's sender is used
 * instead. Routine messages, such as heartbeats, are placed last.
 */
export function assignLanes(
  messages: readonly SceneMessage[],
  maxLanesPerNode: number,
): ReadonlyMap<NodeId, readonly Lane[]> {
  const lanes = new Map<NodeId, Lane[]>();
  const tryPlace = (message: SceneMessage, isIncoming: boolean): boolean => {
    const [id, peer] = isIncoming ? [message.to, message.from] : [message.from, message.to];
    if (id === null) return false;
    const nodeLanes = lanes.get(id) ?? [];
    if (nodeLanes.length < maxLanesPerNode) {
      lanes.set(id, [...nodeLanes, { message, isIncoming, peers: [peer ?? "client"] }]);
      return true;
    }
    const matching = nodeLanes.find(
      (lane) =>
        lane.isIncoming === isIncoming &&
        lane.message.label === message.label &&
        lane.message.verdict === message.verdict,
    );
    matching?.peers.push(peer ?? "client");
    return matching !== undefined;
  };
  for (const isRoutine of [false, true]) {
    const group = messages.filter((message) => (message.isRoutine === true) === isRoutine);
    const unplaced = group.filter((message) => !tryPlace(message, prefersReceiverLane(message)));
    for (const message of unplaced) tryPlace(message, !prefersReceiverLane(message));
  }
  return lanes;
}

/**
 * Whether the message is best drawn beside its receiver. A null `from` or `to` is the client, which
 * has no lanes. `verdict` says whether the message is a request, a reply ("granted" or "refused"),
 * or lost.
 */
function prefersReceiverLane({ from, to, verdict }: SceneMessage): boolean {
  return from === null || (to !== null && (verdict === "request" || verdict === "lost"));
}

export function drawLane(canvas: Canvas, { x, y }: Point, width: number, lane: Lane): void {
  const { message, isIncoming } = lane;
  const peers = shorten([...new Set(lane.peers)].join(","), Math.floor(width / 2));
  const trackWidth = width - toTerminalCells(peers).length - 1;
  const isLost = message.verdict === "lost";
  const prefix = isLost ? "lost: " : "";
  const fullLabelFits =
    toTerminalCells(prefix + message.label).length + 1 + TRAVEL_MIN_COLUMNS <= trackWidth;
  const label = shortenLabel(
    prefix + (fullLabelFits ? message.label : (message.shortLabel ?? message.label)),
    trackWidth - 1,
  );
  const travelColumns = trackWidth - 1 - toTerminalCells(label).length;
  const pathFraction =
    Math.min(1, Math.max(0, message.progress)) * (isLost ? LOST_PATH_FRACTION : 1);
  const trail = "─".repeat(Math.round(pathFraction * travelColumns));
  const tip = isLost && message.progress >= 1 ? "✗" : isIncoming ? "◄" : "►";
  const arrow = isIncoming ? tip + label + trail : trail + label + tip;
  canvas.write({ x, y }, "╌".repeat(trackWidth), "frame");
  canvas.write(
    { x: isIncoming ? x + travelColumns - trail.length : x, y },
    arrow,
    messageTone(message),
  );
  canvas.write({ x: x + trackWidth + 1, y }, peers, "bold");
}
