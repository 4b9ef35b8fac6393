import { padOrTruncate, printable, truncate } from "../text/format.ts";
import { wrapWords } from "../text/sentences.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "../widgets/layout.ts";
import type { Playback } from "../controls/playback.ts";
import { offsetText } from "./sequence.ts";

interface Size {
  readonly columns: number;
  readonly rows: number;
}

function wrapAndTruncate(
  texts: readonly string[],
  columns: number,
  rows = Infinity,
): readonly string[] {
  const lines = wrapWords(texts.map(printable), { columns, rows: Infinity });
  if (lines.length <= rows) return lines;
  return [...lines.slice(0, rows - 1), truncate(lines.slice(rows - 1).join(" "), columns)];
}

/**
 * Draws a page of a step-by-step replay, with the sentence that explains the current step at the
 * bottom. `draw` fills the rows above the sentence.
 */
export function pageWithExplanation(
  playback: Playback,
  size: Size,
  paint: Paint,
  draw: (available: Size) => readonly string[],
): readonly string[] {
  const rows = Math.max(4, Math.floor(size.rows / 3));
  const explanationLines = explanationPanel(playback, { ...size, rows }, paint);
  return [...draw({ ...size, rows: size.rows - explanationLines.length }), ...explanationLines];
}

/**
 * A panel of at most `size.rows` lines that explains the current step. `episode` holds the steps
 * being replayed, which are built from events that the nodes recorded. `episode.gaps` holds
 * warnings that some of those events are missing, and the panel shows these warnings too. The panel
 * is tall enough for the longest explanation, so that nothing moves between steps. Its lower border
 * is a progress bar.
 */
function explanationPanel(
  { episode, step }: Playback,
  size: Size,
  paint: Paint,
): readonly string[] {
  const columns = size.columns - 4;
  const longestSentenceRows = Math.max(
    1,
    ...episode.steps.map(({ sentence }) => wrapAndTruncate([sentence], columns).length),
  );
  const sentenceRows = Math.max(
    1,
    Math.min(longestSentenceRows, size.rows - 2 - Math.min(1, episode.gaps.length)),
  );
  const warningLines = wrapAndTruncate(
    episode.gaps.map(({ text }) => `△ ${text}`),
    columns,
    Math.max(1, size.rows - 2 - sentenceRows),
  );
  const current = episode.steps[step];
  const sentence = wrapAndTruncate([current?.sentence ?? ""], columns, sentenceRows);
  const heading = {
    title: `Step ${step + 1} of ${episode.steps.length}${foldingHint(episode)}`,
    caption: current === undefined ? "" : offsetText(current),
    footer: paint.tone(
      "accent",
      "━".repeat(Math.ceil((columns * (step + 1)) / episode.steps.length)),
    ),
  };
  return panel(heading, { ...size, rows: 2 + sentenceRows + warningLines.length }, paint, () => [
    ...Array.from(
      { length: sentenceRows },
      (_, row) => ` ${paint.tone("bold", sentence[row] ?? "")}`,
    ),
    ...warningLines.map((line) => ` ${paint.tone("warning", line)}`),
  ]);
}

/**
 * The hint for the `u` key, which folds and unfolds the steps. Folding merges related steps into a
 * shorter list.
 */
function foldingHint({ unfolded, foldedSteps }: Playback["episode"]): string {
  if (unfolded !== undefined) return ` · u unfolds all ${unfolded.steps.length}`;
  return foldedSteps === undefined ? "" : " · u folds them";
}

/** Columns for the marker and the number of a step. */
const NUMBER_COLUMNS = 6;

/** The steps around the current one. Those that have not happened yet are dim. */
export function stepList({ episode, step }: Playback, size: Size, paint: Paint): readonly string[] {
  const lines = episode.steps.flatMap(({ sentence }, at) =>
    wrapAndTruncate([sentence], size.columns - NUMBER_COLUMNS - 1).map((text, row) => {
      const stepLabel =
        row === 0 ? `${at === step ? "▸" : " "}${padOrTruncate(String(at + 1), 3, "right")}` : "";
      return { at, text: padOrTruncate(stepLabel, NUMBER_COLUMNS) + text };
    }),
  );
  const centredFirstRow =
    lines.findIndex(({ at }) => at === step) - Math.floor((size.rows - 1) / 2);
  const firstVisibleRow = Math.max(0, Math.min(centredFirstRow, lines.length - size.rows));
  return lines
    .slice(firstVisibleRow, firstVisibleRow + size.rows)
    .map(({ at, text }) => paint.tone(at === step ? "bold" : at < step ? "plain" : "dim", text));
}
