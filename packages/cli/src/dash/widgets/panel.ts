import { fitPainted, paintedWidthOf, truncate, widthOf } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";

interface Size {
  readonly columns: number;
  readonly rows: number;
}

/** The sanitized texts on a panel's frame. */
export interface PanelHeading {
  readonly title: string;
  /** At the top right. It is omitted if it does not fit beside the title. */
  readonly caption?: string;
  /** Painted text in the bottom border, from the left. It is omitted if it does not fit. */
  readonly footer?: string;
}

/** Rows that a panel's frame takes. */
export const FRAME_ROWS = 2;

/**
 * Draws a rounded frame of exactly `size`. `content` returns painted lines for the space inside the
 * frame, which has no padding. They are padded or cut to fit.
 */
export function panel(
  heading: PanelHeading,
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

function bottomBorder({ footer = "" }: PanelHeading, columns: number, paint: Paint): string {
  const rest = columns - 1 - paintedWidthOf(footer);
  if (footer === "" || rest < 0) return paint.tone("frame", `╰${"─".repeat(columns)}╯`);
  return paint.tone("frame", "╰─") + footer + paint.tone("frame", `${"─".repeat(rest)}╯`);
}

function topBorder({ title, caption = "" }: PanelHeading, columns: number, paint: Paint): string {
  const left = ` ${truncate(title, columns - 4)} `;
  const available = columns - 2 - widthOf(left);
  const right = caption !== "" && widthOf(caption) + 3 <= available ? ` ${caption} ` : "";
  return (
    paint.tone("frame", "╭─") +
    paint.tone("bold", left) +
    paint.tone("frame", "─".repeat(available - widthOf(right))) +
    paint.tone("dim", right) +
    paint.tone("frame", "─╮")
  );
}
