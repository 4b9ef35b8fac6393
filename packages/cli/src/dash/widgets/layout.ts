import {
  padOrTruncate,
  fitPainted,
  paintedWidthOf,
  printable,
  truncate,
  truncateDistinctly,
  widthOf,
} from "../text/format.ts";
import type { Paint } from "../text/paint.ts";

/** Splits `total` cells into `parts` nearly equal shares, the larger ones first. */
export function splitEvenly(total: number, parts: number): number[] {
  return Array.from({ length: parts }, (_, at) => Math.floor((total + parts - 1 - at) / parts));
}

/** Puts blocks of equal height side by side. The lines of a block must all be equally wide. */
export function sideBySide(...blocks: readonly (readonly string[])[]): string[] {
  return (blocks[0] ?? []).map((_, row) => blocks.map((block) => block[row] ?? "").join(""));
}

/** `count` empty lines; none if `count` is negative. */
export function blankLines(count: number): readonly string[] {
  return Array.from({ length: Math.max(0, count) }, () => "");
}

/**
 * Lays out a table whose first row holds the headings. `columns` is the available width in terminal
 * cells. The table's last column takes whatever width remains. The cells of `keyColumn` keep the parts
 * that tell them apart.
 */
export function tableLines(
  rows: readonly (readonly (string | number | null)[])[],
  columns: number,
  paint: Paint,
  { gap = 2, keyColumn }: { readonly gap?: number; readonly keyColumn?: number } = {},
): string[] {
  const texts = rows.map((cells) => cells.map((cell) => printable(String(cell ?? "-"))));
  const contentWidths = (texts[0] ?? []).map((_, at) =>
    Math.max(...texts.map((cells) => widthOf(cells[at] ?? ""))),
  );
  const spareWidth = columns - contentWidths.reduce((sum, width) => sum + width + gap, 0);
  // A column takes more than a third of the width only if the others do not need it.
  const widths = contentWidths.map((width) =>
    Math.min(width, Math.max(Math.floor(columns / 3), width + spareWidth)),
  );
  if (keyColumn !== undefined) {
    const indent = widths.slice(0, keyColumn).reduce((sum, width) => sum + width + gap, 2);
    const width = keyColumn === widths.length - 1 ? columns - indent : (widths[keyColumn] ?? 0);
    const keys = truncateDistinctly(
      texts.map((cells) => cells[keyColumn] ?? ""),
      width,
    );
    for (const [row, cells] of texts.entries()) cells[keyColumn] = keys[row] ?? "";
  }
  return texts.map((cells, row) => {
    const fitted = cells.map((cell, at) =>
      at === cells.length - 1 ? cell : padOrTruncate(cell, widths[at] ?? 0),
    );
    return paint.tone(
      row === 0 ? "dim" : "plain",
      truncate(`  ${fitted.join(" ".repeat(gap))}`, columns),
    );
  });
}

/** A line of untrusted text, sanitized and truncated. */
export function noteLine(text: string, columns: number): string {
  return truncate(` ${printable(text)}`, columns);
}

interface Size {
  readonly columns: number;
  readonly rows: number;
}

/**
 * The texts on a panel's frame. The caller must already have removed unprintable characters from
 * untrusted text.
 */
export interface PanelLabels {
  readonly title: string;
  /** At the top right. It is omitted if it does not fit beside the title. */
  readonly caption?: string;
  /**
   * Left-aligned text in the bottom border, which may contain colour codes. It is omitted if it
   * does not fit.
   */
  readonly footer?: string;
}

/** Rows that a panel's frame takes. */
export const FRAME_ROWS = 2;

/**
 * Draws a rounded frame of exactly `size`. The callback `content` receives the size inside the
 * frame, and returns the lines to show there. The lines may contain colour codes, and are padded or
 * cut to fit.
 */
export function panel(
  heading: PanelLabels,
  size: Size,
  paint: Paint,
  content: (inner: Size) => readonly string[],
): readonly string[] {
  const inner = { columns: size.columns - 2, rows: size.rows - 2 };
  if (inner.columns < 4 || inner.rows < 0) {
    return Array.from({ length: size.rows }, () => " ".repeat(Math.max(0, size.columns)));
  }
  const lines = inner.rows === 0 ? [] : content(inner);
  const side = paint.tone("frame", "│");
  return [
    topBorder(heading, inner.columns, paint),
    ...Array.from(
      { length: inner.rows },
      (_, row) => side + fitPainted(lines[row] ?? "", inner.columns) + side,
    ),
    bottomBorder(heading, inner.columns, paint),
  ];
}

function bottomBorder({ footer = "" }: PanelLabels, columns: number, paint: Paint): string {
  const remainingColumns = columns - 1 - paintedWidthOf(footer);
  if (footer === "" || remainingColumns < 0) return paint.tone("frame", `╰${"─".repeat(columns)}╯`);
  return (
    paint.tone("frame", "╰─") + footer + paint.tone("frame", `${"─".repeat(remainingColumns)}╯`)
  );
}

function topBorder({ title, caption = "" }: PanelLabels, columns: number, paint: Paint): string {
  const titleText = ` ${truncate(title, columns - 4)} `;
  const available = columns - 2 - widthOf(titleText);
  const captionText = caption !== "" && widthOf(caption) + 3 <= available ? ` ${caption} ` : "";
  return (
    paint.tone("frame", "╭─") +
    paint.tone("bold", titleText) +
    paint.tone("frame", "─".repeat(available - widthOf(captionText))) +
    paint.tone("dim", captionText) +
    paint.tone("frame", "─╮")
  );
}
