import { passageLines } from "../../lab/passage-lines.ts";
import type { Permissions } from "../actions.ts";
import { fit, printable, truncate } from "../format.ts";
import type { Lookups } from "../lookups.ts";
import type { Narration } from "../narration.ts";
import type { ClusterView, NodeRow } from "../select.ts";
import { withNotices } from "../slow-motion/notices.ts";
import { TABS, type UiState } from "../ui-state.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { footerLines, statusLine } from "../widgets/footer.ts";
import { headerLine } from "../widgets/header.ts";
import { note } from "../widgets/grid.ts";
import { leaderBand } from "../widgets/leader-band.ts";
import { logLegend, logMarks, logStrip, logWindow } from "../widgets/log-strip.ts";
import { nodeTable, type TableDetail } from "../widgets/node-table.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { trafficLines } from "../widgets/traffic-lines.ts";

/** Everything that is needed to draw a frame. */
export interface ScreenModel {
  readonly view: ClusterView;
  readonly ui: UiState;
  readonly selected: NodeRow | null;
  readonly lookups: Lookups;
  readonly narration: Pick<Narration, "passages" | "prompt" | "isSimulated"> | null;
  /** Position of the displayed moment in the history, such as "12/40". */
  readonly position: string;
  readonly permissions: Permissions;
  readonly clusterName: string;
  /** Rewrites the `quorate` commands in a text so that they can be pasted into the user's shell. */
  readonly hint: (text: string) => string;
  /** Whether keyboard input is available. Without it there is no footer. */
  readonly hasKeys: boolean;
}

/** Columns and rows of the terminal. */
export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

/** Rows reserved for events. The nodes scroll if necessary. */
const EVENTS_MIN = 2;

/** The overview: nodes, their logs, traffic and events. Exactly `size.rows` lines. */
export function overviewLines(
  model: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  const detail = detailOf(size);
  const top = [header(model, size, paint), ...reasonLines(model, size.columns, paint)];
  const traffic =
    detail === "compact" || model.narration !== null
      ? []
      : trafficSection(model.view, size.columns, paint);
  const bottom = bottomLines(model, size, paint);
  const available = size.rows - top.length - traffic.length - bottom.length;
  const perNode = detail === "wide" ? 3 : 1;
  const fixed = detail === "wide" ? 4 : 2;
  const fits = Math.max(1, Math.floor((available - fixed - EVENTS_MIN - 1) / perNode));
  const rows = visibleRows(model, fits);
  const nodes = [
    nodesRule(model.view, detail, size.columns, paint),
    ...nodeTable(
      model.view,
      { rows, selectedId: model.hasKeys ? (model.selected?.id ?? null) : null },
      { columns: size.columns, detail },
      paint,
    ),
    ...(detail === "wide" ? logSection(model.view, rows, size.columns, paint) : []),
  ];
  const eventRows = Math.max(0, available - nodes.length - 1);
  const events = eventSection(model, { columns: size.columns, rows: eventRows }, paint);
  const middle = detail === "wide" ? [...traffic, ...nodes] : [...nodes, ...traffic];
  const lines = [...top, ...middle, ...events];
  const padded = [...lines, ...blanks(size.rows - lines.length - bottom.length), ...bottom];
  return padded.slice(0, size.rows);
}

/** A title rule and `size.rows` lines of events. A lab story replaces the events. */
export function eventSection(
  { view, narration, ui }: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): string[] {
  const { columns, rows } = size;
  if (narration === null) {
    return [rule("Events", "", columns, paint), ...eventLines(view.feed, size, paint)];
  }
  const lines = narration.passages
    .slice(0, ui.anchor ?? Infinity)
    .flatMap((passage) => passageLines(passage, columns - 2));
  return [
    rule(
      lines.length > rows || ui.anchor !== null ? "Story (↑↓ scroll)" : "Story",
      narration.prompt,
      columns,
      paint,
    ),
    ...lines.slice(Math.max(0, lines.length - rows)).map((line) => note(line, columns)),
  ];
}

function detailOf({ columns, rows }: ScreenSize): TableDetail {
  if (columns >= 120 && rows >= 36) return "wide";
  return columns >= 80 && rows >= 24 ? "standard" : "compact";
}

/** The first line of every screen. */
export function header(model: ScreenModel, size: ScreenSize, paint: Paint): string {
  const facts = {
    clusterName: model.clusterName,
    frozenAtMs: model.ui.frozen?.atMs ?? null,
    position: model.position,
    isReplay: model.permissions.isReplay === true,
    readOnly: model.permissions.readOnly && model.permissions.isReplay !== true,
  };
  return headerLine(model.view, facts, size.columns, paint);
}

/** Why the cluster is not healthy, in one line. */
function reasonLines({ view, hint }: ScreenModel, columns: number, paint: Paint): string[] {
  const { reasons } = view.report;
  if (reasons.length === 0 || view.health === "connecting") return [];
  const text = truncate(` ${printable(hint(reasons.join("; ")))}`, columns);
  return [paint.tone("warning", text)];
}

/** Status line and keys, as the last lines of every screen. */
export function bottomLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  if (!model.hasKeys) {
    return model.ui.message === null ? [] : [statusLine(model.ui, size.columns, paint)];
  }
  const tabs = TABS.map((page, at) =>
    page === model.ui.page ? `[${at + 1} ${page}]` : `${at + 1} ${page}`,
  );
  const rows = size.rows >= 24 ? 2 : 1;
  const keys = footerLines(model, { columns: size.columns, rows }, paint);
  return [
    withNotices(statusLine(model.ui, size.columns, paint), model, size.columns, paint),
    rule(model.ui.mode === "browse" ? tabs.join("  ") : "", "", size.columns, paint),
    ...keys,
    ...blanks(rows - keys.length),
  ];
}

function nodesRule(view: ClusterView, detail: TableDetail, columns: number, paint: Paint): string {
  const { from, to } = logWindow(view.scale, standardLogColumns(columns));
  const shown = detail === "standard" && to > 0 ? `log ${from} ─► ${to}` : "";
  return rule("Nodes", shown, columns, paint);
}

/** Approximate width of the table's log column. Used only for the title. */
function standardLogColumns(columns: number): number {
  return Math.max(1, columns - 59);
}

function trafficSection(view: ClusterView, columns: number, paint: Paint): readonly string[] {
  return [
    rule("Traffic", "last 30 s", columns, paint),
    ...trafficLines(view, columns, paint),
    leaderBand(view, columns, paint),
  ];
}

/** All logs aligned by index, each with its commit, match and next index marked below it. */
export function logSection(
  view: ClusterView,
  rows: readonly NodeRow[],
  columns: number,
  paint: Paint,
): readonly string[] {
  const nameColumns = Math.max(4, ...rows.map((row) => Math.min(12, row.id.length)));
  const window = logWindow(view.scale, columns - nameColumns - 4);
  const cells =
    window.step === 1
      ? "one entry per column, shown as its term"
      : `${window.step} entries per column, one band per term`;
  const title = `Replicated log: ${cells}`;
  return [
    rule(title, `${window.from}…${window.to}`, columns, paint),
    ...logLegend(window, columns, paint),
    ...rows.flatMap((row) => {
      const name = fit(row.id, nameColumns);
      if (row.status === null) {
        return [`  ${name} ${paint.tone("dim", printable(row.note ?? "no status received"))}`, ""];
      }
      const marks = logMarks(row.status, row.progress, window).trimEnd();
      return [
        `  ${name} ${logStrip({ status: row.status, scale: view.scale, window }, row.isStale, paint)}`,
        `  ${" ".repeat(nameColumns)} ${paint.tone("dim", marks)}`,
      ];
    }),
  ];
}

/** As many rows as fit: the leader first, then a window around the selected one. */
export function visibleRows(model: ScreenModel, fits: number): readonly NodeRow[] {
  const { rows } = model.view;
  if (rows.length <= fits) return rows;
  const leader = rows.find((row) => row.condition === "leader");
  const others = rows.filter((row) => row !== leader);
  const available = Math.max(0, fits - (leader === undefined ? 0 : 1));
  const at = others.findIndex((row) => row.id === model.selected?.id);
  const start = Math.max(0, Math.min(at - Math.floor(available / 2), others.length - available));
  return [...(leader === undefined ? [] : [leader]), ...others.slice(start, start + available)];
}

/** `count` empty lines; none if `count` is negative. */
export function blanks(count: number): readonly string[] {
  return Array.from({ length: Math.max(0, count) }, () => "");
}
