import type { EntryId } from "@quorate/wire";
import type { Paint, Tone } from "../text/paint.ts";
import { tableLines } from "./layout.ts";

export interface ListedEntry extends EntryId {
  readonly text: string;
  /** Whether it is bookkeeping that shares a row with its neighbours. */
  readonly isRoutine: boolean;
}

/** The columns between an entry's term and its contents. */
export interface EntryColumns {
  readonly headings: readonly string[];
  readonly cellsOf: (entry: EntryId) => readonly string[];
}

interface Row {
  /** The newest first. */
  readonly entries: [ListedEntry, ...ListedEntry[]];
  readonly cells: readonly string[];
}

/** Whether two neighbours in a list of entries belong to one run of bookkeeping. */
export function isSameRun(one: ListedEntry | undefined, other: ListedEntry | undefined): boolean {
  return (
    one?.isRoutine === true &&
    other?.isRoutine === true &&
    one.term === other.term &&
    Math.abs(one.index - other.index) === 1
  );
}

/** A table of the last entries that fit, in which a run of bookkeeping is one row. */
export function entryTable(
  entries: readonly ListedEntry[],
  { headings, cellsOf }: EntryColumns,
  size: { readonly columns: number; readonly rows: number },
  paint: Paint,
): string[] {
  const rows: Row[] = [];
  for (const entry of entries.toReversed()) {
    const cells = cellsOf(entry);
    const [top] = rows;
    if (isSameRun(top?.entries.at(-1), entry) && top?.cells.join() === cells.join()) {
      top.entries.push(entry);
    } else if (rows.length < Math.max(1, size.rows - 1)) rows.unshift({ entries: [entry], cells });
    else break;
  }
  const table = [["INDEX", "TERM", ...headings, "CONTENTS"], ...rows.map(textsOf)];
  return tableLines(table, size.columns, paint, { keyColumn: headings.length + 2 }).map(
    (line, at) => paint.tone(toneOf(rows[at - 1]), line),
  );
}

function textsOf({ entries, cells }: Row): (string | number)[] {
  const [{ index, term, text }] = entries;
  const { length } = entries;
  if (length === 1) return [index, term, ...cells, text];
  const texts = [...new Set(entries.toReversed().map((entry) => entry.text))];
  const details = texts.filter((one) => one !== "bookkeeping").join("; ");
  const summary = `bookkeeping ×${length}${details === "" ? "" : `: ${details}`}`;
  return [`${index - length + 1}–${index}`, term, ...cells, summary];
}

function toneOf(row: Row | undefined): Tone {
  if (row?.cells.some((cell) => cell.endsWith(" be overwritten")) === true) return "bad";
  return row?.entries[0].isRoutine === true ? "dim" : "plain";
}
