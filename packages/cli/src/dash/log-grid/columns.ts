/* Chooses which log indexes fit into the grid that shows all nodes' logs, one row per node. */
import { toTerminalCells } from "../diagram/canvas.ts";
import {
  type Cell,
  type Detail,
  entryCell,
  OMITTED_ENTRIES_CELL,
  isCommandOrMemberChange,
} from "./cells.ts";
import { type GridLog, isConflict } from "./logs.ts";

/** A column of the grid. It covers the log indexes `from` to `to`, usually a single index. */
export interface Column {
  readonly from: number;
  readonly to: number;
  /** Whether the column stands for omitted entries, and is drawn as "…". */
  readonly isFolded: boolean;
  /** The width in terminal characters, excluding the column's borders. */
  readonly width: number;
  /**
   * One cell for each log. Null if that log ends earlier, or has these entries only in its
   * snapshot.
   */
  readonly cells: readonly (Cell | null)[];
}

interface Style {
  readonly detail: Detail;
  readonly isPadded: boolean;
}

/**
 * The width needed after the last column, for its right border and for the symbol that marks a
 * follower's nextIndex.
 */
export const TRAILING_WIDTH = 2;
export const ELLIPSIS_COLUMN_WIDTH = 2;
const SNAPSHOT_LABEL_WIDTH = "snapshot".length;

/** A grid narrower than this has no room to label a snapshot. */
const TEXT_LABELS_MIN_WIDTH = 24;

export function gridWidth(columns: readonly Column[]): number {
  return columns.reduce((sum, { width }) => sum + width + 1, TRAILING_WIDTH);
}

/**
 * Columns for the newest entries up to `lastIndex`. Each cell covers `step` entries, and shows the
 * term of the last of them.
 */
export function latestColumns(
  logs: readonly GridLog[],
  { lastIndex, step }: { readonly lastIndex: number; readonly step: number },
  width: number,
): Column[] {
  const columns: Column[] = [];
  let spareWidth = width - TRAILING_WIDTH;
  for (let to = Math.ceil(lastIndex / step) * step; to > 0; to -= step) {
    const column = columnAt(logs, to - step + 1, to, { detail: "terms", isPadded: false });
    spareWidth -= column.width + 1;
    if (spareWidth < (column.from > 1 ? ELLIPSIS_COLUMN_WIDTH : 0)) break;
    columns.unshift(column);
  }
  return withEllipsisColumns(logs, columns);
}

/**
 * Returns a column for every log entry, if they all fit in `width`. Otherwise leaves out entries on
 * which all logs agree, starting with internal entries such as no-ops.
 */
export function mostRelevantColumns(logs: readonly GridLog[], width: number): Column[] {
  const ranked = rankIndexes(logs, width);
  const lowestSnapshotIndex = Math.min(
    ...logs.map(({ snapshotIndex }) => snapshotIndex).filter((index) => index > 0),
  );
  const buildColumn = (index: number, style: Style): Column => {
    const column = columnAt(logs, index, index, style);
    const hasSnapshotLabel = index === lowestSnapshotIndex && width >= TEXT_LABELS_MIN_WIDTH;
    return hasSnapshotLabel
      ? { ...column, width: Math.max(column.width, SNAPSHOT_LABEL_WIDTH) }
      : column;
  };
  for (const detail of ["all", "commands"] as const) {
    const allColumns = ranked.map((index) => buildColumn(index, { detail, isPadded: true }));
    if (widthWithEllipses(allColumns) <= width) return withEllipsisColumns(logs, allColumns);
  }
  const chosen: Column[] = [];
  for (const index of ranked) {
    // If an entry's command does not fit, the cell could show just the term. But the entry would
    // then look like an internal one, such as a no-op. So drop the command only if the entry must
    // be shown: it is a log's last entry, or it conflicts with the leader's log.
    const details: Detail[] = logs.some((log) => isLastOrConflicting(log, index))
      ? ["commands", "terms"]
      : ["commands"];
    const fitting = details
      .map((detail) => buildColumn(index, { detail, isPadded: false }))
      .find((column) => widthWithEllipses([...chosen, column]) <= width);
    if (fitting !== undefined) chosen.push(fitting);
  }
  for (const [at, { to }] of chosen.entries()) {
    const detailedColumn = buildColumn(to, { detail: "all", isPadded: false });
    if (widthWithEllipses(chosen.with(at, detailedColumn)) <= width) chosen[at] = detailedColumn;
  }
  return withEllipsisColumns(logs, chosen);
}

function isLastOrConflicting(log: GridLog, index: number): boolean {
  const entry = log.entryAt(index);
  return index === log.lastIndex || (entry !== null && isConflict(log, entry));
}

/** The indexes that could be shown, the most important first. */
function rankIndexes(logs: readonly GridLog[], width: number): number[] {
  const logAndSnapshotEnds = logs
    .flatMap((log) => [log.lastIndex, log.snapshotIndex])
    .toSorted((a, b) => b - a);
  const indexesNearEnds = [...new Set(logAndSnapshotEnds)].flatMap((end) =>
    Array.from({ length: width }, (_, distance) => end - distance),
  );
  const storedIndexes = [...new Set(indexesNearEnds)].filter((index) =>
    logs.some((log) => index > log.snapshotIndex && log.entryAt(index) !== null),
  );
  const indexesMatching = (matches: typeof isConflict): number[] =>
    storedIndexes.filter((index) =>
      logs.some((log) => {
        const entry = log.entryAt(index);
        return entry !== null && matches(log, entry);
      }),
    );
  const commandIndexes = indexesMatching((_, entry) => isCommandOrMemberChange(entry));
  const termOnlyIndexes = indexesMatching((_, { kind }) => kind === "bare");
  const noops = indexesMatching((_, { kind }) => kind === "noop");
  const conflicts = indexesMatching(isConflict);
  const indexesAtCommitOrNextMarks = storedIndexes.filter((index) =>
    logs.some((log) => log.nextIndex === index + 1 || log.commitIndex === index),
  );
  const groupsByPriority = [
    logAndSnapshotEnds,
    conflicts.slice(-1),
    commandIndexes.slice(0, 2),
    indexesAtCommitOrNextMarks,
    conflicts,
    commandIndexes,
    termOnlyIndexes,
    noops.slice(0, 1),
    storedIndexes,
  ];
  return [...new Set(groupsByPriority.flat())].filter((index) => index > 0);
}

export function columnAt(logs: readonly GridLog[], from: number, to: number, style: Style): Column {
  const margin = style.isPadded ? " " : "";
  const cells = logs.map((log) => {
    const index = Math.min(to, log.lastIndex);
    if (index < from || index <= log.snapshotIndex) return null;
    const cell = entryCell(log, index, style.detail);
    // The grid marks a log's commit index and its nextIndex on the borders between cells. If both
    // marks fall on this cell's left border, leave a space inside the cell for the nextIndex mark.
    const needsSpaceForMark = from === to && log.nextIndex === from && log.commitIndex === from - 1;
    const leftPadding = needsSpaceForMark && from > 1 ? " " : margin;
    return { ...cell, text: leftPadding + cell.text + (cell.text.endsWith("!") ? "" : margin) };
  });
  const widths = cells.map((cell) => toTerminalCells(cell?.text ?? "").length);
  const headingWidth = to < 100 ? String(to).length : 1;
  return { from, to, isFolded: false, width: Math.max(headingWidth, ...widths), cells };
}

function widthWithEllipses(columns: readonly Column[]): number {
  const ends = new Set([0, ...columns.map(({ to }) => to)]);
  return (
    gridWidth(columns) +
    ELLIPSIS_COLUMN_WIDTH * columns.filter(({ from }) => !ends.has(from - 1)).length
  );
}

/** Sorts the columns, and adds a "…" column for each run of indexes that is left out. */
export function withEllipsisColumns(
  logs: readonly GridLog[],
  columns: readonly Column[],
): Column[] {
  return columns
    .toSorted((a, b) => a.from - b.from)
    .flatMap((column, at, sorted) => {
      const [from, to] = [(sorted[at - 1]?.to ?? 0) + 1, column.from - 1];
      return from > to ? [column] : [ellipsisColumn(logs, from, to), column];
    });
}

export function ellipsisColumn(logs: readonly GridLog[], from: number, to: number): Column {
  const cells = logs.map(({ lastIndex, snapshotIndex }) =>
    lastIndex < from || Math.min(to, lastIndex) <= snapshotIndex ? null : OMITTED_ENTRIES_CELL,
  );
  return { from, to, isFolded: true, width: ELLIPSIS_COLUMN_WIDTH - 1, cells };
}
