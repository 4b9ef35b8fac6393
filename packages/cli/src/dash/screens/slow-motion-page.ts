import { diagramLines } from "../diagram/draw.ts";
import { printable, timeOfDay } from "../text/format.ts";
import { episodeScene } from "../slow-motion/episode-scene.ts";
import { hasEnded, messageProgress, type Playback } from "../controls/playback.ts";
import { pageWithExplanation, stepList } from "../slow-motion/step-panels.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "../widgets/layout.ts";
import { sceneLogsHeight, sceneLogsPanel } from "../widgets/scene-logs.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { sequenceLines } from "../slow-motion/sequence-lines.ts";
import { wrapWords } from "../text/sentences.ts";

/**
 * The width of the step list beside the diagram. `share` is its fraction of the screen's width,
 * capped at `max` columns. If that gives fewer than `min` columns, the list is not shown beside the
 * diagram.
 */
const STEP_LIST_WIDTH = { min: 40, max: 84, share: 0.38 } as const;

/**
 * The panel with the nodes' Raft logs is omitted if it would leave the diagram fewer rows than
 * this.
 */
const DIAGRAM_MIN_ROWS = 17;

/**
 * Draws one frame of the slow-motion replay of an episode (one election or write). It shows the
 * cluster diagram, the list of steps, and a sentence that explains the current step.
 */
export function slowMotionPage(
  { ui: { playback } }: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  if (playback === null) return [];
  return pageWithExplanation(playback, size, paint, (available) =>
    mainPanels(playback, available, paint),
  );
}

/**
 * Draws the cluster diagram, the nodes' Raft logs and the list of steps. Panels that do not fit are
 * omitted.
 */
function mainPanels(playback: Playback, size: ScreenSize, paint: Paint): readonly string[] {
  const { episode, step } = playback;
  const { rows } = size;
  const heading = { title: printable(episode.title), caption: playStateText(playback) };
  const drawStepList = (inner: ScreenSize) => stepList(playback, inner, paint);
  const scene = episodeScene(episode, step, messageProgress(playback));
  const sideListColumns = Math.min(
    STEP_LIST_WIDTH.max,
    Math.floor(size.columns * STEP_LIST_WIDTH.share),
  );
  const logRows = sceneLogsHeight(scene, 1) - 1;
  const hasLogs = rows - logRows >= DIAGRAM_MIN_ROWS;
  const diagramRows = hasLogs ? rows - logRows : rows;
  for (const listColumns of sideListColumns >= STEP_LIST_WIDTH.min ? [sideListColumns, 0] : [0]) {
    const columns = size.columns - listColumns;
    const diagram = diagramLines(scene, { columns: columns - 2, rows: diagramRows - 2 }, paint);
    if (diagram === null) continue;
    const stepListLines =
      listColumns === 0
        ? []
        : panel({ title: "Steps" }, { columns: listColumns, rows }, paint, drawStepList);
    const diagramAndLogLines = [
      ...panel(heading, { columns, rows: diagramRows }, paint, () => diagram),
      ...(hasLogs
        ? sceneLogsPanel(
            scene,
            { columns, rows: logRows, linesPerLog: 1, hasMessageLanes: false },
            paint,
          )
        : []),
    ];
    return diagramAndLogLines.map((line, row) => line + (stepListLines[row] ?? ""));
  }
  return panel(heading, size, paint, drawStepList);
}

function playStateText(playback: Playback): string {
  if (hasEnded(playback)) return "■ replay ended";
  return `${playback.playState === "playing" ? "► slow motion" : "‖ replay paused"} ×${playback.speed}`;
}

/**
 * Draws the sequence diagram of an election or a write, with a sentence below it that explains the
 * current step.
 */
export function sequencePage(
  { ui }: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { playback, noEpisodeReason } = ui;
  if (playback === null) {
    return panel({ title: "Sequence" }, size, paint, (inner) =>
      wrapWords(
        [
          "",
          printable(noEpisodeReason ?? "Reading the nodes' traces …"),
          "",
          "e replays the last election, and W the last write.",
        ],
        { ...inner, columns: inner.columns - 2 },
      ).map((line) => ` ${line}`),
    );
  }
  const { episode, step } = playback;
  return pageWithExplanation(playback, size, paint, (available) => {
    const inner = { columns: available.columns - 2, rows: available.rows - 2 };
    const { lines, isComplete } = sequenceLines(episode, step, inner, paint);
    const heading = {
      title: printable(episode.title),
      caption: `${timeOfDay(episode.wonAtMs ?? episode.atMs, "s")}${isComplete ? "" : " · ↑↓ more"}`,
    };
    return panel(heading, available, paint, () => lines);
  });
}
