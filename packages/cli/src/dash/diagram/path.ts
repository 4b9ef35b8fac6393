import {
  type Canvas,
  cellAt,
  toTerminalCells,
  DOTS_PER_CELL,
  type CellStyle,
  type Point,
  type Rect,
} from "./canvas.ts";

/**
 * A straight line, as an ordered list of dots. Lines are drawn with braille characters, which have
 * 2×4 dots per terminal cell.
 */
export type Path = readonly Point[];

/** The line between the middles of two boxes, without the parts inside them. */
export function pathBetween(from: Rect, to: Rect): Path {
  // Always compute the path downwards, so that both directions round to the same dots.
  const isUpward = from.y > to.y || (from.y === to.y && from.x > to.x);
  if (isUpward) return pathBetween(to, from).toReversed();
  const [start, end] = [centreInDots(from), centreInDots(to)];
  const steps = Math.ceil(Math.max(Math.abs(end.x - start.x), Math.abs(end.y - start.y)));
  const dots: Point[] = [];
  for (let step = 0; step < steps; step++) {
    const dot = {
      x: Math.floor(start.x + ((end.x - start.x) * step) / steps),
      y: Math.floor(start.y + ((end.y - start.y) * step) / steps),
    };
    if (!containsCell(from, cellAt(dot)) && !containsCell(to, cellAt(dot))) dots.push(dot);
  }
  return dots;
}

function centreInDots({ x, y, width, height }: Rect): Point {
  return { x: (x + width / 2) * DOTS_PER_CELL.x, y: (y + height / 2) * DOTS_PER_CELL.y };
}

function containsCell(rect: Rect, { x, y }: Point): boolean {
  return x >= rect.x && x < rect.x + rect.width && y >= rect.y && y < rect.y + rect.height;
}

/** How a line is drawn. */
export type Stroke = "dotted" | "dashed" | "solid" | "thick";

/** Draws a line behind all text. */
export function drawPath(canvas: Canvas, path: Path, stroke: Stroke, style: CellStyle): void {
  const { x: dx, y: dy } = directionOf(path);
  const isMostlyHorizontal = Math.abs(dx) > Math.abs(dy);
  for (const [dotIndex, dot] of path.entries()) {
    if ((stroke === "dotted" && dotIndex % 4 !== 0) || (stroke === "dashed" && dotIndex % 6 > 2)) {
      continue;
    }
    canvas.plot(dot, style);
    if (stroke !== "thick") continue;
    canvas.plot(
      isMostlyHorizontal ? { x: dot.x, y: dot.y + 1 } : { x: dot.x + 1, y: dot.y },
      style,
    );
  }
}

function directionOf(path: Path): Point {
  const [first = { x: 0, y: 0 }] = path;
  const last = path.at(-1) ?? first;
  return { x: last.x - first.x, y: last.y - first.y };
}

/** The arrowhead that points along the path. */
export function arrowheadOf(path: Path): string {
  const { x, y } = directionOf(path);
  if (Math.abs(x) > Math.abs(y)) return x > 0 ? "►" : "◄";
  return y > 0 ? "▼" : "▲";
}

/**
 * The arrowhead at the end of a path to `box`. A box of fewer than three rows is drawn as text
 * without a border. If the path ends above or below such a box, the arrowhead points vertically at
 * that text.
 */
export function arrowInto(path: Path, box: Rect): string {
  const y = cellAlong(path, 1)?.y ?? box.y;
  if (box.height >= 3 || (y >= box.y && y < box.y + box.height)) return arrowheadOf(path);
  return y < box.y ? "▼" : "▲";
}

/** The cell at a position along the path, from 0 (start) to 1 (end). Null if the path is empty. */
export function cellAlong(path: Path, fraction: number): Point | null {
  const dot = path[Math.round(Math.min(1, Math.max(0, fraction)) * (path.length - 1))];
  return dot === undefined ? null : cellAt(dot);
}

/** Writes one glyph in `cell`, unless that cell already holds text. */
export function drawGlyph(
  canvas: Canvas,
  cell: Point | null,
  glyph: string,
  style: CellStyle,
): void {
  if (cell !== null && canvas.isFree(cell, 1)) canvas.write(cell, glyph, style);
}

/** The positions at which a label is tried, as fractions of the path's length. */
const LABEL_PATH_FRACTIONS = [0.5, 0.6, 0.4, 0.7, 0.3, 0.8, 0.2] as const;

/** The cells on which a label of the path can be centred, best first. */
export function labelPositionsOn(path: Path): Point[] {
  return LABEL_PATH_FRACTIONS.flatMap((fraction) => cellAlong(path, fraction) ?? []);
}

/** Cells just above and below the middle of a path, for a label that is longer than the path. */
export function labelPositionsBeside(path: Path): Point[] {
  const middle = cellAlong(path, 0.5);
  if (middle === null) return [];
  return [0, 2, -2, 4, -4, 6, -6].flatMap((right) =>
    [0, -1, 1].map((down) => ({ x: middle.x + right, y: middle.y + down })),
  );
}

/** Writes the first of `texts` that fits on one of `positions` without touching other text. */
export function drawLabel(
  canvas: Canvas,
  positions: readonly Point[],
  texts: readonly string[],
  style: CellStyle,
): void {
  for (const text of texts) {
    const padded = text.length > 1 ? ` ${text} ` : text;
    const { length } = toTerminalCells(padded);
    const start = positions
      .map(({ x, y }) => ({ x: x - Math.floor(length / 2), y }))
      .find((position) => canvas.isFree(position, length));
    if (start === undefined) continue;
    canvas.write(start, padded, style);
    return;
  }
}
