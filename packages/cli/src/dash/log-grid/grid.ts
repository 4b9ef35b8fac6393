/*
 * Draws logs as the Raft paper does. Each log is a row of boxes, and entries with the same index
 * line up in a column.
 */
import { Canvas, toTerminalCells, type Point } from "../diagram/canvas.ts";
import type { Paint } from "../text/paint.ts";
import { type Column, gridWidth } from "./columns.ts";
import type { LegendSymbolId } from "./legend.ts";
import type { GridLog } from "./logs.ts";

/**
 * Screen lines per log. 1: no horizontal borders. 2: adjacent logs share a border. 3: each log has
 * its own top and bottom border.
 */
export type LinesPerLog = 1 | 2 | 3;

/**
 * The logs to draw and their layout. Each column covers the log indexes `from` to `to`, usually a
 * single index. A column with `isFolded` stands for omitted entries, and is drawn as "…".
 */
interface Grid {
  readonly logs: readonly GridLog[];
  readonly columns: readonly Column[];
  readonly linesPerLog: LinesPerLog;
}

interface PlacedColumn extends Column {
  /** The screen x position of the column's left border. */
  readonly x: number;
}

/** The grid's height in lines, including the heading with the log indexes. */
export function gridHeight(logCount: number, linesPerLog: LinesPerLog): number {
  return 1 + logCount * linesPerLog + (linesPerLog === 2 ? 1 : 0);
}

/** The screen line that shows the entries of log number `row`. */
export function lineOfLog(row: number, linesPerLog: LinesPerLog): number {
  return row * linesPerLog + (linesPerLog === 1 ? 1 : 2);
}

/**
 * Renders the grid in its compact form: a heading line with the log indexes, then one line for each
 * log.
 */
export function gridLines(
  logs: readonly GridLog[],
  columns: readonly Column[],
  width: number,
  paint: Paint,
): { readonly lines: readonly string[]; readonly legendSymbols: ReadonlySet<LegendSymbolId> } {
  const canvas = new Canvas(width, gridHeight(logs.length, 1));
  const legendSymbols = drawGrid(canvas, 0, { logs, columns, linesPerLog: 1 });
  return { lines: canvas.lines(paint), legendSymbols };
}

/** Draws the grid from the top of the canvas. Returns the symbols that it used, for the legend. */
export function drawGrid(
  canvas: Canvas,
  left: number,
  { logs, columns, linesPerLog }: Grid,
): Set<LegendSymbolId> {
  let nextColumnX = left;
  const placedColumns = columns.map((column) => {
    nextColumnX += column.width + 1;
    return { ...column, x: nextColumnX - column.width - 1 };
  });
  drawIndexes(canvas, placedColumns, left + gridWidth(columns));
  const legendSymbols = new Set<LegendSymbolId>();
  const borderXsByRow = logs.map((log, row) => {
    const y = lineOfLog(row, linesPerLog);
    const occupiedColumns = placedColumns.filter(({ from }) => from <= log.lastIndex);
    const borderXs = occupiedColumns.length === 0 ? [] : [left];
    const lastSnapshotColumn = occupiedColumns.findLast(({ cells }) => cells[row] === null);
    if (lastSnapshotColumn !== undefined) {
      borderXs.push(rightBorder(lastSnapshotColumn));
      drawSnapshot(canvas, { x: left + 1, y }, rightBorder(lastSnapshotColumn) - left - 1, log);
      legendSymbols.add("snapshot");
    }
    for (const column of occupiedColumns) {
      const cell = column.cells[row] ?? null;
      if (cell === null) continue;
      const padding = " ".repeat(column.width - toTerminalCells(cell.text).length);
      canvas.write({ x: column.x + 1, y }, cell.text + padding, cell.style);
      borderXs.push(rightBorder(column));
      for (const symbol of cell.legendSymbols) legendSymbols.add(symbol);
    }
    for (const x of borderXs) canvas.write({ x, y }, "│", "dim");
    for (const symbol of drawCommitAndNextIndexMarks(canvas, y, log, placedColumns)) {
      legendSymbols.add(symbol);
    }
    return borderXs;
  });
  for (const [row, borderXs] of linesPerLog === 1 ? [] : borderXsByRow.entries()) {
    const [above = [], below = []] =
      linesPerLog === 2 ? [borderXsByRow[row - 1], borderXsByRow[row + 1]] : [];
    drawHorizontalBorder(canvas, lineOfLog(row, linesPerLog) - 1, above, borderXs);
    drawHorizontalBorder(canvas, lineOfLog(row, linesPerLog) + 1, borderXs, below);
  }
  return legendSymbols;
}

function rightBorder({ x, width }: PlacedColumn): number {
  return x + width + 1;
}

/**
 * Draws the heading with the log indexes. If the numbers are too wide for their columns, only every
 * fifth column gets a number, preceded by a tick mark.
 */
function drawIndexes(canvas: Canvas, columns: readonly PlacedColumn[], end: number): void {
  let firstFreeX = 0;
  for (const column of columns) {
    const { from, to, x, width } = column;
    const isFolded = column.isFolded && column.showsLastIndex !== true;
    const fits = String(to).length <= width;
    const text = fits ? String(to) : `╷${to}`;
    const start = x + (text.length + 2 <= width ? 2 : 1);
    const isFifthColumn = to % (5 * (to - from + 1)) === 0;
    if (isFolded && start >= firstFreeX) canvas.write({ x: x + 1, y: 0 }, "…", "dim");
    if (isFolded || start < firstFreeX || start + text.length > end || !(fits || isFifthColumn)) {
      continue;
    }
    firstFreeX = canvas.write({ x: start, y: 0 }, text, "dim") + 1;
  }
}

function drawSnapshot(canvas: Canvas, start: Point, width: number, log: GridLog): void {
  const rangeLabel = ` snapshot of 1–${log.snapshotIndex}`;
  const longLabels =
    log.snapshotTerm === null ? [] : [`${rangeLabel}, term ${log.snapshotTerm} `, `${rangeLabel} `];
  const label = [...longLabels, "snapshot"].find(({ length }) => length <= width) ?? "";
  canvas.write(start, "░".repeat(width), "dim");
  const x = start.x + Math.floor((width - label.length) / 2);
  canvas.write({ x, y: start.y }, label, log.isStale ? "dim" : "bold");
}

/** Marks the commit index and nextIndex on the cell borders. */
function drawCommitAndNextIndexMarks(
  canvas: Canvas,
  y: number,
  log: GridLog,
  columns: readonly PlacedColumn[],
): LegendSymbolId[] {
  const { commitIndex, lastIndex } = log;
  const [first, last] = [columns[0], columns.at(-1)];
  if (first === undefined || last === undefined) return [];
  const legendSymbols: LegendSymbolId[] = [];
  const lastCommittedColumn = columns.findLast(
    ({ from, to }) => from <= lastIndex && Math.min(to, lastIndex) <= commitIndex,
  );
  const commitX = lastCommittedColumn === undefined ? first.x : rightBorder(lastCommittedColumn);
  const isInsideFold = columns.some(
    ({ from, to }) => from <= commitIndex && commitIndex < Math.min(to, lastIndex),
  );
  if (lastIndex > 0 && commitIndex <= last.to && !isInsideFold) {
    canvas.write({ x: commitX, y }, "┃", log.isStale ? "dim" : "leader");
    legendSymbols.push("commit");
  }
  const x = nextIndexMarkX(log, columns, commitX);
  if (x === null) return legendSymbols;
  canvas.write({ x, y }, "▷", "accent");
  return [...legendSymbols, "next"];
}

/** The x position of the nextIndex mark. Null if the entry at nextIndex has no column of its own. */
function nextIndexMarkX(
  { nextIndex, lastIndex }: GridLog,
  columns: readonly PlacedColumn[],
  commitX: number,
): number | null {
  const last = columns.at(-1);
  if (nextIndex === null || last === undefined) return null;
  if (last.from !== last.to && !last.isFolded) return null;
  const next = columns.find(({ from }) => from === nextIndex);
  if (next === undefined && nextIndex !== last.to + 1) return null;
  const x = next?.x ?? rightBorder(last);
  const isRightOfBorder = nextIndex > lastIndex || (x === commitX && nextIndex > 1);
  return isRightOfBorder ? x + 1 : x;
}

/**
 * Draws a horizontal border on line `y`, with a junction character wherever it meets a vertical
 * border from above or below.
 */
function drawHorizontalBorder(
  canvas: Canvas,
  y: number,
  borderXsAbove: readonly number[],
  borderXsBelow: readonly number[],
): void {
  const [first, last] = [
    Math.min(...borderXsAbove, ...borderXsBelow),
    Math.max(...borderXsAbove, ...borderXsBelow),
  ];
  let text = "";
  for (let x = first; x <= last; x++) {
    const junctionCharacters = x === first ? "─└┌├" : x === last ? "─┘┐┤" : "─┴┬┼";
    text += junctionCharacters.charAt(
      Number(borderXsAbove.includes(x)) + 2 * Number(borderXsBelow.includes(x)),
    );
  }
  if (text !== "") canvas.write({ x: first, y }, text, "dim");
}
