import { Canvas } from "../diagram/canvas.ts";
import { entryCell, widthOfSpans } from "../diagram/entry-cells.ts";
import { shorten } from "../diagram/node-box.ts";
import type { SceneNode } from "../diagram/scene.ts";
import type { Paint } from "../text/paint.ts";

const NAME_COLUMNS = 8;

/** The ends of all logs below a row of indexes, as in the figures of the paper. */
export function logTable(nodes: readonly SceneNode[], columns: number, paint: Paint): string[] {
  const canvas = new Canvas(columns, nodes.length + 1);
  const cells = nodes.flatMap(({ workings }, at) =>
    (workings?.log ?? []).map((entry) => ({
      index: entry.index,
      y: at + 1,
      span: entryCell(entry),
    })),
  );
  const table = Array.from(
    Map.groupBy(cells, ({ index }) => index),
    ([index, column]) => {
      const widths = column.map(({ span }) => widthOfSpans([span]));
      return { index, column, width: 1 + Math.max(2, String(index).length, ...widths) };
    },
  ).toSorted((one, other) => one.index - other.index);
  let excess = table.reduce((sum, { width }) => sum + width, NAME_COLUMNS - columns);
  while (excess > 0) excess -= table.shift()?.width ?? excess;
  canvas.write({ x: 1, y: 0 }, "index", "dim");
  for (const [at, { id, role }] of nodes.entries()) {
    canvas.write(
      { x: 1, y: at + 1 },
      shorten(id, NAME_COLUMNS - 2),
      role === "leader" ? "leader" : "plain",
    );
  }
  let x = NAME_COLUMNS;
  for (const { index, column, width } of table) {
    canvas.write({ x, y: 0 }, String(index), "dim");
    for (const { y, span } of column) canvas.write({ x, y }, ...span);
    x += width;
  }
  return canvas.lines(paint);
}
