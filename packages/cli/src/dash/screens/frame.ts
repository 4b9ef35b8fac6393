import { effectOfPartition } from "../cluster-actions.ts";
import { printable, timeOfDay, truncate } from "../format.ts";
import type { NodeLink } from "../node-link.ts";
import { stepSentences } from "../slow-motion/notices.ts";
import { toAscii } from "../widgets/ascii.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { type ColourDepth, createPaint, type Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { comparePage } from "./compare-page.ts";
import { helpLines } from "./help.ts";
import { eventsPage, keysPage } from "./list-pages.ts";
import { logPage } from "./log-page.ts";
import { nodePage } from "./node-page.ts";
import {
  blanks,
  bottomLines,
  eventSection,
  header,
  overviewLines,
  type ScreenModel,
  type ScreenSize,
} from "./overview.ts";
import { partitionEditor } from "./partition-editor.ts";
import { sentences, wrapWords } from "./sentences.ts";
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
  nodes: null,
  log: logPage,
  events: eventsPage,
  speed: speedPage,
  keys: keysPage,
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
  if (draw !== null) {
    return withChrome(model, size, paint, (available) => draw(model, available, paint));
  }
  if (model.narration?.isSimulated === true) {
    return withChrome(model, size, paint, (available) =>
      eventSection(model, { ...available, rows: available.rows - 1 }, paint),
    );
  }
  if (model.narration !== null) return overviewLines(model, size, paint);
  const nothingKnown = model.view.health === "unreachable" && model.view.rows.length === 0;
  return nothingKnown || (model.view.health === "unreachable" && !hasStatus(model))
    ? withChrome(model, size, paint, (available) => unreachableCard(model, available, paint))
    : overviewLines(model, size, paint);
}

function hasStatus(model: ScreenModel): boolean {
  return model.view.rows.some((row) => row.status !== null || row.local !== null);
}

function withChrome(
  model: ScreenModel,
  size: ScreenSize,
  paint: Paint,
  content: (available: ScreenSize, paint: Paint) => readonly string[],
): readonly string[] {
  const bottom = bottomLines(model, size, paint);
  const rows = size.rows - 1 - bottom.length;
  const lines = content({ columns: size.columns, rows }, paint).slice(0, rows);
  return [header(model, size, paint), ...lines, ...blanks(rows - lines.length), ...bottom];
}

/** Lists the addresses that were tried, and the result for each. */
function unreachableCard(
  model: ScreenModel,
  available: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { view } = model;
  const attempts = view.attempts.map((link) => ` ✗ ${attemptText(link, view.nowMs)}`);
  const events = Math.max(0, available.rows - attempts.length - 6);
  return [
    rule("No node is reachable", "", available.columns, paint),
    ...attempts.map((line) => truncate(line, available.columns)),
    "",
    truncate(
      model.hint(" Is the cluster up? quorate up starts one; quorate ps -a lists them."),
      available.columns,
    ),
    "",
    rule("Events", "", available.columns, paint),
    ...eventLines(view.feed, { columns: available.columns, rows: events }, paint),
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
