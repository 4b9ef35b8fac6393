import type { NodeId } from "@quorate/wire";
import type { Point, Rect } from "./canvas.ts";
import type { Scene, SceneSide } from "./scene.ts";

/**
 * The cluster diagram draws each node as a box, and each network link as a line between two boxes.
 * This is one possible box size, in terminal cells. `gap` is the minimum space between boxes, which
 * leaves room for the lines.
 */
interface BoxSize {
  readonly width: number;
  readonly height: number;
  readonly gap: Point;
}

/** The box sizes to try, from largest to smallest. */
const BOX_SIZES: readonly BoxSize[] = [
  { width: 27, height: 6, gap: { x: 14, y: 4 } },
  { width: 21, height: 5, gap: { x: 8, y: 3 } },
  { width: 18, height: 4, gap: { x: 5, y: 2 } },
  { width: 15, height: 3, gap: { x: 3, y: 2 } },
  { width: 13, height: 3, gap: { x: 2, y: 1 } },
  { width: 11, height: 2, gap: { x: 2, y: 1 } },
  { width: 11, height: 1, gap: { x: 2, y: 1 } },
  { width: 9, height: 1, gap: { x: 1, y: 0 } },
];

/**
 * The box sizes for the animated view of a cluster in slow mode (`up --slow`). These boxes must be
 * wide enough to show a count of votes or acknowledgements. So the list saves space first with
 * smaller gaps, and only then with narrower boxes.
 */
const ANIMATED_BOX_SIZES: readonly BoxSize[] = [
  { width: 29, height: 4, gap: { x: 12, y: 3 } },
  { width: 27, height: 3, gap: { x: 12, y: 2 } },
  { width: 21, height: 3, gap: { x: 6, y: 2 } },
  { width: 21, height: 3, gap: { x: 3, y: 1 } },
  ...BOX_SIZES.filter(({ height }) => height < 4),
];

/**
 * The nodes are arranged in a ring. This is the largest ratio of its width in columns to its height
 * in rows. A terminal cell is about twice as high as wide.
 */
const RING_ASPECT_MAX = 4.2;
/**
 * During a network partition, each side has a heading above its nodes. If the diagram has at least
 * this many rows, an empty row follows the headings.
 */
const HEADING_GAP_MIN_ROWS = 22;
/**
 * If a link passes behind a third node's box, up to this many smaller box sizes are tried to avoid
 * that.
 */
const SMALLER_BOX_TRIES_MAX = 2;
/** In the animated view, the rows left between two boxes, so that a message can be seen to travel. */
const ANIMATED_GAP_ROWS = 4;
const CLIENT_WIDTH = 10;
/** The number of segments with which `evenlySpacedRingPoints` approximates the ring's outline. */
const CURVE_SAMPLES = 240;
const CURVE = Array.from({ length: CURVE_SAMPLES + 1 }, (_, at) =>
  pointOnRing(at / CURVE_SAMPLES, 0.7),
);

/**
 * The screen area of one side of a network partition. `side` is null for the area of the nodes that
 * belong to no side.
 */
export interface Region extends Rect {
  readonly side: SceneSide | null;
}

/** The positions of the node boxes and the client's box in the diagram. No two boxes overlap. */
export interface Layout {
  readonly boxes: ReadonlyMap<NodeId, Rect>;
  readonly client: Rect | null;
  /**
   * One region per side of a network partition, below the row of headings. Empty if all nodes share
   * one ring.
   */
  readonly regions: readonly Region[];
  /**
   * How many links between nodes of the same ring pass behind a third node's box. Such a link
   * misleads, because it appears to end at that third node.
   */
  readonly obstructedLinkCount: number;
}

interface Group {
  readonly ids: readonly NodeId[];
  readonly side: SceneSide | null;
}

/**
 * Lays out the diagram with the largest node boxes that fit. Returns null if even the smallest
 * boxes do not fit.
 */
export function layOut(scene: Scene, width: number, height: number): Layout | null {
  const headingRows = height >= HEADING_GAP_MIN_ROWS ? 2 : 1;
  const top = scene.partitionSides.length > 0 ? headingRows : 0;
  const area = { x: 0, y: top, width, height: height - top };
  const singleGroup = [{ ids: scene.nodes.map(({ id }) => id), side: null }];
  // In a partition, first try one ring per side, even if that needs smaller boxes. Fall back to one
  // ring for all nodes.
  for (const groups of scene.partitionSides.length > 0
    ? [groupsOf(scene), singleGroup]
    : [singleGroup]) {
    const fitting: Layout[] = [];
    for (const box of scene.isAnimated === true ? ANIMATED_BOX_SIZES : BOX_SIZES) {
      // Stop before one-row boxes if a larger size already fits. They might obstruct fewer links,
      // but they have no room to show the node's role.
      if (fitting.length > 0 && box.height === 1) break;
      const layout = layOutWithBoxSize(groups, area, box, scene);
      if (layout !== null && (layout.obstructedLinkCount === 0 || scene.isAnimated === true)) {
        return layout;
      }
      if (layout !== null && fitting.push(layout) > SMALLER_BOX_TRIES_MAX) break;
    }
    if (fitting[0] !== undefined) return fitting[0];
  }
  return null;
}

function groupsOf({ nodes, partitionSides }: Scene): Group[] {
  const sideOf = (id: NodeId) => partitionSides.find((side) => side.nodes.includes(id)) ?? null;
  return [...partitionSides, null]
    .map((side) => ({ side, ids: nodes.map(({ id }) => id).filter((id) => sideOf(id) === side) }))
    .filter(({ ids }) => ids.length > 0);
}

function layOutWithBoxSize(
  groups: readonly Group[],
  area: Rect,
  box: BoxSize,
  scene: Scene,
): Layout | null {
  const regions = regionsOf(groups, area, box);
  const boxes = new Map<NodeId, Rect>();
  let obstructedLinkCount = 0;
  for (const [at, { ids }] of groups.entries()) {
    const ring = layOutRing(regions[at] ?? area, ids.length, box, scene.isAnimated === true);
    if (ring === null) return null;
    for (const [index, rect] of ring.entries()) boxes.set(ids[index] ?? "", rect);
    obstructedLinkCount += countObstructedLinks(ring);
  }
  const layout = {
    boxes,
    client: null,
    regions: groups.length > 1 ? regions : [],
    obstructedLinkCount,
  };
  if (!scene.hasClient) return layout;
  if (scene.isAnimated === true) {
    const region = regions[groups.findIndex((group) => hasClientMessages(group, scene))] ?? area;
    return { ...layout, client: placeClientInMiddle(region, [...boxes.values()]) };
  }
  const leader = boxes.get(scene.nodes.find(({ role }) => role === "leader")?.id ?? "");
  const client = placeClientInCorner(area, [...boxes.values()], leader, box);
  return client === null ? null : { ...layout, client };
}

function hasClientMessages({ ids }: Group, { messages }: Scene): boolean {
  return messages.some(
    ({ from, to }) => (from === null || to === null) && ids.includes(from ?? to ?? ""),
  );
}

/**
 * Places the client as near to the middle of the ring as possible, where lines to all nodes are
 * unobstructed.
 */
function placeClientInMiddle(area: Rect, nodeBoxes: readonly Rect[]): Rect | null {
  const middle = middleOf(area);
  // With only two nodes, their link runs through the middle, so put the client at the left edge.
  const isPair = nodeBoxes.filter(({ x }) => x >= area.x && x < area.x + area.width).length === 2;
  const x = isPair ? area.x : Math.round(middle.x - CLIENT_WIDTH / 2);
  const spots = [0, 1, -1, 2, -2, 3, -3, 4, -4, 5, -5].map((down) => ({
    x,
    y: Math.floor(middle.y) + down,
    width: CLIENT_WIDTH,
    height: 1,
  }));
  const findSpotWithRowGap = (y: number) =>
    spots.find((spot) => keepsGapFromAll(spot, nodeBoxes, { x: 2, y }));
  return findSpotWithRowGap(1) ?? findSpotWithRowGap(0) ?? null;
}

/**
 * Divides the width among the sides of a partition. Each side gets room for one box, and sides with
 * more nodes get more of the remaining width.
 */
function regionsOf(groups: readonly Group[], area: Rect, box: BoxSize): Region[] {
  const dividerWidth = box.height > 2 ? 3 : 1;
  const spareWidth = area.width + dividerWidth - groups.length * (box.width + dividerWidth);
  const total = groups.reduce((sum, group) => sum + spareWidthWeight(group), 0);
  let x = area.x;
  return groups.map((group) => {
    const width = box.width + Math.floor((spareWidth * spareWidthWeight(group)) / total);
    const region = { ...area, x, width, side: group.side };
    x += width + dividerWidth;
    return region;
  });
}

/**
 * A side's share of the spare width. A side with one or two nodes gets less, because it is hardly
 * wider than one box.
 */
function spareWidthWeight({ ids }: Group): number {
  return ids.length <= 2 ? ids.length / 2 : ids.length;
}

function layOutRing(area: Rect, count: number, box: BoxSize, isAnimated: boolean): Rect[] | null {
  if (area.width < box.width || area.height < box.height) return null;
  // Limit the height, so that a few nodes are not spread to the edges of a large area.
  const height = Math.min(
    area.height,
    Math.max(2, count) * (box.height + (isAnimated ? ANIMATED_GAP_ROWS : box.gap.y)),
  );
  const preferredRingWidth = Math.min(
    area.width,
    Math.max(3 * box.width, Math.round(height * RING_ASPECT_MAX)),
  );
  let fallback: Rect[] | null = null;
  for (const width of isAnimated
    ? [Math.min(area.width, 4 * box.width)]
    : [preferredRingWidth, area.width]) {
    const extent = { x: width - box.width, y: height - box.height };
    const left = area.x + Math.floor((area.width - width) / 2);
    const top = area.y + Math.floor((area.height - height) / 2);
    for (const shape of candidateArrangements(count, extent, box)) {
      const rects = scaleToExtent(shape, extent).map(({ x, y }) => ({
        x: left + x,
        y: top + y,
        width: box.width,
        height: box.height,
      }));
      if (!rects.every((rect, at) => keepsGapFromAll(rect, rects.slice(0, at), box.gap))) continue;
      if (countObstructedLinks(rects) === 0) return rects;
      fallback ??= rects;
    }
  }
  return fallback;
}

/** Arrangements of `count` points, best first. */
function* candidateArrangements(count: number, extent: Point, box: BoxSize): Generator<Point[]> {
  const polygon = (turn: number): Point[] =>
    Array.from({ length: count }, (_, at) => pointOnRing(turn + at / count, 1));
  if (count === 2) yield polygon(-0.25);
  yield polygon(0);
  yield evenlySpacedRingPoints(count, extent, box, 0);
  yield evenlySpacedRingPoints(count, extent, box, 0.5);
  if (count === 3) yield polygon(-1 / 12);
}

/**
 * A point on the unit circle. `turn` is the fraction of a full turn, clockwise from the top. A
 * `roundness` below 1 bends the circle towards a square.
 */
function pointOnRing(turn: number, roundness: number): Point {
  const bend = (value: number): number =>
    Math.abs(value) < 1e-9 ? 0 : Math.sign(value) * Math.abs(value) ** roundness;
  return { x: bend(Math.sin(2 * Math.PI * turn)), y: bend(-Math.cos(2 * Math.PI * turn)) };
}

/**
 * Evenly spaced points on a rounded square. Horizontal distance is measured in box widths and
 * vertical distance in box heights, both including the gap.
 */
function evenlySpacedRingPoints(
  count: number,
  extent: Point,
  box: BoxSize,
  offset: number,
): Point[] {
  let length = 0;
  const distances = CURVE.map((point, at) => {
    const before = CURVE[at - 1] ?? point;
    length += Math.max(
      (Math.abs(point.x - before.x) * extent.x) / (box.width + box.gap.x),
      (Math.abs(point.y - before.y) * extent.y) / (box.height + box.gap.y),
    );
    return length;
  });
  return Array.from({ length: count }, (_, at) => {
    const wanted = ((at + offset) * length) / count - 1e-9;
    return CURVE[distances.findIndex((distance) => distance >= wanted)] ?? { x: 0, y: 0 };
  });
}

/** Scales the points to integer terminal coordinates between 0 and `extent`. */
function scaleToExtent(points: readonly Point[], extent: Point): Point[] {
  const scale = (axis: "x" | "y", value: number): number => {
    const values = points.map((point) => point[axis]);
    const [min, max] = [Math.min(...values), Math.max(...values)];
    const share = max - min < 1e-6 ? 0.5 : (value - min) / (max - min);
    // Round to six digits first, so that floating-point error does not make mirrored points round
    // differently.
    return Math.round(Number(share.toFixed(6)) * extent[axis]);
  };
  return points.map(({ x, y }) => ({ x: scale("x", x), y: scale("y", y) }));
}

/**
 * Places the client in a corner that the ring leaves free, if possible with an unobstructed line to
 * the leader.
 */
function placeClientInCorner(
  area: Rect,
  nodeBoxes: readonly Rect[],
  leader: Rect | undefined,
  box: BoxSize,
): Rect | null {
  const size = { width: CLIENT_WIDTH, height: box.height >= 3 ? 3 : 1 };
  const extent = { x: area.width - size.width, y: area.height - size.height };
  if (extent.x < 0 || extent.y < 0) return null;
  const left = Math.max(0, Math.min(extent.x, ...nodeBoxes.map(({ x }) => x - size.width)));
  const top = Math.max(
    area.y,
    Math.min(area.y + extent.y, ...nodeBoxes.map(({ y }) => y - size.height)),
  );
  const spots = [
    { x: left, y: top },
    { x: 0, y: area.y },
    { x: extent.x, y: area.y },
    { x: 0, y: area.y + extent.y },
    { x: extent.x, y: area.y + extent.y },
    // The middle is a last resort for small boxes, because the client would cover the links there.
    ...(box.height < 3
      ? [{ x: Math.floor(extent.x / 2), y: area.y + Math.floor(extent.y / 2) }]
      : []),
  ].map(({ x, y }) => ({ x, y, width: size.width, height: size.height }));
  const gap = { x: box.gap.x, y: Math.min(1, box.gap.y) };
  const free = spots.filter((spot) => keepsGapFromAll(spot, nodeBoxes, gap));
  const unobstructedSpot = free.find(
    (spot) => leader !== undefined && !isLineObstructed(spot, leader, nodeBoxes),
  );
  return unobstructedSpot ?? free[0] ?? null;
}

function keepsGapFromAll(rect: Rect, others: readonly Rect[], gap: Point): boolean {
  return others.every(
    (other) =>
      rect.x >= other.x + other.width + gap.x ||
      other.x >= rect.x + rect.width + gap.x ||
      rect.y >= other.y + other.height + gap.y ||
      other.y >= rect.y + rect.height + gap.y,
  );
}

/** Whether the line between the middles of `from` and `to` passes behind another of `boxes`. */
function isLineObstructed(from: Rect, to: Rect, boxes: readonly Rect[]): boolean {
  const [start, end] = [middleOf(from), middleOf(to)];
  return boxes.some((box) => box !== from && box !== to && crosses(start, end, box));
}

/** How many of the links between `boxes` pass behind a third box. */
function countObstructedLinks(boxes: readonly Rect[]): number {
  return boxes.flatMap((from, at) =>
    boxes.slice(at + 1).filter((to) => isLineObstructed(from, to, boxes)),
  ).length;
}

function middleOf({ x, y, width, height }: Rect): Point {
  return { x: x + width / 2, y: y + height / 2 };
}

/**
 * Whether the line passes through the box. Touching only its frame, or the padding of a frameless
 * box, does not count.
 */
function crosses(start: Point, end: Point, box: Rect): boolean {
  const inset = box.height >= 3 ? { x: 0.5, y: 0.5 } : { x: 2, y: 0.25 };
  // Where the line enters and leaves the box on one axis, as fractions of the line's length.
  const entryAndExit = (axis: "x" | "y", size: number): number[] =>
    [box[axis] + inset[axis], box[axis] + size - inset[axis]]
      .map((edge) => (edge - start[axis]) / (end[axis] - start[axis]))
      .toSorted((a, b) => (a < b ? -1 : 1));
  const [[left = 0, right = 0], [top = 0, bottom = 0]] = [
    entryAndExit("x", box.width),
    entryAndExit("y", box.height),
  ];
  return Math.max(0, left, top) < Math.min(1, right, bottom);
}
