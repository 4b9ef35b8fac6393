import { type Canvas, cellAt, cellsOf, DOTS, type Ink, type Point, type Rect } from "./canvas.ts";

/** The braille dots of a straight line, in order. */
export type Path = readonly Point[];

/** The line between the middles of two boxes, without the parts inside them. */
export function pathBetween(from: Rect, to: Rect): Path {
  // Both directions must round to the same dots.
  const isUpward = from.y > to.y || (from.y === to.y && from.x > to.x);
  if (isUpward) return pathBetween(to, from).toReversed();
  const [start, end] = [middleOf(from), middleOf(to)];
  const steps = Math.ceil(Math.max(Math.abs(end.x - start.x), Math.abs(end.y - start.y)));
  const dots: Point[] = [];
  for (let step = 0; step < steps; step++) {
    const dot = {
      x: Math.floor(start.x + ((end.x - start.x) * step) / steps),
      y: Math.floor(start.y + ((end.y - start.y) * step) / steps),
    };
    if (!covers(from, cellAt(dot)) && !covers(to, cellAt(dot))) dots.push(dot);
  }
  return dots;
}

function middleOf({ x, y, width, height }: Rect): Point {
  return { x: (x + width / 2) * DOTS.x, y: (y + height / 2) * DOTS.y };
}

function covers(rect: Rect, { x, y }: Point): boolean {
  return x >= rect.x && x < rect.x + rect.width && y >= rect.y && y < rect.y + rect.height;
}

/** How a line is drawn. */
export type Stroke = "dotted" | "dashed" | "solid" | "thick";

/** Draws a line behind all text. */
export function drawPath(canvas: Canvas, path: Path, stroke: Stroke, ink: Ink): void {
  const { x: across, y: down } = directionOf(path);
  const isFlat = Math.abs(across) > Math.abs(down);
  for (const [at, dot] of path.entries()) {
    if ((stroke === "dotted" && at % 4 !== 0) || (stroke === "dashed" && at % 6 > 2)) continue;
    canvas.plot(dot, ink);
    if (stroke !== "thick") continue;
    canvas.plot(isFlat ? { x: dot.x, y: dot.y + 1 } : { x: dot.x + 1, y: dot.y }, ink);
  }
}

function directionOf(path: Path): Point {
  const [first = { x: 0, y: 0 }] = path;
  const last = path.at(-1) ?? first;
  return { x: last.x - first.x, y: last.y - first.y };
}

/** The arrowhead that points along the path. */
export function arrowOf(path: Path): string {
  const { x, y } = directionOf(path);
  if (Math.abs(x) > Math.abs(y)) return x > 0 ? "►" : "◄";
  return y > 0 ? "▼" : "▲";
}

/** The cell that is `share` of the way along the path; null if the path is empty. */
export function cellAlong(path: Path, share: number): Point | null {
  const dot = path[Math.round(Math.min(1, Math.max(0, share)) * (path.length - 1))];
  return dot === undefined ? null : cellAt(dot);
}

/** Writes one glyph, unless other text is there. */
export function mark(canvas: Canvas, cell: Point | null, glyph: string, ink: Ink): void {
  if (cell !== null && canvas.isFree(cell, 1)) canvas.write(cell, glyph, ink);
}

/** Where a label is tried, as shares of the path. */
const LABEL_SPOTS = [0.5, 0.6, 0.4, 0.7, 0.3, 0.8, 0.2] as const;

/** Writes the first of `texts` that fits across the path without touching other text. */
export function labelPath(canvas: Canvas, path: Path, texts: readonly string[], ink: Ink): void {
  for (const text of texts) {
    const { length } = cellsOf(text);
    const margin = length > 1 ? 1 : 0;
    for (const share of LABEL_SPOTS) {
      const cell = cellAlong(path, share);
      if (cell === null) return;
      const x = cell.x - Math.floor(length / 2) - margin;
      if (!canvas.isFree({ x, y: cell.y }, length + 2 * margin)) continue;
      canvas.write({ x, y: cell.y }, " ".repeat(margin) + text + " ".repeat(margin), ink);
      return;
    }
  }
}
