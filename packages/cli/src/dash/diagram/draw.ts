import type { Paint, Tone } from "../text/paint.ts";
import { Canvas, cellAt, toTerminalCells, type Point, type Rect } from "./canvas.ts";
import { type Layout, layOut } from "./layout.ts";
import { drawLinks, labelLinks } from "./links.ts";
import { drawClient, drawNode } from "./node-box.ts";
import { shorten, shortenLabel } from "./spans.ts";
import type { Scene, SceneMessage, SceneSide } from "./scene.ts";
import { arrowheadOf, cellAlong, drawPath, drawGlyph, type Path, pathBetween } from "./path.ts";

/**
 * The colour of a message's arrow, by whether the message is a request, a positive reply, a
 * refusal, or lost.
 */
const TONE_BY_VERDICT = {
  request: "accent",
  granted: "leader",
  refused: "bad",
  lost: "bad",
} as const;

/** If a label cannot be placed within this many columns of its arrow, its short form is used. */
const LABEL_DISTANCE_MAX = 9;

/** The fraction of its path that a lost message travels. */
export const LOST_PATH_FRACTION = 0.6;

/**
 * Draws the cluster diagram for a scene, which lists the nodes, links and messages of one frame.
 * Returns exactly `size.rows` lines of `size.columns` columns, or null if the scene does not fit.
 */
export function diagramLines(
  scene: Scene,
  size: { readonly columns: number; readonly rows: number },
  paint: Paint,
): readonly string[] | null {
  const layout = scene.nodes.length === 0 ? null : layOut(scene, size.columns, size.rows);
  if (layout === null) return null;
  const canvas = new Canvas(size.columns, size.rows);
  // Later steps avoid cells that already hold text, so draw the most important things first.
  for (const node of scene.nodes) {
    const box = layout.boxes.get(node.id);
    if (box !== undefined) drawNode(canvas, node, box);
  }
  if (layout.client !== null) drawClient(canvas, layout.client);
  drawPartitionSides(canvas, scene, layout);
  const linkLines = drawLinks(canvas, scene, layout);
  const arrows = scene.messages.flatMap((message) => arrowFor(message, layout));
  for (const { path } of arrows) drawPath(canvas, path, "dotted", "frame");
  const reservedCells = arrows.flatMap(({ path }) => path.map(cellAt));
  if (scene.isAnimated === true && layout.client !== null) {
    reservedCells.push(...cellsAboveAndBelow(layout.client));
  }
  // Place labels before arrowheads: the arrowheads move, and would make the labels jump between
  // frames.
  for (const arrow of arrows) labelArrow(canvas, arrow, reservedCells);
  for (const arrow of arrows) drawArrow(canvas, arrow);
  labelLinks(canvas, linkLines);
  return canvas.lines(paint);
}

/**
 * The cells just above and below the client's box. They are kept free, because a label there would
 * seem to belong to the client.
 */
function cellsAboveAndBelow({ x, y, width }: Rect): Point[] {
  return [y - 1, y + 1].map((row) => ({ x: x + Math.floor(width / 2), y: row }));
}

/** Draws a heading above each side of a network partition, and a vertical line between the sides. */
function drawPartitionSides(canvas: Canvas, scene: Scene, { regions }: Layout): void {
  if (regions.length === 0) return drawPartitionSummary(canvas, scene.partitionSides);
  for (const [index, { x, width, side }] of regions.entries()) {
    const previousRegion = regions[index - 1];
    if (previousRegion !== undefined) {
      drawDivider(canvas, Math.floor((previousRegion.x + previousRegion.width + x) / 2));
    }
    if (side === null) continue;
    const headingsLongestFirst = side.hasQuorum
      ? ["this side has a quorum", "quorum"]
      : ["✗ no quorum: cannot commit", "✗ no quorum", "✗ no quor."];
    const text = headingsLongestFirst.find(({ length }) => length <= width) ?? "✗";
    const start = { x: x + Math.floor((width - text.length) / 2), y: 0 };
    canvas.write(start, text, side.hasQuorum ? "leader" : "bad");
  }
}

function drawDivider(canvas: Canvas, x: number): void {
  for (let y = 0; y < canvas.height; y++) {
    if (canvas.isFree({ x, y }, 1)) canvas.write({ x, y }, "╏", "bad");
  }
}

/** Names the sides with a quorum, when there is no room to draw the sides apart. */
function drawPartitionSummary(canvas: Canvas, sides: readonly SceneSide[]): void {
  if (sides.length === 0) return;
  const quorums = sides.filter(({ hasQuorum }) => hasQuorum).map(({ nodes }) => nodes.join(" "));
  const quorumText = quorums.length === 0 ? "✗ no quorum" : `quorum: ${quorums.join(" ╏ ")}`;
  const text = shorten(`${sides.length} sides, ${quorumText}`, canvas.width);
  const x = Math.floor((canvas.width - toTerminalCells(text).length) / 2);
  canvas.write({ x, y: 0 }, text, quorums.length === 0 ? "bad" : "warning");
}

interface Arrow {
  readonly message: SceneMessage;
  readonly path: Path;
  readonly middle: Point;
  readonly tone: Tone;
}

function arrowFor(message: SceneMessage, layout: Layout): Arrow[] {
  const [from, to] = [message.from, message.to].map((id) =>
    id === null ? (layout.client ?? undefined) : layout.boxes.get(id),
  );
  if (from === undefined || to === undefined) return [];
  const path = pathBetween(from, to);
  return [{ message, path, middle: cellAlong(path, 0.5) ?? from, tone: messageTone(message) }];
}

/**
 * The colour of a message. A null `from` or `to` means the client, whose messages use the same
 * colour as latencies, unless they are lost or refusals. Routine messages, such as heartbeats,
 * have less prominent colours.
 */
export function messageTone({ from, to, verdict, isRoutine }: SceneMessage): Tone {
  if (from === null || to === null) {
    return verdict === "lost" || verdict === "refused" ? TONE_BY_VERDICT[verdict] : "latency";
  }
  if (isRoutine === true) return verdict === "request" ? "good" : "dim";
  return TONE_BY_VERDICT[verdict];
}

/** Draws a message as an arrow that grows from its sender. */
function drawArrow(canvas: Canvas, { message, path, tone }: Arrow): void {
  const isLost = message.verdict === "lost";
  const pathFraction =
    Math.min(1, Math.max(0, message.progress)) * (isLost ? LOST_PATH_FRACTION : 1);
  const stroke = isLost ? "dashed" : message.isRoutine === true ? "solid" : "thick";
  drawPath(canvas, path.slice(0, Math.round(pathFraction * path.length)), stroke, tone);
  drawGlyph(
    canvas,
    cellAlong(path, pathFraction),
    isLost && message.progress >= 1 ? "✗" : arrowheadOf(path),
    tone,
  );
}

/**
 * Puts the label near the middle of the arrow. A fixed label is easier to read than one that moves
 * with the arrowhead.
 */
function labelArrow(
  canvas: Canvas,
  { message, middle, tone }: Arrow,
  reservedCells: readonly Point[],
): void {
  const prefix = message.verdict === "lost" ? "lost: " : "";
  const short = prefix + (message.shortLabel ?? message.label);
  const attempts = [
    { text: prefix + message.label, maxDistance: LABEL_DISTANCE_MAX },
    ...[canvas.width - 2, 24, 14, 8].map((width) => ({
      text: shortenLabel(short, width),
      maxDistance: Infinity,
    })),
  ];
  for (const { text, maxDistance } of attempts) {
    const spot = nearestSpot(
      canvas,
      { ...middle, maxDistance: maxDistance },
      toTerminalCells(text).length + 2,
      reservedCells,
    );
    if (spot === null) continue;
    canvas.write(spot, ` ${text} `, tone);
    return;
  }
}

/**
 * Finds the free position closest to `anchor` for a label that is `length` cells wide. The label
 * must not cover any of `reservedCells`.
 */
function nearestSpot(
  canvas: Canvas,
  anchor: Point & { readonly maxDistance: number },
  length: number,
  reservedCells: readonly Point[],
): Point | null {
  let best: Point | null = null;
  let bestDistance = anchor.maxDistance;
  for (let y = 0; y < canvas.height; y++) {
    const reservedCellsInRow = reservedCells.filter((cell) => cell.y === y);
    for (let x = 0; x + length <= canvas.width; x++) {
      const horizontalGap = Math.max(0, x - anchor.x, anchor.x - (x + length - 1));
      const offsetFromAnchor = Math.abs(x + length / 2 - anchor.x);
      const fromCanvasCentre = Math.abs(x + length / 2 - canvas.width / 2);
      const distance =
        horizontalGap +
        2.5 * Math.abs(y - anchor.y) +
        offsetFromAnchor / 8 +
        fromCanvasCentre / 100;
      if (distance >= bestDistance || !canvas.isFree({ x, y }, length)) continue;
      if (reservedCellsInRow.some((cell) => cell.x >= x && cell.x < x + length)) continue;
      [best, bestDistance] = [{ x, y }, distance];
    }
  }
  return best;
}
