import type { Paint } from "../text/paint.ts";
import { Canvas } from "./canvas.ts";
import { layOut } from "./layout.ts";
import { drawLinks, labelLinks } from "./links.ts";
import { drawMessage } from "./messages.ts";
import { drawClient, drawNode } from "./node-box.ts";
import type { Scene } from "./scene.ts";
import { drawSides } from "./sides.ts";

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
