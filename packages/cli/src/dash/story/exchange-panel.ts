import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { FRAME_ROWS, panel } from "../widgets/layout.ts";

/** A step's main message, and what one node makes of it, in the terms of the paper. */
export interface Exchange {
  /** Where the message is defined, such as "Figure 2". */
  readonly source: string;
  readonly heading: string;
  /** Up to four pairs of a label and a text. */
  readonly rows: readonly (readonly [string, string])[];
}

const LABEL_WIDTH = 11;
/** In a narrower panel, most texts take two lines. */
const WIDE_COLUMNS = 120;

/** The same for every step, so that the picture above the panel stays in place. */
export function exchangePanelHeight(columns: number): number {
  return FRAME_ROWS + (columns >= WIDE_COLUMNS ? 5 : 9);
}

export function exchangePanel(
  { source, heading, rows }: Exchange,
  columns: number,
  paint: Paint,
): readonly string[] {
  const textSize = { columns: columns - LABEL_WIDTH - 3, rows: Infinity };
  const lines = rows.flatMap(([label, text]) =>
    wrapWords([printable(text)], textSize).map(
      (line, row) =>
        paint.tone("dim", ` ${row === 0 ? printable(label) : ""}`.padEnd(LABEL_WIDTH)) +
        line.replaceAll(/(?<=\w=)\S+/gu, (value) => paint.tone("accent", value)),
    ),
  );
  const height = Math.min(exchangePanelHeight(columns), lines.length + FRAME_ROWS);
  const labels = { title: printable(heading), caption: source };
  return panel(labels, { columns, rows: height }, paint, () => lines);
}
