import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import type { LogScale } from "../../dash-state/select.ts";
import type { Paint } from "../text/paint.ts";
import { noteLine } from "./layout.ts";

/**
 * Renders the newest log entries, one per row. The cluster's internal bookkeeping entries are
 * dimmed, and are the first to be left out if there are too few rows.
 */
export function latestEntries(
  { entries }: LogScale,
  { columns, rows }: { readonly columns: number; readonly rows: number },
  paint: Paint,
): readonly string[] {
  const shown = [...entries.values()]
    .toSorted((a, b) => Number(isBookkeeping(b)) - Number(isBookkeeping(a)))
    .slice(-rows)
    .toSorted((a, b) => a.index - b.index);
  const digits = String(shown.at(-1)?.index ?? 0).length;
  return shown.map((entry) => {
    const text = `entry ${String(entry.index).padStart(digits)}  ${entry.text}`;
    return paint.tone(isBookkeeping(entry) ? "dim" : "bold", noteLine(text, columns));
  });
}
