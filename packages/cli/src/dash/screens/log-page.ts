import { FRAME_ROWS, tableLines, panel } from "../widgets/layout.ts";
import { logPanel } from "../widgets/log-panel.ts";
import type { Paint } from "../text/paint.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./model.ts";
import { timeOfDay } from "../text/format.ts";
import { type NodeRow, selectView } from "../../dash-state/select.ts";
import { entriesPanel } from "./entries-panel.ts";
import { eventLines } from "../widgets/event-lines.ts";

/**
 * Rows reserved for the entries panel, and for the log panel's frame, index heading and legend. The
 * remaining rows show one node's log each.
 */
const RESERVED_ROWS = 9;

const COMPARED_FIELDS: Readonly<
  Record<string, (row: NodeRow) => string | number | null | undefined>
> = {
  ROLE: ({ condition }) =>
    condition
      .replace("staging", "learner")
      .replaceAll(/[A-Z]/gu, (capital) => ` ${capital.toLowerCase()}`),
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
