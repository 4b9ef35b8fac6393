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
  const byIndex = [...Map.groupBy(cells, ({ index }) => index)];
  const table = [];
  let spare = columns - NAME_COLUMNS;
  for (const [index, column] of byIndex.toSorted(([one], [other]) => other - one)) {
    const widths = column.map(({ span }) => widthOfSpans([span]));
    const width = 1 + Math.max(2, String(index).length, ...widths);
    spare -= width;
    if (spare < 0) break;
    table.unshift({ index, column, width });
  }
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
