import { Canvas, toTerminalCells } from "../diagram/canvas.ts";
import { assignLanes, drawLane } from "../diagram/lanes.ts";
import {
  shortenName,
  noteVariants,
  roleSpans,
  termStyle,
  slowModeTimerBar,
} from "../diagram/node-box.ts";
import { leadersIn, networkFault } from "../diagram/scene-facts.ts";
import type { Scene } from "../diagram/scene.ts";
import { type Span, widthOfSpans, writeSpans } from "../diagram/spans.ts";
import { tallyLineVariants } from "../diagram/tally.ts";
import { gridWidth, mostRelevantColumns } from "../log-grid/columns.ts";
import { drawGrid, gridHeight, lineOfLog, type LinesPerLog } from "../log-grid/grid.ts";
import { legendFooter, legendLines } from "../log-grid/legend.ts";
import { logsFromScene } from "../log-grid/logs.ts";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { FRAME_ROWS, panel } from "./layout.ts";

/**
 * The layout of the logs panel. The panel draws the nodes' Raft logs as a grid, with a row for each
 * node and a box for each entry.
 */
interface LogsLayout {
  readonly columns: number;
  readonly rows: number;
  /** The number of screen lines per log. */
  readonly linesPerLog: LinesPerLog;
  /**
   * Whether to draw each node's role, election timer and messages beside its log. Messages travel
   * along horizontal lines, called lanes. This is true when the screen has no ring diagram (the
   * nodes drawn in a circle) to show those details.
   */
  readonly hasMessageLanes: boolean;
}

const NAME_MAX_WIDTH = 10;
const ROLE_WIDTH = 11;
const TIMER_WIDTH = 20;
/** In a narrower panel, roles are abbreviated to leave space for long logs. */
const FULL_ROLES_MIN_COLUMNS = 72;
const SHORT_LOG_MAX_ENTRIES = 6;
/**
 * The width of the message lanes. `share` is the fraction of the panel's width that is reserved for
 * them, and `maxWidth` is in characters.
 */
const MESSAGE_LANE_SIZE = { share: 0.25, maxWidth: 46 } as const;

/** As the logs grow, the message lanes shift right in steps of this width, so that they rarely move. */
const LANE_SHIFT_COLUMNS = 12;

/**
 * The panel's height: the border, the grid of logs, and the tally line. The tally line shows how
 * close an election or a log entry is to a majority.
 */
export function sceneLogsHeight({ nodes }: Scene, linesPerLog: LinesPerLog): number {
  return FRAME_ROWS + gridHeight(nodes.length, linesPerLog) + 1;
}

/**
 * The panel that shows each node's log as a row of boxes. `scene` is the cluster state to draw. The
 * legend goes in the bottom border and in any spare rows.
 */
export function sceneLogsPanel(scene: Scene, layout: LogsLayout, paint: Paint): readonly string[] {
  const { linesPerLog, hasMessageLanes } = layout;
  const canvas = new Canvas(layout.columns - 2, Math.max(0, layout.rows - FRAME_ROWS));
  const abbreviatesRoles =
    hasMessageLanes &&
    layout.columns < FULL_ROLES_MIN_COLUMNS &&
    scene.nodes.some(({ lastIndex }) => (lastIndex ?? 0) > SHORT_LOG_MAX_ENTRIES);
  const gridLeft = drawNodeLabels(canvas, scene, layout, abbreviatesRoles);
  const maxGridWidth =
    canvas.width -
    gridLeft -
    (abbreviatesRoles ? 0 : 1) -
    (hasMessageLanes ? Math.floor(canvas.width * MESSAGE_LANE_SIZE.share) : 0);
  const logs = logsFromScene(scene);
  const gridColumns = mostRelevantColumns(logs, maxGridWidth);
  const legendSymbols = drawGrid(canvas, gridLeft, { logs, columns: gridColumns, linesPerLog });
  if (hasMessageLanes) {
    const roundedGridWidth =
      Math.ceil(gridWidth(gridColumns) / LANE_SHIFT_COLUMNS) * LANE_SHIFT_COLUMNS;
    drawLanes(
      canvas,
      scene,
      gridLeft + Math.min(maxGridWidth, Math.max(roundedGridWidth, 2 * LANE_SHIFT_COLUMNS)),
      {
        linesPerLog,
        hasTimers: linesPerLog === 1 || abbreviatesRoles,
      },
    );
  }
  if (hasElectionTimer(scene)) legendSymbols.add("timer");
  const spareRows = Math.max(0, layout.rows - sceneLogsHeight(scene, linesPerLog));
  const tallySpans = firstFitting(tallyLineVariants(scene), canvas.width - 3);
  const y = gridHeight(logs.length, linesPerLog) + (spareRows > 2 ? 1 : 0);
  writeSpans(canvas, { x: 2, y }, tallySpans, canvas.width - 3);
  const legend = legendLines(
    legendSymbols,
    { columns: canvas.width - 3, rows: Math.min(3, spareRows + 1) },
    paint,
  );
  const lastLegendLine = legend.pop();
  const fault = hasMessageLanes ? networkFault(scene) : null;
  const heading = {
    title: fault === null ? "Logs" : `Logs, ${printable(fault)}`,
    caption:
      fault === null ? "a box is an entry, and its number is its term" : "a box shows its term",
    footer: lastLegendLine === undefined ? "" : ` ${lastLegendLine} `,
  };
  return panel(heading, layout, paint, () => [
    ...canvas.lines(paint).slice(0, canvas.height - legend.length),
    ...legend.map((line) => `  ${line}`),
  ]);
}

/**
 * The line below the ring diagram when the logs panel is hidden. Normally this is the tally line.
 * If there is nothing to tally, the line shows the legend of the election timer bars.
 */
export function ringFooter(scene: Scene, columns: number, paint: Paint): readonly string[] {
  const tallySpans = firstFitting(tallyLineVariants(scene), columns - 2);
  if (tallySpans.length === 0 && hasElectionTimer(scene)) {
    return [legendFooter(new Set(["timer"]), columns, paint)];
  }
  const canvas = new Canvas(columns, 1);
  writeSpans(canvas, { x: 1, y: 0 }, tallySpans, columns - 2);
  return canvas.lines(paint);
}

function hasElectionTimer({ nodes }: Scene): boolean {
  return nodes.some(({ internals }) => (internals?.electionTimer ?? null) !== null);
}

function firstFitting(variants: readonly Span[][], width: number): Span[] {
  return variants.find((spans) => widthOfSpans(spans) <= width) ?? variants.at(-1) ?? [];
}

/** Draws the labels to the left of the grid, and returns the column at which the grid starts. */
function drawNodeLabels(
  canvas: Canvas,
  { nodes }: Scene,
  { linesPerLog, hasMessageLanes }: LogsLayout,
  abbreviatesRoles: boolean,
): number {
  const nameWidth = Math.min(
    NAME_MAX_WIDTH,
    Math.max(2, ...nodes.map(({ id }) => toTerminalCells(id).length)),
  );
  const termPrefix = canvas.width >= 100 ? "term " : "T";
  const terms = nodes.map(({ term }) => (term === null ? "" : termPrefix + term));
  const roleX = nameWidth + (abbreviatesRoles ? 3 : 4);
  const termX = roleX + (abbreviatesRoles ? 1 : ROLE_WIDTH + 1);
  const gridLeft = hasMessageLanes
    ? termX + Math.max(0, ...terms.map(({ length }) => length)) + 1
    : roleX + 1;
  canvas.write({ x: gridLeft - 6, y: 0 }, "index", "dim");
  for (const [row, node] of nodes.entries()) {
    const y = lineOfLog(row, linesPerLog);
    canvas.write(
      { x: 2, y },
      shortenName(node, nameWidth),
      node.role === "leader" ? "leader" : "bold",
    );
    if (node.lastIndex === null) canvas.write({ x: gridLeft + 3, y }, "log unknown", "dim");
    if (node.lastIndex === 0) canvas.write({ x: gridLeft + 3, y }, "empty", "dim");
    if (!hasMessageLanes) continue;
    if (node.isFocused) canvas.write({ x: 0, y }, "▸", "accent");
    const role = roleSpans(node, ROLE_WIDTH, false).map(([text, style]): Span => [
      abbreviatesRoles ? text.charAt(0) : text,
      style,
    ]);
    writeSpans(canvas, { x: roleX, y }, role, ROLE_WIDTH);
    canvas.write({ x: termX, y }, terms[row] ?? "", termStyle(node));
    if (linesPerLog === 1 || abbreviatesRoles) continue;
    writeSpans(canvas, { x: 2, y: y + 1 }, slowModeTimerBar(node, gridLeft - 2), gridLeft - 2);
  }
  return gridLeft;
}

/**
 * Draws each node's messages on horizontal lanes beside its log. A node with no message in flight
 * shows its election timer there instead and, during an election, its vote.
 */
function drawLanes(
  canvas: Canvas,
  scene: Scene,
  x: number,
  { linesPerLog, hasTimers }: { readonly linesPerLog: LinesPerLog; readonly hasTimers: boolean },
): void {
  const width = Math.min(MESSAGE_LANE_SIZE.maxWidth, canvas.width - x - 1);
  const lanes = assignLanes(scene.messages, Math.min(2, linesPerLog));
  canvas.write({ x, y: 0 }, "messages".padEnd(width - 7) + (width > 15 ? "from/to" : ""), "dim");
  for (const [row, node] of scene.nodes.entries()) {
    const y = lineOfLog(row, linesPerLog);
    const nodeLanes = lanes.get(node.id) ?? [];
    for (const [line, lane] of nodeLanes.entries()) {
      drawLane(canvas, { x, y: y + line }, width, lane);
    }
    if (nodeLanes.length > 0) continue;
    const timer = hasTimers
      ? slowModeTimerBar(node, Math.max(Math.min(TIMER_WIDTH, width - 1), width - 12))
      : [];
    const termHasLeader = leadersIn(scene).some(({ term }) => term === node.term);
    const notes = noteVariants(termHasLeader ? { ...node, votedFor: null } : node);
    const variants = [...notes.map((note) => timer.concat(note)), timer];
    writeSpans(canvas, { x: x + 1, y }, firstFitting(variants, width - 1), width - 1);
  }
}
