import type { Paint, Tone } from "../text/paint.ts";

/**
 * The symbols in the log grid. Each has an id, a symbol, a colour, and a long and a short meaning.
 * The least obvious symbols come first, because a legend that lacks room shortens or drops the last
 * ones.
 */
const LEGEND_ENTRIES = [
  ["conflict", "!", "bad", "conflicts with the leader", "conflict"],
  ["commit", "┃", "leader", "committed up to here", "committed"],
  ["next", "▷", "accent", "nextIndex: the leader sends this next", "nextIndex"],
  ["duplicate", "skipped:", "plain", "a retry, not applied again", "a retry"],
  ["refused", "refused:", "plain", "it changed nothing", "no effect"],
  ["uncommitted", "( )", "plain", "not yet committed", "uncommitted"],
  ["applied", "✓", "plain", "applied", "applied"],
  ["timer", "━━", "good", "election timer", "election timer"],
  ["snapshot", "░", "dim", "replaced by a snapshot", "snapshot"],
  ["unknown", "?", "dim", "term not reported", "unknown"],
  ["counted", "×9", "dim", "that many entries", "folded"],
  ["folded", "…", "dim", "more entries", "more"],
  ["bookkeeping", "grey:", "dim", "bookkeeping", "bookkeeping"],
] as const;

export type LegendSymbolId = (typeof LEGEND_ENTRIES)[number][0];

/** The symbols that the help page explains: all except the election timer. */
export const HELP_PAGE_LOG_SYMBOLS: readonly (readonly [
  symbol: string,
  tone: Tone,
  meaning: string,
])[] = LEGEND_ENTRIES.filter(([id]) => id !== "timer").map(([, symbol, tone, long]) => [
  symbol,
  tone,
  long,
]);

/**
 * Renders a legend of `legendSymbols` in at most `rows` lines. Where the long meanings do not fit,
 * it uses the short ones.
 */
export function legendLines(
  legendSymbols: ReadonlySet<LegendSymbolId>,
  { columns, rows }: { readonly columns: number; readonly rows: number },
  paint: Paint,
): string[] {
  const usedEntries = LEGEND_ENTRIES.filter(([id]) => legendSymbols.has(id));
  for (let longMeaningCount = usedEntries.length; ; longMeaningCount--) {
    const lines: string[][] = [];
    let freeColumns = 0;
    for (const [at, [, symbol, tone, long, short]] of usedEntries.entries()) {
      const meaning = at < longMeaningCount ? long : short;
      const width = symbol.length + 1 + meaning.length;
      if (width > freeColumns) {
        lines.push([]);
        freeColumns = columns;
      }
      lines.at(-1)?.push(`${paint.tone(tone, symbol)} ${paint.tone("dim", meaning)}`);
      freeColumns -= width + 2;
    }
    if (lines.length <= rows || longMeaningCount === 0) {
      return lines.slice(0, rows).map((line) => line.join("  "));
    }
  }
}

/** A one-line legend for the bottom border of a panel that is `columns` wide. */
export function legendFooter(
  legendSymbols: ReadonlySet<LegendSymbolId>,
  columns: number,
  paint: Paint,
): string {
  const [line] = legendLines(legendSymbols, { columns: columns - 5, rows: 1 }, paint);
  return line === undefined ? "" : ` ${line} `;
}
