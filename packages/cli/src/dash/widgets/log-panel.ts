import { compactCount, padOrTruncate, printable, widthOf } from "../text/format.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { knownLogOf } from "../../dash-state/known-log.ts";
import { foldedColumns, type GridRequest } from "../log-grid/folded-columns.ts";
import { gridLines } from "../log-grid/grid.ts";
import { legendFooter } from "../log-grid/legend.ts";
import { logsFromStatuses } from "../log-grid/logs.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "./layout.ts";

/** The logs to draw, and the selected node. */
export interface LogRows {
  readonly rows: readonly NodeRow[];
  readonly selectedId: string | null;
  /**
   * Whether to show the entries' commands. Off by default, because a screen captured for a bug
   * report must not contain stored values.
   */
  readonly showsCommands?: boolean;
}

export const LOG_CAPTION = "a box shows an entry's term";

/** With more entries than this in ten seconds, their commands scroll by too fast to read. */
const READABLE_RECENT_ENTRIES_MAX = 100;

const INDEX_FIELD_WIDTH = 8;

/** The node's commitIndex, and the leader's matchIndex and nextIndex for it. */
const INDEX_FIELDS: Readonly<Record<string, (row: NodeRow) => number | undefined>> = {
  COMMIT: (row) => knownLogOf(row)?.commitIndex,
  MATCH: ({ progress }) => progress?.matchIndex,
  NEXT: ({ progress }) => progress?.nextIndex,
};

/** A panel narrower than this omits the {@link INDEX_FIELDS}, and gives all its width to the logs. */
const MIN_WIDTH_FOR_INDEX_FIELDS = 78;

/**
 * A panel that shows all nodes' logs, one per row and aligned by index. The log indexes are above
 * the rows, and a legend is below. The panel's height depends on the number of nodes.
 */
export function logPanel(
  view: ClusterView,
  logRows: LogRows,
  columns: number,
  paint: Paint,
): readonly string[] {
  const { rows, selectedId } = logRows;
  const nameWidth = Math.max(2, ...rows.map((row) => Math.min(12, widthOf(row.id))));
  const indexFields = columns >= MIN_WIDTH_FOR_INDEX_FIELDS ? Object.entries(INDEX_FIELDS) : [];
  const gridWidth = columns - nameWidth - 6 - indexFields.length * INDEX_FIELD_WIDTH;
  const grid = logGridFromStatuses(view, logRows, { width: gridWidth, hasHeading: true }, paint);
  const headings = indexFields.map(([title]) => title.padStart(INDEX_FIELD_WIDTH)).join("");
  const nodeLines = rows.map((row, rowIndex) => {
    const { isStale } = row;
    const marker = row.id === selectedId ? paint.tone("accent", "▸ ") : "  ";
    const name = `${marker}${paint.tone(isStale ? "dim" : "plain", padOrTruncate(row.id, nameWidth))} `;
    if (knownLogOf(row) === null || (row.condition === "lost" && row.unavailabilityNote !== null)) {
      const why = printable(row.unavailabilityNote ?? "no status received");
      return name + paint.tone("dim", padOrTruncate(why, columns - nameWidth - 6));
    }
    const cells = indexFields.map(([, getIndex]) => formatIndex(getIndex(row))).join("");
    const gridLine = grid.lines[rowIndex + 1] ?? "";
    return name + gridLine + paint.tone(isStale ? "dim" : "plain", cells);
  });
  const lines = [
    paint.tone("dim", "index".padEnd(nameWidth + 3)) +
      (grid.lines[0] ?? "") +
      paint.tone("dim", headings),
    ...nodeLines,
  ];
  const panelLabels = {
    title: "Replicated log",
    caption: LOG_CAPTION,
    footer: legendFooter(grid.legendSymbols, columns, paint),
  };
  return panel(panelLabels, { columns, rows: lines.length + 2 }, paint, () => lines);
}

/** Draws the nodes' logs as a grid of boxes, using the log summary in each node's status. */
export function logGridFromStatuses(
  { logScale }: ClusterView,
  { rows, showsCommands = false }: Omit<LogRows, "selectedId">,
  layout: Pick<GridRequest, "width" | "hasHeading">,
  paint: Paint,
): ReturnType<typeof gridLines> {
  const logs = logsFromStatuses(rows, logScale);
  const { lastIndex, recentEntryCount } = logScale;
  const isReadable = recentEntryCount <= READABLE_RECENT_ENTRIES_MAX;
  const labels = showsCommands ? (isReadable ? "all" : "pinned") : "none";
  const columns = foldedColumns(logs, { ...layout, lastIndex, labels });
  return gridLines(logs, columns, layout.width, paint);
}

function formatIndex(index: number | undefined): string {
  return (index === undefined ? "-" : compactCount(index, INDEX_FIELD_WIDTH - 1)).padStart(
    INDEX_FIELD_WIDTH,
  );
}
