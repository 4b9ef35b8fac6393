import { printable, truncate, widthOf } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { blankLines } from "../widgets/layout.ts";

/** The text above the live view. */
export interface Caption {
  readonly title: string;
  readonly texts: readonly string[];
}

/** A text of this length fits in three rows of 80 columns. */
export const CAPTION_MAX_LENGTH = 216;

/**
 * Draws a caption. A short caption is padded to the rows that `CAPTION_MAX_LENGTH` characters need,
 * so that the diagram below stays in place.
 */
export function captionLines({ title, texts }: Caption, width: number, paint: Paint): string[] {
  const columns = Math.max(1, width - 2);
  const rows = Math.ceil(CAPTION_MAX_LENGTH / columns);
  const heading = truncate(` ${title} `, width);
  const lines = wrapWords(texts.map(printable), { columns, rows: 2 * rows });
  return [
    paint.tone("accent", heading + "─".repeat(width - widthOf(heading))),
    ...lines.map((line) => ` ${line}`),
    ...blankLines(rows - lines.length),
  ];
}
