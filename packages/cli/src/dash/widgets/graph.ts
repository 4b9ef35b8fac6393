import { compactCount, truncate, widthOf } from "../text/format.ts";
import { sideBySide, panel, type PanelLabels, splitEvenly } from "./layout.ts";
import type { Paint, Tone } from "../text/paint.ts";

/** One quantity over time. */
export interface Series {
  /** One value for each time in the graph's `timesMs`. Null is drawn as a gap, not as zero. */
  readonly values: readonly (number | null)[];
  readonly shape: "area" | "line";
  readonly tone: Tone;
}

/** A graph of values over time, with the newest sample at the right edge. */
export interface Graph extends PanelLabels {
  /** When the samples were taken. Each describes the interval since the previous one. */
  readonly timesMs: readonly number[];
  readonly spanMs: number;
  /** Where two series share a cell, the cell gets the colour of the earlier series. */
  readonly series: readonly Series[];
  /** The y axis extends at least to this value, so that small values look small. */
  readonly minAxisTop: number;
  /** Shown if nothing is above zero. */
  readonly emptyText: string;
}

interface Size {
  readonly columns: number;
  readonly rows: number;
}

const LABEL_COLUMNS = 4;

/**
 * A braille character has 2x4 dots. `DOT_BITS[x][y]` is the bit for the dot in column x and row y,
 * where row 0 is the bottom.
 */
const DOT_BITS = [
  [0x40, 0x04, 0x02, 0x01],
  [0x80, 0x20, 0x10, 0x08],
] as const;
const BRAILLE_BLANK = 0x2800;

/**
 * Draws a grid of graphs that fills `size`. Each element of `graphRows` holds the graphs that appear
 * side by side.
 */
export function graphGrid(
  graphRows: readonly (readonly Graph[])[],
  size: Size,
  paint: Paint,
): readonly string[] {
  const heights = splitEvenly(size.rows, graphRows.length);
  return graphRows.flatMap((graphs, gridRow) => {
    const widths = splitEvenly(size.columns, graphs.length);
    const rows = heights[gridRow] ?? 0;
    return sideBySide(
      ...graphs.map((graph, at) => graphPanel(graph, { columns: widths[at] ?? 0, rows }, paint)),
    );
  });
}

/** Draws a graph in a panel, with its scale at the left and its time axis in the bottom border. */
function graphPanel(graph: Graph, size: Size, paint: Paint): readonly string[] {
  const footer = timeAxis(graph.spanMs, size.columns - LABEL_COLUMNS - 2, paint);
  return panel({ ...graph, footer }, size, paint, ({ columns, rows }) => {
    const plotSize = { columns: Math.max(0, columns - LABEL_COLUMNS - 2), rows };
    const highest = maxValue(graph);
    const axisTop = roundUpAxisTop(Math.max(graph.minAxisTop, highest));
    const lines = plotLines(graph, axisTop, plotSize, paint);
    if (highest === 0 && rows > 1) {
      lines[(rows - 1) >> 1] = paint.tone("dim", centred(graph.emptyText, plotSize.columns));
    }
    return lines.map((line, row) => axisCell(axisTop, row, rows, paint) + line);
  });
}

/** The highest value in any series, or 0 if the graph is empty. */
export function maxValue({ series }: Graph): number {
  return Math.max(0, ...series.flatMap(({ values }) => values.map(Number)));
}

/**
 * Rounds up to 1, 2, 4, 6 or 8 times a power of ten, so that the midpoint of the axis is a round
 * number too.
 */
function roundUpAxisTop(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 4, 6, 8].find((step) => step * unit >= value) ?? 10);
}

/**
 * One row of the y axis. The top and bottom are labelled, and the middle only if a row lies exactly
 * there.
 */
function axisCell(axisTop: number, row: number, rows: number, paint: Paint): string {
  const isLabelled = row === 0 || row === rows - 1 || (rows >= 5 && 2 * row === rows - 1);
  if (!isLabelled) return " ".repeat(LABEL_COLUMNS) + paint.tone("frame", "│");
  const value = row === 0 ? axisTop : axisTop * (1 - row / (rows - 1));
  const label = compactCount(value, 3).replace(".0", "").padStart(LABEL_COLUMNS);
  return paint.tone("dim", label) + paint.tone("frame", "┤");
}

function timeAxis(spanMs: number, columns: number, paint: Paint): string {
  const seconds = spanMs / 1000;
  const labels = [` -${seconds}s `, ...(columns >= 30 ? [` -${seconds / 2}s `] : []), " now "];
  const gaps = splitEvenly(Math.max(0, columns - labels.join("").length), labels.length - 1);
  const gapsBeforeLabels = [LABEL_COLUMNS - 1, ...gaps];
  return labels
    .map(
      (label, at) =>
        paint.tone("frame", "─".repeat(gapsBeforeLabels[at] ?? 0)) + paint.tone("dim", label),
    )
    .join("");
}

function centred(text: string, columns: number): string {
  const truncated = truncate(text, columns);
  return " ".repeat((columns - widthOf(truncated)) >> 1) + truncated;
}

function plotLines(graph: Graph, axisTop: number, { columns, rows }: Size, paint: Paint): string[] {
  const bits = new Uint8Array(columns * rows);
  const tones: (Tone | undefined)[] = [];
  for (const { values, shape, tone } of graph.series) {
    const heights = resample(graph, values, 2 * columns).map((value) =>
      value === null
        ? null
        : Math.ceil((value / axisTop) * (4 * rows - 1) - (shape === "line" ? 0.5 : 0)),
    );
    for (const [x, height] of heights.entries()) {
      if (height === null) continue;
      // A line is joined to its previous value by a vertical stroke.
      const strokeStart = shape === "area" ? 0 : (heights[x - 1] ?? height);
      for (let y = Math.min(height, strokeStart); y <= Math.max(height, strokeStart); y += 1) {
        const cell = (rows - 1 - (y >> 2)) * columns + (x >> 1);
        bits[cell] = (bits[cell] ?? 0) | (DOT_BITS[x % 2]?.[y % 4] ?? 0);
        tones[cell] ??= tone;
      }
    }
  }
  return Array.from({ length: rows }, (_, row) => {
    let line = "";
    let sameToneText = "";
    let currentTone: Tone = "plain";
    for (let cell = row * columns; cell < (row + 1) * columns; cell += 1) {
      const tone: Tone = tones[cell] ?? currentTone;
      if (tone !== currentTone) {
        [line, sameToneText, currentTone] = [
          line + paint.tone(currentTone, sameToneText),
          "",
          tone,
        ];
      }
      sameToneText +=
        bits[cell] === 0 ? " " : String.fromCharCode(BRAILLE_BLANK + (bits[cell] ?? 0));
    }
    return line + paint.tone(currentTone, sameToneText);
  });
}

/**
 * Returns one value per column of braille dots. If several samples fall into one column, the
 * highest is used, so that peaks remain visible.
 */
function resample(
  { timesMs, spanMs }: Graph,
  values: Series["values"],
  dotColumnCount: number,
): (number | null)[] {
  const result = Array.from({ length: dotColumnCount }, (): number | null => null);
  const endMs = timesMs.at(-1) ?? 0;
  const dotColumnOf = (atMs: number): number =>
    Math.round(dotColumnCount * (1 - (endMs - atMs) / spanMs));
  for (const [at, value] of values.entries()) {
    if (value === null) continue;
    const atMs = timesMs[at] ?? endMs;
    const end = dotColumnOf(atMs);
    const start = Math.min(end - 1, dotColumnOf(timesMs[at - 1] ?? atMs));
    for (let x = Math.max(0, start); x < end; x += 1) result[x] = Math.max(result[x] ?? 0, value);
  }
  return result;
}
