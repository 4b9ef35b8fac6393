/*
 * Draws messages in flight on horizontal lanes beside the logs, for screens that are too small for
 * the ring diagram of nodes.
 */
import type { NodeId } from "@quorate/wire";
import { type Canvas, cellsOf, type Point } from "./canvas.ts";
import { LOST_AT, messageTone } from "./draw.ts";
import type { SceneMessage } from "./scene.ts";
import { shorten, shortenLabel } from "./spans.ts";

/** A line from a node, on the left, to the peers that are named on the right. */
interface Lane {
  readonly message: SceneMessage;
  readonly isIncoming: boolean;
  readonly peers: string[];
}

/** The least distance that a label must be able to move. */
const TRAVEL_MIN = 3;

/**
 * Gives each node up to `perNode` lanes. A request and its reply both use a lane of the request's
 * receiver, so a broadcast spreads over several rows. If that node has no free lane, the message
 * uses a lane of the node at its other end.
 */
export function assignLanes(
  messages: readonly SceneMessage[],
  perNode: number,
): ReadonlyMap<NodeId, readonly Lane[]> {
  const lanes = new Map<NodeId, Lane[]>();
  const place = (message: SceneMessage, isIncoming: boolean): boolean => {
    const [id, peer] = isIncoming ? [message.to, message.from] : [message.from, message.to];
    if (id === null) return false;
    const own = lanes.get(id) ?? [];
    if (own.length < perNode) {
      lanes.set(id, [...own, { message, isIncoming, peers: [peer ?? "client"] }]);
      return true;
    }
    const matching = own.find(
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
    const unplaced = group.filter((message) => !place(message, belongsToReceiver(message)));
    for (const message of unplaced) place(message, !belongsToReceiver(message));
  }
  return lanes;
}

function belongsToReceiver({ from, to, verdict }: SceneMessage): boolean {
  return from === null || (to !== null && (verdict === "request" || verdict === "lost"));
}

export function drawLane(canvas: Canvas, { x, y }: Point, width: number, lane: Lane): void {
  const { message, isIncoming } = lane;
  const peers = shorten([...new Set(lane.peers)].join(","), Math.floor(width / 2));
  const track = width - cellsOf(peers).length - 1;
  const isLost = message.verdict === "lost";
  const prefix = isLost ? "lost: " : "";
  const fits = cellsOf(prefix + message.label).length + 1 + TRAVEL_MIN <= track;
  const label = shortenLabel(
    prefix + (fits ? message.label : (message.shortLabel ?? message.label)),
    track - 1,
  );
  const distance = track - 1 - cellsOf(label).length;
  const share = Math.min(1, Math.max(0, message.progress)) * (isLost ? LOST_AT : 1);
  const trail = "─".repeat(Math.round(share * distance));
  const tip = isLost && message.progress >= 1 ? "✗" : isIncoming ? "◄" : "►";
  const arrow = isIncoming ? tip + label + trail : trail + label + tip;
  canvas.write({ x, y }, "╌".repeat(track), "frame");
  canvas.write({ x: isIncoming ? x + distance - trail.length : x, y }, arrow, messageTone(message));
  canvas.write({ x: x + track + 1, y }, peers, "bold");
}
