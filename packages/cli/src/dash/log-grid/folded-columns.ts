/* Chooses the columns of the first page's logs, where bookkeeping must not hide the users' writes. */
import type { SceneEntry } from "../diagram/scene.ts";
import { truncate } from "../text/format.ts";
import { isCommandOrMemberChange } from "./cells.ts";
import {
  type Column,
  columnAt,
  ELLIPSIS_COLUMN_WIDTH,
  ellipsisColumn,
  TRAILING_WIDTH,
  withEllipsisColumns,
} from "./columns.ts";
import { type GridLog, isConflict } from "./logs.ts";

/** How far back to look for the latest command. The contents of older entries are not known. */
const SEARCH_MAX_ENTRIES = 200;

interface Style {
  /** No-ops before this index are folded like other bookkeeping. */
  readonly firstNoopIndex: number;
  readonly labelsNoops: boolean;
  /** The most columns that a command's text may take. */
  readonly commandWidth: number;
}

const SHORTENED_COMMAND_WIDTHS = [12, 11, 10, 9, 8, 7, 6, 5, 4];

/**
 * Columns for the newest entries, with each run of bookkeeping folded into "…". A leader's no-op
 * keeps its box. To keep the latest command in sight, it gives up the older no-ops, then the
 * no-op's label, then its box if that keeps the command whole, and otherwise the command's end.
 */
export function foldedColumns(
  logs: readonly GridLog[],
  lastIndex: number,
  width: number,
): Column[] {
  const latest = (matches: (entry: SceneEntry) => boolean): number => {
    for (let index = lastIndex; index > Math.max(0, lastIndex - SEARCH_MAX_ENTRIES); index -= 1) {
      if (entriesAt(logs, index).some(matches)) return index;
    }
    return 0;
  };
  const whole: Style = { firstNoopIndex: 0, labelsNoops: true, commandWidth: Infinity };
  const commandIndex = latest(isCommandOrMemberChange);
  const firstNoopIndex = latest(({ kind }) => kind === "noop");
  const terse: Style = { ...whole, firstNoopIndex, labelsNoops: false };
  const bare: Style = { ...terse, firstNoopIndex: commandIndex > 0 ? Infinity : firstNoopIndex };
  const shortened = SHORTENED_COMMAND_WIDTHS.map((commandWidth) => ({ ...terse, commandWidth }));
  const wantedIndex = commandIndex > 0 ? commandIndex : firstNoopIndex;
  for (const style of [whole, { ...whole, firstNoopIndex }, terse, bare, ...shortened]) {
    const columns = newestThatFit(logs, lastIndex, width, style);
    if ((columns[0]?.from ?? Infinity) <= (wantedIndex > 0 ? wantedIndex : lastIndex)) {
      return withEllipsisColumns(logs, columns);
    }
  }
  return withEllipsisColumns(logs, newestThatFit(logs, lastIndex, width, terse));
}

function newestThatFit(
  allLogs: readonly GridLog[],
  lastIndex: number,
  width: number,
  style: Style,
): Column[] {
  const logs = allLogs.map((log) => withCommandsCut(log, style.commandWidth));
  const columns: Column[] = [];
  let spareWidth = width - TRAILING_WIDTH;
  for (let to = lastIndex; to > 0;) {
    const column = columnEndingAt(logs, to, style);
    spareWidth -= column.width + 1;
    if (spareWidth < (column.from > 1 ? ELLIPSIS_COLUMN_WIDTH : 0)) break;
    columns.unshift(column);
    to = column.from - 1;
  }
  // A run of bookkeeping at the start merges with the "…" of the entries before it.
  const [first] = columns;
  const merges =
    first?.isFolded === true && columns.length > 1 && !hasMarkAfter(logs, first.from - 1);
  return merges ? columns.slice(1) : columns;
}

function columnEndingAt(logs: readonly GridLog[], to: number, style: Style): Column {
  const isFoldable = (index: number): boolean => isAgreedBookkeeping(logs, index, style);
  if (!isFoldable(to)) {
    const isNoop = entriesAt(logs, to).some(({ kind }) => kind === "noop");
    const detail = isNoop && style.labelsNoops ? "all" : "commands";
    return columnAt(logs, to, to, { detail, isPadded: false });
  }
  let from = to;
  while (isFoldable(from - 1) && !hasMarkAfter(logs, from - 1)) from -= 1;
  return ellipsisColumn(logs, from, to);
}

/** Whether every log that has this index is known to hold the same bookkeeping there. */
function isAgreedBookkeeping(logs: readonly GridLog[], index: number, style: Style): boolean {
  const entries = entriesAt(logs, index);
  const isBookkeeping = (entry: SceneEntry): boolean =>
    !isCommandOrMemberChange(entry) &&
    entry.kind !== "bare" &&
    (entry.kind !== "noop" || index < style.firstNoopIndex);
  const conflicts = logs.some((log) => {
    const entry = log.entryAt(index);
    return entry !== null && isConflict(log, entry);
  });
  return entries.length > 0 && entries.every(isBookkeeping) && !conflicts;
}

/** A fold ends wherever the logs differ in length or in what is committed, so that it hides neither. */
function hasMarkAfter(logs: readonly GridLog[], index: number): boolean {
  return (
    index > 0 &&
    logs.some(({ lastIndex, commitIndex, snapshotIndex }) =>
      [lastIndex, commitIndex, snapshotIndex].includes(index),
    )
  );
}

function entriesAt(logs: readonly GridLog[], index: number): SceneEntry[] {
  return logs.flatMap((log) => (index > log.snapshotIndex ? (log.entryAt(index) ?? []) : []));
}

function withCommandsCut(log: GridLog, width: number): GridLog {
  if (width === Infinity) return log;
  const entryAt = (index: number): SceneEntry | null => {
    const entry = log.entryAt(index);
    return typeof entry?.commandText === "string"
      ? { ...entry, commandText: truncate(entry.commandText, width) }
      : entry;
  };
  return { ...log, entryAt };
}
