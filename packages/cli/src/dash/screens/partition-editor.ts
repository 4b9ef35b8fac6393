import { effectOfPartition, PARTITION_SIDE_LABELS } from "../controls/cluster-actions.ts";
import { padOrTruncate } from "../text/format.ts";
import { FRAME_ROWS, noteLine, panel } from "../widgets/layout.ts";
import { formatNodeCondition } from "../widgets/node-table.ts";
import type { Paint } from "../text/paint.ts";
import { diagramPanel } from "./nodes-page.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./model.ts";

const NAME_COLUMNS = 24;
const SIDE_COLUMNS = 8;

/**
 * Draws the editor in which the user sets up a network partition. It has a row for each node and a
 * column for each side of the partition. A line below says how the partition would affect the
 * cluster.
 */
export function partitionEditor(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): readonly string[] {
  const line = (name: string, cells: readonly string[]): string =>
    padOrTruncate(name, NAME_COLUMNS) +
    cells.map((cell) => padOrTruncate(cell, SIDE_COLUMNS)).join("");
  const nodes = visibleRows(model, rows - FRAME_ROWS - 2).map((row) =>
    line(
      `${row.id === model.selected?.id ? "▸" : " "} ${row.id}  ${formatNodeCondition(row, false)}`,
      PARTITION_SIDE_LABELS.map((_, side) =>
        side === (model.ui.partitionSides.get(row.id) ?? 0) ? row.id : "·",
      ),
    ),
  );
  const heading = { title: "Partition", caption: "for 10 minutes, or until H heals it" };
  const titles = PARTITION_SIDE_LABELS.map((side) => `SIDE ${side}`);
  const lines = [
    paint.tone("dim", line("", titles)),
    ...nodes,
    paint.tone("warning", noteLine(effectOfPartition(model), columns - 2)),
  ];
  const tableRows = lines.length + FRAME_ROWS;
  return [
    ...panel(heading, { columns, rows: tableRows }, paint, () => lines),
    ...(diagramPanel(model, { columns, rows: rows - tableRows }, paint) ?? []),
  ];
}
