import { timeOfDay } from "../text/format.ts";
import { type NodeRow, selectView } from "../../dash-state/select.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { grid } from "../widgets/grid.ts";
import type { Paint } from "../text/paint.ts";
import { FRAME_ROWS, panel } from "../widgets/panel.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";

const FACTS: Readonly<Record<string, (row: NodeRow) => string | number | null | undefined>> = {
  ROLE: ({ condition }) => condition.replaceAll(/[A-Z]/gu, (first) => ` ${first.toLowerCase()}`),
  TERM: ({ status }) => status?.currentTerm,
  COMMIT: ({ status }) => status?.commitIndex,
  "LOG ENDS AT": ({ status }) =>
    status === null ? null : `${status.lastLogIndex}@${status.lastLogTerm}`,
  VOTE: ({ status }) => status?.votedFor,
};

/** Compares the marked moment with the displayed one, and lists the events in between. */
export function comparePage(
  { view, ui }: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const marked = ui.mark === null ? view : selectView(ui.mark.cluster, ui.mark.atMs);
  const [first, second] = marked.nowMs <= view.nowMs ? [marked, view] : [view, marked];
  const ids = new Set([...first.rows, ...second.rows].map(({ id }) => id));
  const lines = Array.from(ids, (id) => {
    const both = [first, second].map((moment) => moment.rows.find((row) => row.id === id));
    const cells = Object.values(FACTS).map((of) =>
      [...new Set(both.map((row) => (row === undefined ? null : of(row)) ?? "-"))].join("→"),
    );
    return [id, ...cells];
  });
  const between = second.feed.filter(({ atMs }) => atMs > first.nowMs);
  const heading = {
    title: `${timeOfDay(first.nowMs, "ms")} → ${timeOfDay(second.nowMs, "ms")}`,
    caption: "←→ step, Esc back",
  };
  const tableRows = Math.min(rows, lines.length + 1 + FRAME_ROWS);
  return [
    ...panel(heading, { columns, rows: tableRows }, paint, (inner) =>
      grid([["NODE", ...Object.keys(FACTS)], ...lines], inner.columns, paint),
    ),
    ...panel(
      { title: `Events in between: ${between.length}` },
      { columns, rows: rows - tableRows },
      paint,
      (inner) => eventLines(between, inner, paint),
    ),
  ];
}
