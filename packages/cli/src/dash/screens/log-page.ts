import type { DescribedEntry } from "@quorate/wire";
import { grid, note } from "../widgets/grid.ts";
import { logPanel } from "../widgets/log-panel.ts";
import { termIn } from "../widgets/log-strip.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "../widgets/panel.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./model.ts";

/** Rows for the entries and for the frame, ruler and legend of the logs. Nodes get the rest. */
const RESERVED_ROWS = 9;

const LOADING = "loading …";

/** All logs aligned by index, and the contents of the selected node's entries. */
export function logPage(model: ScreenModel, { columns, rows }: ScreenSize, paint: Paint): string[] {
  const { view, ui } = model;
  const scale =
    ui.anchor === null ? view.scale : { ...view.scale, lastIndex: ui.anchor, recentEntries: 0 };
  const logs = logPanel(
    { ...view, scale },
    {
      rows: visibleRows(model, Math.max(1, rows - RESERVED_ROWS)),
      selectedId: model.selected?.id ?? null,
    },
    columns,
    paint,
  );
  return [...logs, ...entriesPanel(model, { columns, rows: rows - logs.length }, paint)];
}

/** Why the selected node's keys or entries cannot be shown, or null if they can. */
export function whyNoContents({ lookups, selected, permissions, ui }: ScreenModel): string | null {
  if (permissions.isReplay === true) return "a recording contains no keys or values";
  if (ui.frozen !== null && (ui.page === "keys" || ui.page === "history")) {
    return "keys are only shown live; press L to return to the present";
  }
  if (lookups.nodeId !== selected?.id) return LOADING;
  if (ui.page === "history") {
    return lookups.problem ?? (lookups.history?.key === ui.opened?.key ? null : LOADING);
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
  const why = whyNoContents(model);
  const status = selected?.status ?? null;
  if (why !== null || status === null) return [note(why ?? "no status received", columns)];
  const holdersOf = ({ index, term }: DescribedEntry): string =>
    view.rows
      .filter((row) => row.status !== null && termIn(row.status, index, view.scale) === term)
      .map(({ id }) => id)
      .join(" ");
  // Entries are always fetched live. For a past moment, keep those whose index and term match.
  const entries = (lookups.entries ?? []).filter(
    ({ index, term }) => ui.frozen === null || termIn(status, index, view.scale) === term,
  );
  const lines = entries
    .slice(-Math.max(1, rows - 1))
    .map((entry) => [
      entry.index,
      entry.term,
      entry.index <= status.commitIndex ? "yes" : "no",
      holdersOf(entry),
      entry.text,
    ]);
  return grid([["INDEX", "TERM", "COMMITTED", "NODES", "CONTENTS"], ...lines], columns, paint);
}
