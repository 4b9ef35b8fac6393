import type { DescribedEntry } from "@quorate/wire";
import { grid, note } from "../widgets/grid.ts";
import { termIn } from "../widgets/log-strip.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { logSection, type ScreenModel, type ScreenSize, visibleRows } from "./overview.ts";

/** Rows reserved for entries. Nodes are omitted if necessary. */
const ENTRIES_MIN_ROWS = 5;

/** All logs aligned by index, and the contents of the selected node's entries. */
export function logPage(model: ScreenModel, { columns, rows }: ScreenSize, paint: Paint): string[] {
  const { view, ui } = model;
  const scale =
    ui.anchor === null ? view.scale : { ...view.scale, lastIndex: ui.anchor, recentEntries: 0 };
  const logs = logSection(
    { ...view, scale },
    visibleRows(model, Math.max(1, (rows - ENTRIES_MIN_ROWS) >> 1)),
    columns,
    paint,
  );
  return [...logs, ...entryLines(model, { columns, rows: rows - logs.length }, paint)];
}

/** Why the selected node's keys or entries cannot be shown, or null if they can. */
export function whyNoContents({ lookups, selected, permissions, ui }: ScreenModel): string | null {
  if (permissions.isReplay === true) return "a recording contains no keys or values";
  if (ui.frozen !== null && ui.page === "keys") {
    return "keys are only shown live; press L to return to the present";
  }
  return lookups.nodeId === selected?.id ? lookups.problem : "loading …";
}

/** The entries of the selected node, the newest at the bottom. */
export function entryLines(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const { selected, lookups, view, ui } = model;
  const title = rule(
    `Entries of ${selected?.id ?? "-"}`,
    "↑↓ scroll, Tab next node",
    columns,
    paint,
  );
  const why = whyNoContents(model);
  const status = selected?.status ?? null;
  if (why !== null || status === null) return [title, note(why ?? "no status received", columns)];
  const holdersOf = ({ index, term }: DescribedEntry): string =>
    view.rows
      .filter((row) => row.status !== null && termIn(row.status, index, view.scale) === term)
      .map(({ id }) => id)
      .join(" ");
  // Entries are always fetched live. For a past moment, keep those whose index and term match.
  const entries = lookups.entries.filter(
    ({ index, term }) => ui.frozen === null || termIn(status, index, view.scale) === term,
  );
  const lines = entries
    .slice(-Math.max(1, rows - 2))
    .map((entry) => [
      entry.index,
      entry.term,
      entry.index <= status.commitIndex ? "yes" : "no",
      holdersOf(entry),
      entry.text,
    ]);
  return [
    title,
    ...grid([["INDEX", "TERM", "COMMITTED", "NODES", "CONTENTS"], ...lines], columns, paint),
  ];
}
