import { effectOfPartition } from "../controls/cluster-actions.ts";
import { printable, timeOfDay } from "../text/format.ts";
import type { NodeLink } from "../../dash-state/node-link.ts";
import { stepSentences } from "../slow-motion/notices.ts";
import { toAscii } from "../text/ascii.ts";
import { note } from "../widgets/grid.ts";
import { blanks } from "../widgets/layout.ts";
import { type ColourDepth, createPaint, type Paint } from "../text/paint.ts";
import { FRAME_ROWS, panel } from "../widgets/panel.ts";
import { bottomLines, withChrome } from "./chrome.ts";
import { comparePage } from "./compare-page.ts";
import { helpLines } from "./help.ts";
import { eventsPage, historyPage, keysPage } from "./list-pages.ts";
import { logPage } from "./log-page.ts";
import { nodePage } from "./node-page.ts";
import { feedPanel, nodesPage } from "./nodes-page.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { partitionEditor } from "./partition-editor.ts";
import { sentences, wrapWords } from "../text/sentences.ts";
import { sequencePage } from "./sequence-page.ts";
import { slowMotionPage } from "./slow-motion-page.ts";
import { speedPage } from "./speed-page.ts";

/** How lines are drawn on this terminal. */
export interface DrawingStyle {
  readonly colours: ColourDepth;
  /** Only ASCII characters. */
  readonly ascii: boolean;
}

/** Smallest screen with a table of nodes. */
const TABLE_MIN: ScreenSize = { columns: 60, rows: 15 };

const PAGES = {
  nodes: firstPage,
  log: logPage,
  events: eventsPage,
  speed: speedPage,
  keys: keysPage,
  history: historyPage,
  sequence: sequencePage,
  node: nodePage,
  compare: comparePage,
} as const;

/**
 * Renders one frame: at most `size.rows` painted lines of at most `size.columns` columns. No
 * information is lost without colours or in ASCII.
 */
export function frameLines(
  model: ScreenModel,
  size: ScreenSize,
  style: DrawingStyle,
): readonly string[] {
  const paint = createPaint(style.colours);
  const lines = screenLines(model, size, paint).slice(0, size.rows);
  return style.ascii ? lines.map(toAscii) : lines;
}

function screenLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  if (size.columns < TABLE_MIN.columns || size.rows < TABLE_MIN.rows) {
    return smallScreen(model, size, paint);
  }
  const { mode, page, anchor } = model.ui;
  if (mode === "help") {
    return withChrome(model, size, paint, (available) => helpLines(available, paint, anchor ?? 0));
  }
  const draw =
    mode === "partition" ? partitionEditor : mode === "slow" ? slowMotionPage : PAGES[page];
  return withChrome(model, size, paint, (available) => draw(model, available, paint));
}

function firstPage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { view, narration } = model;
  if (narration?.isSimulated === true) return feedPanel(model, size, paint);
  const hasStatus = view.rows.some((row) => row.status !== null || row.local !== null);
  return narration === null && view.health === "unreachable" && !hasStatus
    ? unreachablePage(model, size, paint)
    : nodesPage(model, size, paint);
}

/** Lists the addresses that were tried, and the result for each. */
function unreachablePage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { view } = model;
  const texts = [
    ...view.attempts.map((link) => `✗ ${attemptText(link, view.nowMs)}`),
    "",
    model.hint("Is the cluster up? quorate up starts one; quorate ps -a lists them."),
  ];
  const rows = Math.min(size.rows, texts.length + FRAME_ROWS);
  return [
    ...panel({ title: "No node is reachable" }, { ...size, rows }, paint, ({ columns }) =>
      texts.map((text) => note(text, columns)),
    ),
    ...feedPanel(model, { ...size, rows: size.rows - rows }, paint),
  ];
}

function attemptText(link: NodeLink, nowMs: number): string {
  const retryMs = (link.retryAtMs ?? nowMs) - nowMs;
  const retry = retryMs > 0 ? `; retry in ${(retryMs / 1000).toFixed(1)} s` : "";
  return `${printable(link.address)}  ${printable(link.problem ?? "no reply yet")}${retry}`;
}

function smallScreen(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { ui } = model;
  const isAsking = ui.mode !== "browse" || ui.message !== null;
  const status = isAsking ? bottomLines(model, size, paint).slice(0, 1) : [];
  const rows = size.rows - status.length;
  const { columns } = size;
  const hint = `enlarge to ${TABLE_MIN.columns}x${TABLE_MIN.rows} for the table; q quits`;
  const clock = ui.frozen === null ? "" : `frozen at ${timeOfDay(ui.frozen.atMs, "s")}.`;
  const texts = [
    ...(ui.mode === "partition"
      ? [`partition: ${effectOfPartition(model)}. Esc cancels.`]
      : (stepSentences(ui) ?? sentences(model))),
    ...(clock === "" ? [] : [clock]),
    hint,
  ];
  const lines = wrapWords(texts, { columns, rows });
  return [...lines, ...blanks(rows - lines.length), ...status];
}
