/* Chooses which log indexes fit into the grid that shows all nodes' logs, one row per node. */
import { toTerminalCells } from "../diagram/canvas.ts";
import { isBookkeepingEntry } from "../diagram/scene-facts.ts";
import type { SceneEntry } from "../diagram/scene.ts";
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
  /** Whether a folded column is headed by `to`, instead of "…". */
  readonly showsLastIndex?: boolean;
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
const TRAILING_WIDTH = 2;
const ELLIPSIS_COLUMN_WIDTH = 2;
const SNAPSHOT_LABEL_WIDTH = "snapshot".length;

/** A grid narrower than this has no room to label a snapshot. */
const TEXT_LABELS_MIN_WIDTH = 24;

export function gridWidth(columns: readonly Column[]): number {
  return columns.reduce((sum, { width }) => sum + width + 1, TRAILING_WIDTH);
}

/**
 * Returns a column for every log entry, with each run of bookkeeping folded into "…". If they do not
 * fit in `width`, leaves out entries on which all logs agree, starting with no-ops.
 */
export function mostRelevantColumns(logs: readonly GridLog[], width: number): Column[] {
  const ranked = rankIndexes(logs, width).filter(
    (index) => !isFolded(logs, index) || endsFold(logs, index),
  );
  const lowestSnapshotIndex = Math.min(
    ...logs.map(({ snapshotIndex }) => snapshotIndex).filter((index) => index > 0),
  );
  const buildColumn = (index: number, style: Style): Column => {
    if (isFolded(logs, index)) return markedFold(logs, index, index);
    const column = columnAt(logs, index, index, style);
    const hasSnapshotLabel = index === lowestSnapshotIndex && width >= TEXT_LABELS_MIN_WIDTH;
    return hasSnapshotLabel
      ? { ...column, width: Math.max(column.width, SNAPSHOT_LABEL_WIDTH) }
      : column;
  };
  const allColumns = ranked.map((index) => buildColumn(index, { detail: "all", isPadded: true }));
  if (widthWithEllipses(allColumns) <= width) return withFolds(logs, allColumns);
  const chosen: Column[] = [];
  const addFirstThatFits = (index: number, details: readonly Detail[]): void => {
    const fitting = details
      .map((detail) => buildColumn(index, { detail, isPadded: false }))
      .find((column) => widthWithEllipses([...chosen, column]) <= width);
    if (fitting !== undefined) chosen.push(fitting);
  };
  // A box with only a term does not say what it holds. So an entry goes without its label only if
  // it must be shown: a mark follows it, or it conflicts with the leader's log.
  const isOptional = (index: number): boolean =>
    !endsFold(logs, index) &&
    logs.every((log) => {
      const entry = log.entryAt(index);
      return entry === null || (isInternal(entry) && !isConflict(log, entry));
    });
  for (const index of ranked.filter((one) => !isOptional(one))) {
    const isRequired = logs.some((log) => isLastOrConflicting(log, index));
    addFirstThatFits(index, isRequired ? ["commands", "terms"] : ["commands"]);
  }
  for (const [at, { to }] of chosen.entries()) {
    const detailedColumn = buildColumn(to, { detail: "all", isPadded: false });
    if (widthWithEllipses(chosen.with(at, detailedColumn)) <= width) chosen[at] = detailedColumn;
  }
  for (const index of ranked.filter(isOptional)) addFirstThatFits(index, ["all"]);
  return withFolds(logs, chosen);
}

function isInternal({ kind }: SceneEntry): boolean {
  return kind === "noop" || kind === "members";
}

/** Whether the logs that have this index all hold the same bookkeeping there. */
function isFolded(logs: readonly GridLog[], index: number): boolean {
  if (logs.some(({ snapshotIndex }) => snapshotIndex === index)) return false;
  const held = logs.flatMap((log) => {
    const entry = index > log.snapshotIndex ? log.entryAt(index) : null;
    return entry === null ? [] : [{ log, entry }];
  });
  // A node that joined later cannot tell that its first configuration changed no member.
  const mayBeBookkeeping = (entry: SceneEntry): boolean =>
    isBookkeepingEntry(entry) || entry.kind === "members";
  return (
    new Set(held.map(({ entry }) => entry.term)).size === 1 &&
    held.some(({ entry }) => isBookkeepingEntry(entry)) &&
    held.every(({ log, entry }) => mayBeBookkeeping(entry) && !isConflict(log, entry))
  );
}

/** A fold ends at each mark, so that it hides neither a log's length nor what is committed or sent next. */
function endsFold(logs: readonly GridLog[], index: number): boolean {
  return logs.some(
    ({ lastIndex, commitIndex, nextIndex }) =>
      index === lastIndex || index === commitIndex || index + 1 === nextIndex,
  );
}

/** A fold that ends at a mark. Its heading is its last index, which the narration may name. */
function markedFold(logs: readonly GridLog[], from: number, to: number): Column {
  return { ...ellipsisColumn(logs, from, to), width: String(to).length, showsLastIndex: true };
}

/** Like {@link withEllipsisColumns}, but a fold takes in the entries that are left out before it. */
function withFolds(logs: readonly GridLog[], columns: readonly Column[]): Column[] {
  const extended = columns
    .toSorted((a, b) => a.from - b.from)
    .map((column, at, sorted) =>
      column.isFolded ? markedFold(logs, (sorted[at - 1]?.to ?? 0) + 1, column.to) : column,
    );
  return withEllipsisColumns(logs, extended);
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
  const indexesMatching = (matches: (log: GridLog, entry: SceneEntry) => boolean): number[] =>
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
  const gaps = columns.filter((column) => !column.isFolded && !ends.has(column.from - 1));
  return gridWidth(columns) + ELLIPSIS_COLUMN_WIDTH * gaps.length;
}

/** Sorts the columns, and adds a "…" column for each run of indexes that is left out. */
function withEllipsisColumns(logs: readonly GridLog[], columns: readonly Column[]): Column[] {
  return columns
    .toSorted((a, b) => a.from - b.from)
    .flatMap((column, at, sorted) => {
      const [from, to] = [(sorted[at - 1]?.to ?? 0) + 1, column.from - 1];
      return from > to ? [column] : [ellipsisColumn(logs, from, to), column];
    });
}

function ellipsisColumn(logs: readonly GridLog[], from: number, to: number): Column {
  const cells = logs.map(({ lastIndex, snapshotIndex }) =>
    lastIndex < from || Math.min(to, lastIndex) <= snapshotIndex ? null : OMITTED_ENTRIES_CELL,
  );
  return { from, to, isFolded: true, width: ELLIPSIS_COLUMN_WIDTH - 1, cells };
}
