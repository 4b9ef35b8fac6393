import type { Paint } from "../text/paint.ts";
import { Canvas, cellsOf } from "./canvas.ts";
import { layOut, type Layout } from "./layout.ts";
import { drawLinks, labelLinks } from "./links.ts";
import { drawMessage } from "./messages.ts";
import { drawClient, drawNode, shorten } from "./node-box.ts";
import type { Scene, SceneSide } from "./scene.ts";

/** Draws exactly `size.rows` painted lines of `size.columns`; null if the scene does not fit. */
export function diagramLines(
  scene: Scene,
  size: { readonly columns: number; readonly rows: number },
  paint: Paint,
): readonly string[] | null {
  const layout = scene.nodes.length === 0 ? null : layOut(scene, size.columns, size.rows);
  if (layout === null) return null;
  const canvas = new Canvas(size.columns, size.rows);
  // Text is never overwritten, so the order is that of importance.
  for (const node of scene.nodes) {
    const box = layout.boxes.get(node.id);
    if (box !== undefined) drawNode(canvas, node, box);
  }
  if (layout.client !== null) drawClient(canvas, layout.client);
  drawSides(canvas, scene, layout);
  const lines = drawLinks(canvas, scene, layout);
  for (const message of scene.messages) drawMessage(canvas, message, layout);
  labelLinks(canvas, lines);
  return canvas.lines(paint);
}

/** Draws a heading above each side of a partition, and a wall between the sides. */
function drawSides(canvas: Canvas, scene: Scene, { regions }: Layout): void {
  if (regions.length === 0) return drawSummary(canvas, scene.sides);
  for (const [at, { x, width, side }] of regions.entries()) {
    const before = regions[at - 1];
    if (before !== undefined) drawWall(canvas, Math.floor((before.x + before.width + x) / 2));
    if (side === null) continue;
    const texts = side.hasQuorum
      ? ["✓ this side has a quorum", "✓ quorum"]
      : ["✗ no quorum: cannot commit", "✗ no quorum", "✗ no quor."];
    const text = texts.find(({ length }) => length <= width) ?? "✗";
    const start = { x: x + Math.floor((width - text.length) / 2), y: 0 };
    canvas.write(start, text, side.hasQuorum ? "leader" : "bad");
  }
}

function drawWall(canvas: Canvas, x: number): void {
  for (let y = 0; y < canvas.height; y++) {
    if (canvas.isFree({ x, y }, 1)) canvas.write({ x, y }, "╏", "bad");
  }
}

/** Names the side with the quorum, when there is no room to draw the sides apart. */
function drawSummary(canvas: Canvas, sides: readonly SceneSide[]): void {
  if (sides.length === 0) return;
  const quorum = sides.find(({ hasQuorum }) => hasQuorum);
  const verdict = quorum === undefined ? "✗ no quorum" : `✓ quorum: ${quorum.nodes.join(" ")}`;
  const text = shorten(`${sides.length} sides, ${verdict}`, canvas.width);
  const x = Math.floor((canvas.width - cellsOf(text).length) / 2);
  canvas.write({ x, y: 0 }, text, quorum === undefined ? "bad" : "warning");
}
