import { fit, printable, truncate, widthOf } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";

/** A table whose first row is the headings. The last column takes the remaining width. */
export function grid(
  rows: readonly (readonly (string | number | null)[])[],
  columns: number,
  paint: Paint,
  gap = 2,
): string[] {
  const texts = rows.map((cells) => cells.map((cell) => printable(String(cell ?? "-"))));
  const needed = (texts[0] ?? []).map((_, at) =>
    Math.max(...texts.map((cells) => widthOf(cells[at] ?? ""))),
  );
  const spare = columns - needed.reduce((sum, width) => sum + width + gap, 0);
  // A column takes more than a third of the width only if the others do not need it.
  const widths = needed.map((width) =>
    Math.min(width, Math.max(Math.floor(columns / 3), width + spare)),
  );
  return texts.map((cells, row) => {
    const fitted = cells.map((cell, at) =>
      at === cells.length - 1 ? cell : fit(cell, widths[at] ?? 0),
    );
    return paint.tone(
      row === 0 ? "dim" : "plain",
      truncate(`  ${fitted.join(" ".repeat(gap))}`, columns),
    );
  });
}

/** A line of untrusted text, sanitized and truncated. */
export function note(text: string, columns: number): string {
  return truncate(` ${printable(text)}`, columns);
}
