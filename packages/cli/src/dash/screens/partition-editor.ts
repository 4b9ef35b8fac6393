import { effectOfPartition, SIDES } from "../cluster-actions.ts";
import { fit } from "../format.ts";
import { note } from "../widgets/grid.ts";
import { conditionWords } from "../widgets/node-table.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./overview.ts";

const NAME_COLUMNS = 24;
const SIDE_COLUMNS = 10;

/** Shows each node in the column of its side, and the effect of that partition. */
export function partitionEditor(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const line = (name: string, cells: readonly string[]): string =>
    fit(name, NAME_COLUMNS) + cells.map((cell) => fit(cell, SIDE_COLUMNS)).join("");
  const nodes = visibleRows(model, rows - 3).map((row) =>
    line(
      `${row.id === model.selected?.id ? "▸" : " "} ${row.id}  ${conditionWords(row, false)}`,
      SIDES.map((_, side) => (side === (model.ui.sides.get(row.id) ?? 0) ? row.id : "·")),
    ),
  );
  return [
    rule("Partition", "for 10 minutes, or until H heals it", columns, paint),
    paint.tone(
      "dim",
      line(
        "",
        SIDES.map((side) => `SIDE ${side}`),
      ),
    ),
    ...nodes,
    paint.tone("warning", note(effectOfPartition(model), columns)),
  ];
}
