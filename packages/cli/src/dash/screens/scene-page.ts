import { diagramLines } from "../diagram/draw.ts";
import type { Scene } from "../diagram/scene.ts";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { blankLines, noteLine } from "../widgets/layout.ts";
import { ringFooter, sceneLogsHeight, sceneLogsPanel } from "../widgets/scene-logs.ts";
import type { ScreenSize } from "./model.ts";

/**
 * A scene, with a sentence that explains it. A scene shows the nodes, their logs and the messages
 * in flight at one moment.
 */
interface NarratedScene {
  readonly scene: Scene;
  readonly sentence: string;
  /** A notice that explains why some messages are missing from the scene. */
  readonly missingMessagesNotice?: string | null;
  /**
   * Decides what to show if the logs and the ring diagram of nodes do not both fit. True keeps the
   * logs, and false keeps the diagram.
   */
  readonly needsLogs?: boolean;
}

/**
 * Rows are always reserved for a sentence of this many characters, so that the picture does not
 * shift when the sentence changes.
 */
const RESERVED_SENTENCE_LENGTH = 230;

/** Draws the scene with its explanatory sentence underneath, in exactly `size.rows` lines. */
export function sceneLines(
  { scene, sentence, missingMessagesNotice = null, needsLogs = true }: NarratedScene,
  size: ScreenSize,
  paint: Paint,
): string[] {
  const columns = size.columns - 2;
  const textLines = [
    ...wrapWords([printable(sentence)], { columns, rows: Infinity }).map((line) =>
      paint.tone("bold", ` ${line}`),
    ),
    ...(missingMessagesNotice === null
      ? []
      : [paint.tone("warning", noteLine(missingMessagesNotice, size.columns))]),
  ];
  const maxTextRows = Math.max(2, size.rows - sceneLogsHeight(scene, 1) + 1);
  const reservedTextRows = Math.min(maxTextRows - 1, Math.ceil(RESERVED_SENTENCE_LENGTH / columns));
  const extraTextRows = Math.max(0, Math.min(maxTextRows, textLines.length) - reservedTextRows);
  const lines = [
    ...drawScene(
      { scene, needsLogs },
      { ...size, rows: size.rows - reservedTextRows },
      extraTextRows,
      paint,
    ),
    ...textLines,
  ];
  return [...lines, ...blankLines(size.rows - lines.length)].slice(0, size.rows);
}

/**
 * Draws the first of these layouts that fits, leaving `extraTextRows` free for a long sentence:
 * - the nodes arranged in a ring, with their logs underneath;
 * - the ring alone, unless `needsLogs` is set;
 * - the logs alone, with the messages moving along horizontal lines (lanes) beside them.
 */
function drawScene(
  { scene, needsLogs }: { readonly scene: Scene; readonly needsLogs: boolean },
  { columns, rows }: ScreenSize,
  extraTextRows: number,
  paint: Paint,
): readonly string[] {
  const { length } = scene.nodes;
  // Each node's log takes 2 screen lines if the logs are separated by borders, and 1 line if not.
  // With more than five nodes, the ring is shown above the logs only if there is room for 2 lines
  // per log.
  for (const linesPerLog of length > 5 ? ([2] as const) : ([2, 1] as const)) {
    const logRows = sceneLogsHeight(scene, linesPerLog);
    if (rows - logRows < ringMinRows(scene, linesPerLog === 1)) continue;
    const ring = diagramLines(
      scene,
      { columns, rows: Math.max(0, rows - logRows - extraTextRows) },
      paint,
    );
    if (ring === null) continue;
    return [
      ...ring,
      ...sceneLogsPanel(
        scene,
        { columns, rows: logRows, linesPerLog, hasMessageLanes: false },
        paint,
      ),
    ];
  }
  const height = Math.max(0, rows - extraTextRows);
  if (!needsLogs && rows >= ringMinRows(scene, false)) {
    const ring = diagramLines(scene, { columns, rows: Math.max(0, height - 1) }, paint);
    if (ring !== null) return [...ring, ...ringFooter(scene, columns, paint)];
  }
  const linesPerLog =
    ([3, 2] as const).find((lineCount) => sceneLogsHeight(scene, lineCount) <= height) ?? 1;
  return sceneLogsPanel(
    scene,
    { columns, rows: height, linesPerLog, hasMessageLanes: true },
    paint,
  );
}

/**
 * The ring diagram's minimum height. With fewer rows, there is no room to show messages moving
 * between the nodes.
 */
function ringMinRows({ nodes, partitionSides }: Scene, isCompactLayout: boolean): number {
  if (nodes.length > 3) return nodes.length <= 5 ? 13 : 20;
  return isCompactLayout && partitionSides.length === 0 ? 8 : 10;
}
