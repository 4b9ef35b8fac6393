import type { DescribedEntry } from "@quorate/wire";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import type { LogScale } from "../../dash-state/select.ts";
import { printable, truncateDistinctly } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { noteLine } from "./layout.ts";

/** One entry, or consecutive bookkeeping entries from `firstIndex` to `last`. */
interface Run {
  readonly firstIndex: number;
  readonly last: DescribedEntry;
}

/**
 * Renders the newest log entries, one per row. Each run of the cluster's internal bookkeeping
 * entries gets one dimmed row, and these are the first to be left out if there are too few rows.
 * The latest leader's no-op keeps a row of its own.
 */
export function latestEntries(
  { entries }: LogScale,
  { columns, rows }: { readonly columns: number; readonly rows: number },
  paint: Paint,
): readonly string[] {
  const latestNoop = [...entries.values()].findLast(({ kind }) => kind === "noop");
  const isRoutine = (entry: DescribedEntry): boolean =>
    isBookkeeping(entry) && entry !== latestNoop;
  const shown = foldRoutine(entries.values(), isRoutine)
    .toSorted((a, b) => Number(isRoutine(b.last)) - Number(isRoutine(a.last)))
    .slice(-rows)
    .toSorted((a, b) => a.firstIndex - b.firstIndex);
  const width = Math.max(...shown.map((run) => positionOf(run).length));
  const texts = truncateDistinctly(
    shown.map((run) =>
      run.firstIndex === run.last.index ? printable(run.last.text) : "bookkeeping",
    ),
    columns - width - 3,
  );
  return shown.map((run, row) => {
    const text = `${positionOf(run).padEnd(width)}  ${texts[row]}`;
    return paint.tone(
      isRoutine(run.last) ? "dim" : isBookkeeping(run.last) ? "plain" : "bold",
      noteLine(text, columns),
    );
  });
}

function foldRoutine(
  entries: Iterable<DescribedEntry>,
  isRoutine: (entry: DescribedEntry) => boolean,
): Run[] {
  const runs: Run[] = [];
  for (const entry of entries) {
    const previous = runs.at(-1)?.last;
    const extendsRun =
      previous?.index === entry.index - 1 && isRoutine(previous) && isRoutine(entry);
    const run = extendsRun ? runs.pop() : undefined;
    runs.push({ firstIndex: run?.firstIndex ?? entry.index, last: entry });
  }
  return runs;
}

function positionOf({ firstIndex, last: { index } }: Run): string {
  return firstIndex === index ? `entry ${index}` : `entries ${firstIndex}–${index}`;
}
