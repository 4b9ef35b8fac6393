import { counted } from "@quorate/wire/text";
import { otherNodesFlag } from "../../cluster/health/missing-nodes.ts";
import { isUninitialized } from "../../cluster/reports/cluster-wording.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import { effectOfPartition } from "../controls/cluster-actions.ts";
import { compactCount, paintedWidthOf, printable, timeOfDay, truncate } from "../text/format.ts";
import type { NodeLink } from "../../dash-state/node-link.ts";
import { replayStepLines, withNotices } from "../slow-motion/notices.ts";
import { toAscii } from "../text/ascii.ts";
import { blankLines, FRAME_ROWS, noteLine, panel } from "../widgets/layout.ts";
import { type ColourDepth, createPaint, type Paint } from "../text/paint.ts";
import { comparePage, logPage } from "./log-page.ts";
import { helpLines } from "./help.ts";
import { eventsPage, historyPage, keysPage } from "./list-pages.ts";
import { hasLivePage, livePage, shownScene } from "./live-page.ts";
import { nodePage } from "./node-page.ts";
import { eventsPanel, nodesPage } from "./nodes-page.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { partitionEditor } from "./partition-editor.ts";
import { clusterStateSentences, wrapWords } from "../text/sentences.ts";
import { sequencePage, slowMotionPage } from "./slow-motion-page.ts";
import { speedPage } from "./speed-page.ts";
import { TABS, type UiState } from "../controls/ui-state.ts";
import { footerLine, statusLine } from "../widgets/footer.ts";
import { headerLine } from "../widgets/header.ts";
import { clusterStateParts, sceneSummary } from "../widgets/scene-header.ts";

/**
 * On screens at least this tall, the summary line below the header is always reserved, so that the
 * page does not shift when a fault appears.
 */
const RESERVED_SUMMARY_MIN_ROWS = 30;

/** How lines are drawn on this terminal. */
export interface DrawingStyle {
  readonly colours: ColourDepth;
  /** Only ASCII characters. */
  readonly ascii: boolean;
}

/**
 * The smallest screen on which the table of nodes fits. A smaller screen shows a few sentences
 * instead.
 */
const TABLE_MIN_SCREEN_SIZE: ScreenSize = { columns: 60, rows: 15 };

const PAGES = {
  nodes: overviewPage,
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
 * Renders one frame: at most `size.rows` lines of at most `size.columns` columns, which may contain
 * colour codes. The frame shows the same information if colours are off, or if only ASCII is used.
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
  if (size.columns < TABLE_MIN_SCREEN_SIZE.columns || size.rows < TABLE_MIN_SCREEN_SIZE.rows) {
    return smallScreen(model, size, paint);
  }
  const top = [header(model, size, paint), ...summaryLines(model, size, paint)];
  const bottom = bottomLines(model, size, paint);
  const rows = size.rows - top.length - bottom.length;
  const lines = pageLines(model, { columns: size.columns, rows }, paint).slice(0, rows);
  return [...top, ...lines, ...blankLines(rows - lines.length), ...bottom];
}

function pageLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { mode, page, scrollAnchor } = model.ui;
  if (mode === "help") return helpLines(size, paint, scrollAnchor ?? 0);
  if (otherNodesFlag(model.view.report) !== null) {
    return [noteLine("This cluster is stopped, and other nodes use its ports.", size.columns)];
  }
  if (mode === "partition") return partitionEditor(model, size, paint);
  return (mode === "slow" ? slowMotionPage : PAGES[page])(model, size, paint);
}

/**
 * The page of the `nodes` tab. Shows the animated cluster diagram (`livePage`) if there is one.
 * Otherwise shows the table of nodes, or the failed connection attempts if no node is known.
 */
function overviewPage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { view } = model;
  if (hasLivePage(model)) return livePage(model, size, paint);
  const hasStatus = view.rows.some((row) => row.status !== null || row.localNode !== null);
  return view.health === "unreachable" && !hasStatus
    ? unreachablePage(model, size, paint)
    : nodesPage(model, size, paint);
}

/** Lists the addresses that were tried, and the result for each. */
function unreachablePage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { view } = model;
  const texts = [
    ...view.connectionAttempts.map((link) => `✗ ${connectionAttemptText(link, view.nowMs)}`),
    "",
    model.rewriteCommands("Is the cluster up? quorate up starts one; quorate ps -a lists them."),
  ];
  const rows = Math.min(size.rows, texts.length + FRAME_ROWS);
  return [
    ...panel({ title: "No node is reachable" }, { ...size, rows }, paint, ({ columns }) =>
      texts.map((text) => noteLine(text, columns)),
    ),
    ...eventsPanel(model, { ...size, rows: size.rows - rows }, paint),
  ];
}

function connectionAttemptText(link: NodeLink, nowMs: number): string {
  const retryMs = (link.retryAtMs ?? nowMs) - nowMs;
  const retry = retryMs > 0 ? `; retry in ${(retryMs / 1000).toFixed(1)} s` : "";
  return `${printable(link.address)}  ${printable(link.problem ?? "no reply yet")}${retry}`;
}

function smallScreen(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { ui } = model;
  const hasPromptOrMessage = ui.mode !== "browse" || ui.message !== null;
  const status = hasPromptOrMessage ? bottomLines(model, size, paint).slice(0, 1) : [];
  const rows = size.rows - status.length;
  const { columns } = size;
  const hint = `enlarge to ${TABLE_MIN_SCREEN_SIZE.columns}x${TABLE_MIN_SCREEN_SIZE.rows} for the table; q quits`;
  const frozenNotice =
    ui.frozenMoment === null ? "" : `frozen at ${timeOfDay(ui.frozenMoment.atMs, "s")}.`;
  const texts = [
    ...(ui.mode === "partition"
      ? [`partition: ${effectOfPartition(model)}. Esc cancels.`]
      : (replayStepLines(ui) ?? clusterStateSentences(model))),
    ...(frozenNotice === "" ? [] : [frozenNotice]),
    hint,
  ];
  const lines = wrapWords(texts, { columns, rows });
  return [...lines, ...blankLines(rows - lines.length), ...status];
}

function header(model: ScreenModel, size: ScreenSize, paint: Paint): string {
  const scene = shownScene(model);
  const headerFields = {
    state: scene === null ? undefined : clusterStateParts(scene),
    clusterName: model.clusterName,
    frozenAtMs: model.ui.frozenMoment?.atMs ?? null,
    rewindPosition: model.rewindPosition,
    isReplay: model.permissions.isReplay === true,
    readOnly: model.permissions.readOnly && model.permissions.isReplay !== true,
  };
  return headerLine(model.view, headerFields, size.columns, paint);
}

/**
 * The summary line below the header. For an unhealthy cluster, it gives the reasons. For a healthy
 * one, it gives the quorum size, commit index and key count. While the animated diagram of the
 * cluster (the "scene") is shown, the line summarises that diagram instead.
 */
function summaryLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { view, rewriteCommands, ui } = model;
  const isTall = size.rows >= RESERVED_SUMMARY_MIN_ROWS;
  const isOverviewPage = ui.page === "nodes" && !["help", "partition", "slow"].includes(ui.mode);
  if (!isTall && (!isOverviewPage || hasLivePage(model))) return [];
  // Leave the summary empty during a slow-motion replay. The summary describes a single moment, so
  // it would contradict most of the replay's steps.
  if (ui.mode === "slow") return [""];
  const scene = shownScene(model);
  if (scene !== null) return [sceneSummary(scene, size.columns, paint)];
  const { quorum } = view.report;
  const reasons = isUninitialized(view.report) ? [initHint(view)] : view.report.reasons;
  const isHealthKnown = view.health !== "connecting";
  if (isHealthKnown && reasons.length > 0) {
    const text = truncate(` ${printable(rewriteCommands(reasons.join("; ")))}`, size.columns);
    return [paint.tone("warning", text)];
  }
  if (!isTall) return [];
  const { leader } = view.traffic;
  if (!isHealthKnown || leader === null) return [""];
  const keys = `${compactCount(leader.keyCount, 7)} ${leader.keyCount === 1 ? "key" : "keys"}`;
  const commitIndex = Math.max(leader.commitIndex, feedCommitIndex(model));
  const text = ` quorum: ${votesText(quorum)} · committed up to entry ${commitIndex} · ${keys}`;
  return [paint.tone("dim", truncate(text, size.columns))];
}

function initHint({ rows }: ClusterView): string {
  const address = rows.find(({ condition }) => condition === "waiting")?.address;
  return `There is no cluster yet. Create it: quorate init --endpoints ${address}`;
}

function votesText(votes: number): string {
  return counted(votes, "vote");
}

/** The highest commit index in the event feed, which can be ahead of the leader's last status. */
function feedCommitIndex({ view }: ScreenModel): number {
  return (
    view.feed.findLast(({ committedRange }) => committedRange !== null)?.committedRange?.to ?? 0
  );
}

/** The last lines of every screen: the status line, the tabs and the keyboard shortcuts. */
function bottomLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  if (!model.hasKeyboard) {
    return model.ui.message === null ? [] : [statusLine(model.ui, size.columns, paint)];
  }
  return [
    withNotices(statusLine(model.ui, size.columns, paint), model, size.columns, paint),
    tabsLine(model.ui, size.columns, paint),
    footerLine(model, size.columns, paint),
  ];
}

function tabsLine({ mode, page }: UiState, columns: number, paint: Paint): string {
  const tabs = TABS.map((tab, tabIndex) =>
    tab === page
      ? paint.tone("bold", `[${tabIndex + 1}:${tab}]`)
      : paint.tone("accent", `${tabIndex + 1}`) + paint.tone("dim", `:${tab}`),
  );
  const tabNames = ` ${tabs.join("  ")} `;
  const labelled = paint.tone("dim", " Pages ") + tabNames;
  const text = paintedWidthOf(labelled) < columns ? labelled : tabNames;
  const remainingColumns = columns - 1 - paintedWidthOf(text);
  if (mode !== "browse" || remainingColumns < 0) return paint.tone("frame", "─".repeat(columns));
  return paint.tone("frame", "─") + text + paint.tone("frame", "─".repeat(remainingColumns));
}
