import { count, fit, paintedWidthOf, printable, widthOf } from "../text/format.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { logStrip, type LogWindow, logWindow, superscriptOf } from "./log-strip.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "./layout.ts";

/** The logs to draw, and the selected node. */
export interface LogRows {
  readonly rows: readonly NodeRow[];
  readonly selectedId: string | null;
}

const FIGURE_COLUMNS = 8;

/** The node's commitIndex, and the leader's matchIndex and nextIndex for it. */
const FIGURES: Readonly<Record<string, (row: NodeRow) => number | undefined>> = {
  COMMIT: ({ status }) => status?.commitIndex,
  MATCH: ({ progress }) => progress?.matchIndex,
  NEXT: ({ progress }) => progress?.nextIndex,
};

/** A narrower panel gives all its width to the logs. */
const FIGURES_MIN_COLUMNS = 78;

/** All logs aligned by index, below a ruler and above their legend. As tall as it needs to be. */
export function logPanel(
  view: ClusterView,
  { rows, selectedId }: LogRows,
  columns: number,
  paint: Paint,
): readonly string[] {
  const nameColumns = Math.max(2, ...rows.map((row) => Math.min(12, widthOf(row.id))));
  const figures = columns >= FIGURES_MIN_COLUMNS ? Object.entries(FIGURES) : [];
  const stripColumns = columns - nameColumns - 6 - figures.length * FIGURE_COLUMNS;
  const window = logWindow(view.scale, stripColumns);
  const headings = figures.map(([title]) => title.padStart(FIGURE_COLUMNS)).join("");
  const strips = rows.map((row) => {
    const { status, isStale } = row;
    const marker = row.id === selectedId ? paint.tone("accent", "▸ ") : "  ";
    const name = `${marker}${paint.tone(isStale ? "dim" : "plain", fit(row.id, nameColumns))} `;
    if (status === null || (row.condition === "lost" && row.note !== null)) {
      const why = printable(row.note ?? "no status received");
      return name + paint.tone("dim", fit(why, columns - nameColumns - 6));
    }
    const cells = figures.map(([, of]) => figureText(of(row))).join("");
    const strip = logStrip({ status, scale: view.scale, window }, isStale, paint);
    return name + strip + paint.tone(isStale ? "dim" : "plain", cells);
  });
  const legend = logLegend(view, columns - 6, paint);
  const lines = [
    paint.tone("dim", "index".padEnd(nameColumns + 3) + ruler(window) + headings),
    ...strips,
    ...legend.slice(0, -1).map((line) => `  ${line}`),
  ];
  const heading = {
    title: "Replicated log",
    caption:
      window.step === 1
        ? `a digit is an entry and shows its term${view.scale.entries.size > 0 ? "; grey is bookkeeping" : ""}`
        : `${window.step} entries per column`,
    footer: ` ${legend.at(-1) ?? ""} `,
  };
  return panel(heading, { columns, rows: lines.length + 2 }, paint, () => lines);
}

function figureText(index: number | undefined): string {
  return (index === undefined ? "-" : count(index, FIGURE_COLUMNS - 1)).padStart(FIGURE_COLUMNS);
}

/** Round indexes. The tick before each number is in the column of that entry. */
function ruler({ from, to, step, columns }: LogWindow): string {
  const least = step * (String(to).length + 6);
  const unit = 10 ** Math.floor(Math.log10(least));
  const interval = unit * ([1, 2, 5].find((factor) => factor * unit >= least) ?? 10);
  let text = from === 1 ? "╷1" : "";
  for (let index = Math.ceil(from / interval) * interval; index <= to; index += interval) {
    const longer = `${text.padEnd(Math.ceil((index - from) / step))}╷${index}`;
    if (index > 1 && longer.length <= columns) text = longer;
  }
  return text.padEnd(columns);
}

/** The symbols of a strip, with the newest entry's term as the example, and what they mean. */
function symbolsOf({ rows, scale }: ClusterView, paint: Paint) {
  const term = Math.max(1, ...rows.map(({ status }) => status?.lastLogTerm ?? 0));
  const isBand = logWindow(scale, 1).step > 1;
  return [
    [paint.term(term, isBand ? "━" : String(term % 10), "open"), "committed", null],
    [paint.tone("bold", isBand ? "╌" : superscriptOf(term)), "not yet committed", "uncommitted"],
    [paint.tone("bad", "!"), "conflicts with the leader's", "conflict"],
    [paint.tone("dim", "·"), "missing", "missing"],
    [paint.tone("frame", "░"), "compacted or not reported", "unknown"],
  ] as const;
}

/** One line for the logs in the node table, with as many symbols as fit in `columns`. */
export function shortLogLegend(view: ClusterView, columns: number, paint: Paint): string {
  const items = symbolsOf(view, paint).flatMap(([symbol, , word]) =>
    word === null ? [] : `${symbol} ${paint.tone("dim", word)}`,
  );
  while (items.length > 0 && paintedWidthOf(items.join("  ")) > columns) items.pop();
  return items.join("  ");
}

/** Explains every symbol, wrapped to `columns`. */
function logLegend(view: ClusterView, columns: number, paint: Paint): string[] {
  const lines: string[][] = [];
  let free = 0;
  for (const [symbol, meaning] of symbolsOf(view, paint)) {
    if (meaning.length + 2 > free) {
      lines.push([]);
      free = columns;
    }
    lines.at(-1)?.push(`${symbol} ${paint.tone("dim", meaning)}`);
    free -= meaning.length + 4;
  }
  return lines.map((line) => line.join("  "));
}
