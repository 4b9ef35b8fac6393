import type { Paint, Tone } from "../text/paint.ts";

/**
 * The symbols in the log grid, with those that most need explaining first. Each has an id, a
 * symbol, a colour, and a long and a short meaning.
 */
const SIGNS = [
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
  ["folded", "…", "dim", "more entries", "more"],
  ["bookkeeping", "grey:", "dim", "bookkeeping", "bookkeeping"],
] as const;

export type Sign = (typeof SIGNS)[number][0];

/** Every sign, for the help page. */
export const LOG_SYMBOLS: readonly (readonly [symbol: string, tone: Tone, meaning: string])[] =
  SIGNS.filter(([sign]) => sign !== "timer").map(([, symbol, tone, long]) => [symbol, tone, long]);

/** Explains `signs` in at most `rows` lines, in fewer words if necessary. */
export function legendLines(
  signs: ReadonlySet<Sign>,
  { columns, rows }: { readonly columns: number; readonly rows: number },
  paint: Paint,
): string[] {
  const used = SIGNS.filter(([sign]) => signs.has(sign));
  for (let longCount = used.length; ; longCount--) {
    const lines: string[][] = [];
    let freeColumns = 0;
    for (const [at, [, symbol, tone, long, short]] of used.entries()) {
      const meaning = at < longCount ? long : short;
      const width = symbol.length + 1 + meaning.length;
      if (width > freeColumns) {
        lines.push([]);
        freeColumns = columns;
      }
      lines.at(-1)?.push(`${paint.tone(tone, symbol)} ${paint.tone("dim", meaning)}`);
      freeColumns -= width + 2;
    }
    if (lines.length <= rows || longCount === 0) {
      return lines.slice(0, rows).map((line) => line.join("  "));
    }
  }
}

/** A legend of one line, for the bottom border of a panel of `columns`. */
export function legendFooter(signs: ReadonlySet<Sign>, columns: number, paint: Paint): string {
  const [line] = legendLines(signs, { columns: columns - 5, rows: 1 }, paint);
  return line === undefined ? "" : ` ${line} `;
}
