import type { DescribedEntry } from "@quorate/wire";
import { grid, note } from "../widgets/grid.ts";
import { termIn } from "../widgets/log-strip.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { logSection, type ScreenModel, type ScreenSize, visibleRows } from "./overview.ts";

/** Lines kept for entries, before nodes are left out. */
const ENTRIES_MIN_ROWS = 5;

/** All logs on one scale, and what the selected node's entries say. */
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

/** Why a page has nothing of the selected node's contents; null: it has. */
export function whyNoContents({ lookups, selected, permissions, ui }: ScreenModel): string | null {
  if (permissions.isReplay === true) return "a recording holds no keys or values";
  if (ui.frozen !== null && ui.page === "keys") return "keys are shown live only; L goes there";
  return lookups.nodeId === selected?.id ? lookups.problem : "asking …";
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
  if (why !== null || status === null) return [title, note(why ?? "never heard", columns)];
  const holdersOf = ({ index, term }: DescribedEntry): string =>
    view.rows
      .filter((row) => row.status !== null && termIn(row.status, index, view.scale) === term)
      .map(({ id }) => id)
      .join(" ");
  // They are read now. Of those, the node had at an earlier moment the ones of the same index and term.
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
  return [title, ...grid([["INDEX", "TERM", "COMMITTED", "ON", "SAYS"], ...lines], columns, paint)];
}
