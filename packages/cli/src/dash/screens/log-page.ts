import type { DescribedEntry } from "@quorate/wire";
import { FRAME_ROWS, tableLines, noteLine, panel } from "../widgets/layout.ts";
import { logPanel } from "../widgets/log-panel.ts";
import { entryTermAt } from "../log-grid/logs.ts";
import type { Paint } from "../text/paint.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./model.ts";
import { timeOfDay } from "../text/format.ts";
import { type NodeRow, selectView } from "../../dash-state/select.ts";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import { eventLines } from "../widgets/event-lines.ts";

/**
 * Rows reserved for the entries panel, and for the log panel's frame, index heading and legend. The
 * remaining rows show one node's log each.
 */
const RESERVED_ROWS = 9;

const LOADING = "loading …";

const COMPARED_FIELDS: Readonly<
  Record<string, (row: NodeRow) => string | number | null | undefined>
> = {
  ROLE: ({ condition }) =>
    condition.replaceAll(/[A-Z]/gu, (capital) => ` ${capital.toLowerCase()}`),
  TERM: ({ status }) => status?.currentTerm,
  COMMIT: ({ status }) => status?.commitIndex,
  "LOG ENDS AT": ({ status }) =>
    status === null ? null : `${status.lastLogIndex}@${status.lastLogTerm}`,
  VOTE: ({ status }) => status?.votedFor,
};

/** All logs aligned by index, and the contents of the selected node's entries. */
export function logPage(model: ScreenModel, { columns, rows }: ScreenSize, paint: Paint): string[] {
  const { view, ui } = model;
  const logScale =
    ui.scrollAnchor === null
      ? view.logScale
      : { ...view.logScale, lastIndex: ui.scrollAnchor, recentEntryCount: 0 };
  const logs = logPanel(
    { ...view, logScale },
    {
      rows: visibleRows(model, Math.max(1, rows - RESERVED_ROWS)),
      selectedId: model.selected?.id ?? null,
      showsCommands: true,
    },
    columns,
    paint,
  );
  return [...logs, ...entriesPanel(model, { columns, rows: rows - logs.length }, paint)];
}

/** Why the selected node's keys or entries cannot be shown, or null if they can. */
export function contentsUnavailableReason({
  lookups,
  selected,
  permissions,
  ui,
}: ScreenModel): string | null {
  if (permissions.isReplay === true) return "a recording contains no keys or values";
  if (ui.frozenMoment !== null && (ui.page === "keys" || ui.page === "history")) {
    return "keys are only shown live; press L to return to the present";
  }
  if (lookups.nodeId !== selected?.id) return LOADING;
  if (ui.page === "history") {
    return lookups.problem ?? (lookups.history?.key === ui.selectedKey ? null : LOADING);
  }
  const contents = ui.page === "keys" ? lookups.keys : lookups.entries;
  return lookups.problem ?? (contents === null ? LOADING : null);
}

/** The entries of the selected node, the newest at the bottom. */
export function entriesPanel(
  model: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  const title = `Entries of ${model.selected?.id ?? "-"}`;
  return panel({ title, caption: "↑↓ scroll, Tab next node" }, size, paint, (inner) =>
    entryLines(model, inner, paint),
  );
}

function entryLines(model: ScreenModel, { columns, rows }: ScreenSize, paint: Paint): string[] {
  const { selected, lookups, view, ui } = model;
  const emptyReason = contentsUnavailableReason(model);
  const status = selected?.status ?? null;
  if (emptyReason !== null || status === null) {
    return [noteLine(emptyReason ?? "no status received", columns)];
  }
  const nodesWithEntry = ({ index, term }: DescribedEntry): string =>
    view.rows
      .filter(
        (row) => row.status !== null && entryTermAt(row.status, index, view.logScale) === term,
      )
      .map(({ id }) => id)
      .join(" ");
  // Entries are always fetched from the live node. If the screen shows a past moment, keep only the
  // entries that were in the node's log then, going by index and term.
  const entries = (lookups.entries ?? [])
    .filter(
      ({ index, term }) =>
        ui.frozenMoment === null || entryTermAt(status, index, view.logScale) === term,
    )
    .slice(-Math.max(1, rows - 1));
  const lines = entries.map((entry) => [
    entry.index,
    entry.term,
    entry.index <= status.commitIndex ? "yes" : "no",
    nodesWithEntry(entry),
    entry.text,
  ]);
  const table = tableLines(
    [["INDEX", "TERM", "COMMITTED", "NODES", "CONTENTS"], ...lines],
    columns,
    paint,
    { keyColumn: 4 },
  );
  return table.map((line, row) => {
    const entry = entries[row - 1];
    return entry !== undefined && isBookkeeping(entry) ? paint.tone("dim", line) : line;
  });
}

/**
 * Compares the cluster at two points in time: the moment that the user marked, and the moment on
 * screen. Also lists the events in between.
 */
export function comparePage(
  { view, ui }: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const markedView =
    ui.markedMoment === null ? view : selectView(ui.markedMoment.cluster, ui.markedMoment.atMs);
  const [earlierView, laterView] =
    markedView.nowMs <= view.nowMs ? [markedView, view] : [view, markedView];
  const ids = new Set([...earlierView.rows, ...laterView.rows].map(({ id }) => id));
  const lines = Array.from(ids, (id) => {
    const nodeRows = [earlierView, laterView].map((moment) =>
      moment.rows.find((row) => row.id === id),
    );
    const cells = Object.values(COMPARED_FIELDS).map((getField) =>
      [...new Set(nodeRows.map((row) => (row === undefined ? null : getField(row)) ?? "-"))].join(
        "→",
      ),
    );
    return [id, ...cells];
  });
  const eventsBetween = laterView.feed.filter(({ atMs }) => atMs > earlierView.nowMs);
  const heading = {
    title: `${timeOfDay(earlierView.nowMs, "ms")} → ${timeOfDay(laterView.nowMs, "ms")}`,
    caption: "←→ step, Esc back",
  };
  const tableRows = Math.min(rows, lines.length + 1 + FRAME_ROWS);
  return [
    ...panel(heading, { columns, rows: tableRows }, paint, (inner) =>
      tableLines([["NODE", ...Object.keys(COMPARED_FIELDS)], ...lines], inner.columns, paint),
    ),
    ...panel(
      { title: `Events in between: ${eventsBetween.length}` },
      { columns, rows: rows - tableRows },
      paint,
      (inner) => eventLines(eventsBetween, inner, paint),
    ),
  ];
}
