import type { Point, Rect } from "./canvas.ts";

/** Whether the line between the middles of `from` and `to` passes behind another of `boxes`. */
export function isHidden(from: Rect, to: Rect, boxes: readonly Rect[]): boolean {
  const [start, end] = [middleOf(from), middleOf(to)];
  return boxes.some((box) => box !== from && box !== to && crosses(start, end, box));
}

/** How many of the links between `boxes` pass behind a third box. */
export function hiddenLinks(boxes: readonly Rect[]): number {
  return boxes.flatMap((from, at) => boxes.slice(at + 1).filter((to) => isHidden(from, to, boxes)))
    .length;
}

function middleOf({ x, y, width, height }: Rect): Point {
  return { x: x + width / 2, y: y + height / 2 };
}

/** A line that only grazes the box's frame, or the padding of one without a frame, does not count. */
function crosses(start: Point, end: Point, box: Rect): boolean {
  const grace = box.height >= 3 ? { x: 0.5, y: 0.5 } : { x: 2, y: 0.25 };
  // The shares of the line between which it is within the box's extent on one axis.
  const within = (axis: "x" | "y", size: number): number[] =>
    [box[axis] + grace[axis], box[axis] + size - grace[axis]]
      .map((edge) => (edge - start[axis]) / (end[axis] - start[axis]))
      .toSorted((a, b) => (a < b ? -1 : 1));
  const [[left = 0, right = 0], [top = 0, bottom = 0]] = [
    within("x", box.width),
    within("y", box.height),
  ];
  return Math.max(0, left, top) < Math.min(1, right, bottom);
}
