import { compactCount, compactLatency } from "../text/format.ts";
import type { Tone } from "../text/paint.ts";
import type { Canvas, Rect } from "./canvas.ts";
import type { Layout } from "./layout.ts";
import {
  arrowInto,
  cellAlong,
  drawPath,
  drawLabel,
  labelPositionsBeside,
  labelPositionsOn,
  drawGlyph,
  type Path,
  pathBetween,
  type Stroke,
} from "./path.ts";
import type { Scene, SceneLink, SceneNode } from "./scene.ts";

/**
 * Two nodes and the links between them. `forward` leads from `a` to `b`, and `back` from `b` to
 * `a`.
 */
interface NodePair {
  readonly a: SceneNode;
  readonly b: SceneNode;
  readonly forward: SceneLink | undefined;
  readonly back: SceneLink | undefined;
}

/** How the line between two nodes looks. */
interface LineStyle {
  /** A line with a higher z-index is drawn on top of other lines, and its label is placed first. */
  readonly zIndex: number;
  readonly stroke: Stroke;
  readonly tone: Tone;
  /** The node that an arrowhead points to. */
  readonly arrowTarget?: SceneNode;
  /** Alternative texts for the line's label, longest first. */
  readonly labels: readonly string[];
}

/** A line that is ready to be labelled. */
export interface Line extends LineStyle {
  readonly path: Path;
  /** The box at which the path ends. */
  readonly to: Rect;
}

const Z_INDEXES = { idle: 0, traffic: 1, vote: 2, impaired: 3, cut: 4, oneWayCut: 5 } as const;

const IDLE_STYLE: LineStyle = {
  zIndex: Z_INDEXES.idle,
  stroke: "dotted",
  tone: "frame",
  labels: [],
};

/** With more nodes than this, idle links are not drawn, because they would obscure the active ones. */
const MAX_NODES_TO_DRAW_IDLE_LINKS = 7;

/** At or above this message rate, a link carries more than just heartbeats and is drawn thick. */
const BUSY_MESSAGES_PER_SECOND = 60;

/** Draws a line for each pair of nodes that has something to show, and returns the lines. */
export function drawLinks(canvas: Canvas, scene: Scene, layout: Layout): Line[] {
  const lines = pairsOf(scene).flatMap((pair) => {
    const style = styleOf(pair, scene, layout);
    const ends = style?.arrowTarget === pair.a ? [pair.b, pair.a] : [pair.a, pair.b];
    const [from, to] = ends.map(({ id }) => layout.boxes.get(id));
    if (style === null || from === undefined || to === undefined) return [];
    // A message in flight between the two nodes is drawn instead of the line.
    const hasMessageInFlight = scene.messages.some((message) =>
      ends.every(({ id }) => id === message.from || id === message.to),
    );
    return hasMessageInFlight ? [] : [{ ...style, to, path: pathBetween(from, to) }];
  });
  lines.sort((left, right) => left.zIndex - right.zIndex);
  for (const { path, stroke, tone } of lines) drawPath(canvas, path, stroke, tone);
  return lines;
}

/** Adds arrowheads and labels where there is room. */
export function labelLinks(canvas: Canvas, lines: readonly Line[]): void {
  for (const { path, to, labels, tone, arrowTarget, zIndex } of lines.toReversed()) {
    const labelPositions = [
      ...labelPositionsOn(path),
      ...(zIndex >= Z_INDEXES.impaired ? labelPositionsBeside(path) : []),
    ];
    // Draw the arrowhead first, so that the label cannot take its cell.
    if (arrowTarget !== undefined) drawGlyph(canvas, cellAlong(path, 1), arrowInto(path, to), tone);
    drawLabel(canvas, labelPositions, labels, tone);
  }
}

function pairsOf({ nodes, links }: Scene): NodePair[] {
  const linkOf = (from: SceneNode, to: SceneNode) =>
    links.find((link) => link.from === from.id && link.to === to.id);
  return nodes.flatMap((a, at) =>
    nodes.slice(at + 1).map((b) => ({ a, b, forward: linkOf(a, b), back: linkOf(b, a) })),
  );
}

function styleOf(pair: NodePair, scene: Scene, { regions, boxes }: Layout): LineStyle | null {
  const { a, b, forward, back } = pair;
  if ([a, b].some(({ role }) => role === "down" || role === "killed")) return null;
  if (forward?.state === "cut" && back?.state === "cut") {
    const regionOf = ({ id }: SceneNode) =>
      regions.find(({ side }) => side?.nodes.includes(id) === true);
    // Draw no line between two sides of a partition: the divider between them represents all their
    // cut links.
    if (regionOf(a) !== regionOf(b)) return null;
    return { zIndex: Z_INDEXES.cut, stroke: "dotted", tone: "bad", labels: ["✗ cut", "✗"] };
  }
  const boxHeight = boxes.get(a.id)?.height ?? 0;
  return (
    faultStyle(pair) ??
    (scene.isAnimated === true ? null : voteStyle(pair)) ??
    trafficStyle(pair, boxHeight) ??
    idleStyle(pair, scene)
  );
}

function idleStyle({ a, b, forward, back }: NodePair, { nodes }: Scene): LineStyle | null {
  // Followers have nothing to say to each other, so their link is drawn only if it has a fault.
  if (a.role === "follower" && b.role === "follower") return null;
  if (a.role === "unknown" || b.role === "unknown") return null;
  return (forward ?? back) !== undefined && nodes.length <= MAX_NODES_TO_DRAW_IDLE_LINKS
    ? IDLE_STYLE
    : null;
}

function faultStyle({ a, b, forward, back }: NodePair): LineStyle | null {
  const links = [forward, back].filter((link) => link !== undefined);
  const cut = links.find(({ state }) => state === "cut");
  if (cut !== undefined) {
    const direction = `${cut.from}→${cut.to}`;
    const labels = [`✗ ${direction} cut`, `✗${direction}`, "✗"];
    // The arrowhead shows the direction that still works.
    return {
      zIndex: Z_INDEXES.oneWayCut,
      stroke: "dashed",
      tone: "bad",
      arrowTarget: cut === forward ? a : b,
      labels,
    };
  }
  if (links.some(({ state }) => state === "down")) {
    const areBothResponsive = [a, b].every(({ role }) => role !== "unknown" && role !== "paused");
    return areBothResponsive
      ? { zIndex: Z_INDEXES.cut, stroke: "dotted", tone: "bad", labels: ["no link", "✗"] }
      : IDLE_STYLE;
  }
  const impairedLinks = links.filter((link) => describeImpairment(link, "") !== "");
  const [firstImpairedLink] = impairedLinks;
  if (firstImpairedLink === undefined) return null;
  const isSymmetric =
    impairedLinks.length === 2 &&
    new Set(impairedLinks.map((link) => describeImpairment(link, ""))).size === 1;
  const describe = (lossSuffix: string): string =>
    isSymmetric
      ? describeImpairment(firstImpairedLink, lossSuffix)
      : impairedLinks
          .map((link) => `→${link.to} ${describeImpairment(link, lossSuffix)}`)
          .join(" ");
  return {
    zIndex: Z_INDEXES.impaired,
    stroke: impairedLinks.some(({ lossRate }) => lossRate > 0) ? "dashed" : "solid",
    tone: "warning",
    ...(forward?.isReplicating === true ? { arrowTarget: b } : {}),
    ...(back?.isReplicating === true ? { arrowTarget: a } : {}),
    labels: [describe(" loss"), describe(""), describeImpairment(firstImpairedLink, ""), "△"],
  };
}

/** For example `+50ms 10% loss`; empty for a healthy link. */
function describeImpairment({ delayMs, lossRate }: SceneLink, lossSuffix: string): string {
  return [
    ...(delayMs !== null && delayMs > 0 ? [`+${Math.round(delayMs)}ms`] : []),
    ...(lossRate > 0 ? [`${Number((100 * lossRate).toPrecision(2))}%${lossSuffix}`] : []),
  ].join(" ");
}

function voteStyle({ a, b }: NodePair): LineStyle | null {
  const candidate = [a, b].find(
    (node) => node.votes?.from.includes((node === a ? b : a).id) === true,
  );
  if (candidate === undefined) return null;
  const labels = [candidate.role === "preCandidate" ? "pre-vote" : "vote", "■"];
  return { zIndex: Z_INDEXES.vote, stroke: "solid", tone: "good", arrowTarget: candidate, labels };
}

function trafficStyle({ a, b, forward, back }: NodePair, boxHeight: number): LineStyle | null {
  const link =
    [forward, back].find((one) => one?.isReplicating === true) ??
    (rateOf(forward) >= rateOf(back) ? forward : back);
  if (link === undefined || (link.isReplicating !== true && rateOf(link) === 0)) return null;
  const [sender, receiver] = link === forward ? [a, b] : [b, a];
  const stroke = rateOf(link) >= BUSY_MESSAGES_PER_SECOND ? "thick" : "solid";
  if (link.isReplicating !== true) {
    return { zIndex: Z_INDEXES.traffic, stroke, tone: "dim", labels: [] };
  }
  const tone = sender.role === "leader" ? "good" : "warning";
  return {
    zIndex: Z_INDEXES.traffic,
    stroke,
    tone,
    arrowTarget: receiver,
    labels: trafficLabels(link, boxHeight),
  };
}

function rateOf(link: SceneLink | undefined): number {
  return link?.messagesPerSecond ?? 0;
}

/**
 * Alternative labels with a link's message rate and round-trip time. Small node boxes have less
 * room between them, so the round-trip time is dropped first, and then the rate.
 */
function trafficLabels(
  { messagesPerSecond, roundTripMs = null }: SceneLink,
  boxHeight: number,
): string[] {
  // The rate of heartbeats alone is always the same, and says nothing.
  const rateLabels =
    messagesPerSecond === null || messagesPerSecond < BUSY_MESSAGES_PER_SECOND || boxHeight < 3
      ? []
      : [`${compactCount(Math.round(messagesPerSecond), 4)} msg/s`];
  const roundTripLabels =
    roundTripMs === null || boxHeight < 4 ? [] : [`${compactLatency(roundTripMs)}ms`];
  return roundTripLabels.length === 0
    ? rateLabels
    : [[...rateLabels, ...roundTripLabels].join(" "), ...rateLabels];
}
