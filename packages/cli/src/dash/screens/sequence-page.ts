import { printable, timeOfDay } from "../text/format.ts";
import { sequenceLines } from "../slow-motion/sequence-lines.ts";
import { aboveSentence } from "../slow-motion/step-panels.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "../widgets/panel.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { wrapWords } from "../text/sentences.ts";

/** The sequence diagram of an election or a write, above the sentence of the marked step. */
export function sequencePage(
  { ui }: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { playback, noEpisode } = ui;
  if (playback === null) {
    return panel({ title: "Sequence" }, size, paint, (inner) =>
      wrapWords(
        [
          "",
          printable(noEpisode ?? "Reading the nodes' traces …"),
          "",
          "e replays the last election, and W the last write.",
        ],
        { ...inner, columns: inner.columns - 2 },
      ).map((line) => ` ${line}`),
    );
  }
  const { episode, step } = playback;
  return aboveSentence(playback, size, paint, (available) => {
    const inner = { columns: available.columns - 2, rows: available.rows - 2 };
    const { lines, isComplete } = sequenceLines(episode, step, inner, paint);
    const heading = {
      title: printable(episode.title),
      caption: `${timeOfDay(episode.wonAtMs ?? episode.atMs, "s")}${isComplete ? "" : " · ↑↓ more"}`,
    };
    return panel(heading, available, paint, () => lines);
  });
}
