import { Canvas, cellsOf } from "../diagram/canvas.ts";
import { assignLanes, drawLane } from "../diagram/lanes.ts";
import { shortenName, noteVariants, roleSpans, termStyle, timerBar } from "../diagram/node-box.ts";
import { leadersIn, networkFault } from "../diagram/scene-facts.ts";
import type { Scene } from "../diagram/scene.ts";
import { type Span, widthOfSpans, writeSpans } from "../diagram/spans.ts";
import { countingVariants } from "../diagram/tally.ts";
import { gridWidth, mostRelevantColumns } from "../log-grid/columns.ts";
import { drawGrid, gridHeight, lineOfLog, type Pitch } from "../log-grid/grid.ts";
import { legendFooter, legendLines } from "../log-grid/legend.ts";
import { sceneLogs } from "../log-grid/logs.ts";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { FRAME_ROWS, panel } from "./layout.ts";

interface LogsLayout {
  readonly columns: number;
  readonly rows: number;
  /** The number of screen lines per log. */
  readonly pitch: Pitch;
  /**
   * Whether each log has its node's role, timer and a lane for messages beside it. Set when the
   * ring diagram of the nodes is not shown above the panel.
   */
  readonly hasLanes: boolean;
}

const NAME_MAX_WIDTH = 10;
const ROLE_WIDTH = 11;
const TIMER_WIDTH = 20;
/** In a narrower panel, roles are abbreviated to leave space for long logs. */
const FULL_ROLES_MIN_COLUMNS = 72;
const SHORT_LOG_MAX_ENTRIES = 6;
const LANE = { share: 0.25, maxWidth: 46 } as const;

/** As the logs grow, the message lanes shift right in steps of this width, so that they rarely move. */
const GROWTH_STEP = 12;

/** The panel's height: the frame, the grid, and a line for the count of votes or replicas. */
export function sceneLogsHeight({ nodes }: Scene, pitch: Pitch): number {
  return FRAME_ROWS + gridHeight(nodes.length, pitch) + 1;
}

/** The logs of a scene, with a legend in the bottom border and in any spare rows. */
export function sceneLogsPanel(scene: Scene, layout: LogsLayout, paint: Paint): readonly string[] {
  const { pitch, hasLanes } = layout;
  const canvas = new Canvas(layout.columns - 2, Math.max(0, layout.rows - FRAME_ROWS));
  const isTerse =
    hasLanes &&
    layout.columns < FULL_ROLES_MIN_COLUMNS &&
    scene.nodes.some(({ lastIndex }) => (lastIndex ?? 0) > SHORT_LOG_MAX_ENTRIES);
  const left = drawNames(canvas, scene, layout, isTerse);
  const width =
    canvas.width -
    left -
    (isTerse ? 0 : 1) -
    (hasLanes ? Math.floor(canvas.width * LANE.share) : 0);
  const logs = sceneLogs(scene);
  const columns = mostRelevantColumns(logs, width);
  const signs = drawGrid(canvas, left, { logs, columns, pitch });
  if (hasLanes) {
    const roundedGridWidth = Math.ceil(gridWidth(columns) / GROWTH_STEP) * GROWTH_STEP;
    drawLanes(canvas, scene, left + Math.min(width, Math.max(roundedGridWidth, 2 * GROWTH_STEP)), {
      pitch,
      hasTimers: pitch === 1 || isTerse,
    });
  }
  if (hasTimer(scene)) signs.add("timer");
  const spareRows = Math.max(0, layout.rows - sceneLogsHeight(scene, pitch));
  const counts = firstFitting(countingVariants(scene), canvas.width - 3);
  const y = gridHeight(logs.length, pitch) + (spareRows > 2 ? 1 : 0);
  writeSpans(canvas, { x: 2, y }, counts, canvas.width - 3);
  const legend = legendLines(
    signs,
    { columns: canvas.width - 3, rows: Math.min(3, spareRows + 1) },
    paint,
  );
  const lastLegendLine = legend.pop();
  const fault = hasLanes ? networkFault(scene) : null;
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
 * One line below the ring diagram, shown instead of the logs panel: the count of votes or replicas,
 * or else the legend of the timer bars.
 */
export function ringFooter(scene: Scene, columns: number, paint: Paint): readonly string[] {
  const counts = firstFitting(countingVariants(scene), columns - 2);
  if (counts.length === 0 && hasTimer(scene)) {
    return [legendFooter(new Set(["timer"]), columns, paint)];
  }
  const canvas = new Canvas(columns, 1);
  writeSpans(canvas, { x: 1, y: 0 }, counts, columns - 2);
  return canvas.lines(paint);
}

function hasTimer({ nodes }: Scene): boolean {
  return nodes.some(({ workings }) => (workings?.timer ?? null) !== null);
}

function firstFitting(variants: readonly Span[][], width: number): Span[] {
  return variants.find((spans) => widthOfSpans(spans) <= width) ?? variants.at(-1) ?? [];
}

/** Draws the labels to the left of the grid, and returns the column at which the grid starts. */
function drawNames(
  canvas: Canvas,
  { nodes }: Scene,
  { pitch, hasLanes }: LogsLayout,
  isTerse: boolean,
): number {
  const nameWidth = Math.min(
    NAME_MAX_WIDTH,
    Math.max(2, ...nodes.map(({ id }) => cellsOf(id).length)),
  );
  const prefix = canvas.width >= 100 ? "term " : "T";
  const terms = nodes.map(({ term }) => (term === null ? "" : prefix + term));
  const roleX = nameWidth + (isTerse ? 3 : 4);
  const termX = roleX + (isTerse ? 1 : ROLE_WIDTH + 1);
  const left = hasLanes ? termX + Math.max(0, ...terms.map(({ length }) => length)) + 1 : roleX + 1;
  canvas.write({ x: left - 6, y: 0 }, "index", "dim");
  for (const [row, node] of nodes.entries()) {
    const y = lineOfLog(row, pitch);
    canvas.write(
      { x: 2, y },
      shortenName(node, nameWidth),
      node.role === "leader" ? "leader" : "bold",
    );
    if (node.lastIndex === null) canvas.write({ x: left + 3, y }, "log unknown", "dim");
    if (node.lastIndex === 0) canvas.write({ x: left + 3, y }, "empty", "dim");
    if (!hasLanes) continue;
    if (node.isFocus) canvas.write({ x: 0, y }, "▸", "accent");
    const role = roleSpans(node, ROLE_WIDTH, false).map(([text, ink]): Span => [
      isTerse ? text.charAt(0) : text,
      ink,
    ]);
    writeSpans(canvas, { x: roleX, y }, role, ROLE_WIDTH);
    canvas.write({ x: termX, y }, terms[row] ?? "", termStyle(node));
    if (pitch === 1 || isTerse) continue;
    writeSpans(canvas, { x: 2, y: y + 1 }, timerBar(node, left - 2), left - 2);
  }
  return left;
}

/**
 * Draws each node's messages on horizontal lanes beside its log. A node with no message in flight
 * shows its election timer there instead and, during an election, its vote.
 */
function drawLanes(
  canvas: Canvas,
  scene: Scene,
  x: number,
  { pitch, hasTimers }: { readonly pitch: Pitch; readonly hasTimers: boolean },
): void {
  const width = Math.min(LANE.maxWidth, canvas.width - x - 1);
  const lanes = assignLanes(scene.messages, Math.min(2, pitch));
  canvas.write({ x, y: 0 }, "messages".padEnd(width - 7) + (width > 15 ? "from/to" : ""), "dim");
  for (const [row, node] of scene.nodes.entries()) {
    const y = lineOfLog(row, pitch);
    const nodeLanes = lanes.get(node.id) ?? [];
    for (const [line, lane] of nodeLanes.entries()) {
      drawLane(canvas, { x, y: y + line }, width, lane);
    }
    if (nodeLanes.length > 0) continue;
    const timer = hasTimers
      ? timerBar(node, Math.max(Math.min(TIMER_WIDTH, width - 1), width - 12))
      : [];
    const termHasLeader = leadersIn(scene).some(({ term }) => term === node.term);
    const remarks = noteVariants(termHasLeader ? { ...node, votedFor: null } : node);
    const variants = [...remarks.map((remark) => timer.concat(remark)), timer];
    writeSpans(canvas, { x: x + 1, y }, firstFitting(variants, width - 1), width - 1);
  }
}
