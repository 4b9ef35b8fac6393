import { stripVTControlCharacters } from "node:util";

/** Rows of cells under column headings. */
export interface Table {
  readonly columns: readonly TableColumn[];
  readonly rows: readonly (readonly string[])[];
}

export interface TableColumn {
  readonly heading: string;
  readonly align?: "left" | "right";
  /** Where the cells go if the terminal is too narrow. The last such column gives way first. */
  readonly ifNarrow?: "belowRow" | "omitted";
}

/**
 * Matches characters that take two terminal columns: emoji, and the Unicode blocks for Chinese,
 * Japanese and Korean.
 */
const DOUBLE_WIDTH_PATTERN =
  /\p{Emoji_Presentation}|\uFE0F|[\u1100-\u115F\u2E80-\uA4CF\uAC00-\uD7A3\uF900-\uFAFF\uFF01-\uFF60\u{20000}-\u{3FFFD}]/u;

/**
 * A cell's width in terminal columns. No library is used for this, because loading one would take
 * longer than all of `quorate status`.
 */
export function widthOf(colouredText: string): number {
  const text = stripVTControlCharacters(colouredText);
  if (/^[ -~·–…→★✓✗]*$/u.test(text)) return text.length;
  const characters = [...new Intl.Segmenter().segment(text)];
  return (
    characters.length +
    characters.filter(({ segment }) => DOUBLE_WIDTH_PATTERN.test(segment)).length
  );
}

function pad(text: string, width: number, column: TableColumn): string {
  const fill = " ".repeat(Math.max(0, width - widthOf(text)));
  return column.align === "right" ? fill + text : text + fill;
}

function columnWidths(table: Table): number[] {
  return table.columns.map((column, columnIndex) =>
    Math.max(widthOf(column.heading), ...table.rows.map((row) => widthOf(row[columnIndex] ?? ""))),
  );
}

function padCells(table: Table, widths: readonly number[], cells: readonly string[]): string[] {
  return table.columns.map((column, columnIndex) =>
    pad(cells[columnIndex] ?? "", widths[columnIndex] ?? 0, column),
  );
}

/** For a terminal: a heading, then columns two spaces apart. */
function alignedTable(table: Table): string[] {
  const widths = columnWidths(table);
  const headings = table.columns.map((column) => column.heading);
  return [headings, ...table.rows].map((cells) =>
    padCells(table, widths, cells).join("  ").trimEnd(),
  );
}

/**
 * Like {@link alignedTable}, but takes out the columns that may give way until the table fits in
 * `width`. `wrap` breaks a line that is still too long.
 */
export function fittedTable(table: Table, width: number, wrap: (line: string) => string): string[] {
  const without = (taken: readonly number[]): string[] => {
    const isKept = (_: unknown, at: number): boolean => !taken.includes(at);
    const rows = table.rows.map((cells) => cells.filter(isKept));
    return alignedTable({ columns: table.columns.filter(isKept), rows });
  };
  const fits = (line: string): boolean => widthOf(line) <= width;
  const taken = table.columns.reduceRight(
    (others: readonly number[], { ifNarrow }, at) =>
      ifNarrow === undefined || without(others).every(fits) ? others : [at, ...others],
    [],
  );
  const below = taken.filter((at) => table.columns[at]?.ifNarrow === "belowRow");
  const mayGiveWay = table.columns.some(({ ifNarrow }) => ifNarrow !== undefined);
  return without(taken).flatMap((line, row) => {
    const cells = below.map((at) => table.rows[row - 1]?.[at] ?? "").filter((cell) => cell !== "");
    // A table that has no such column may hold stored values, which must not be changed.
    return mayGiveWay ? [line, ...cells.map((cell) => `  ${cell}`)].map(wrap) : [line];
  });
}

/** For pipes: tab-separated cells, without headings or truncation. */
export function tabSeparated(table: Table): string[] {
  return table.rows.map((cells) => cells.join("\t"));
}

/** For documents and email: ASCII borders. */
export function boxedTable(table: Table): string[] {
  const widths = columnWidths(table);
  const borderLine = `+${widths.map((width) => "-".repeat(width + 2)).join("+")}+`;
  const headings = table.columns.map((column) => column.heading);
  const line = (cells: readonly string[]): string =>
    `| ${padCells(table, widths, cells).join(" | ")} |`;
  return [borderLine, line(headings), borderLine, ...table.rows.map(line), borderLine];
}
