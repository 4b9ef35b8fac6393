import type { Tone } from "../text/paint.ts";
import { type Canvas, cellAt, cellsOf, type Point } from "./canvas.ts";
import type { Layout } from "./layout.ts";
import { shorten } from "./node-box.ts";
import { arrowOf, cellAlong, drawPath, mark, pathBetween } from "./path.ts";
import type { SceneMessage } from "./scene.ts";

const LOOKS: Readonly<Record<SceneMessage["verdict"], { sign: string; tone: Tone }>> = {
  request: { sign: "", tone: "accent" },
  granted: { sign: "✓ ", tone: "leader" },
  refused: { sign: "✗ ", tone: "bad" },
  lost: { sign: "lost: ", tone: "bad" },
};

/** How far a lost message gets. */
const LOST_AT = 0.6;

/** Draws a message as an arrow that grows from its sender, with a label beside it. */
export function drawMessage(canvas: Canvas, message: SceneMessage, layout: Layout): void {
  const [from, to] = [message.from, message.to].map((id) =>
    id === null ? (layout.client ?? undefined) : layout.boxes.get(id),
  );
  if (from === undefined || to === undefined) return;
  const { sign, tone } = LOOKS[message.verdict];
  const isLost = message.verdict === "lost";
  const share = Math.min(1, Math.max(0, message.progress)) * (isLost ? LOST_AT : 1);
  const path = pathBetween(from, to);
  drawPath(canvas, path, "dotted", "frame");
  drawPath(
    canvas,
    path.slice(0, Math.round(share * path.length)),
    isLost ? "dashed" : "thick",
    tone,
  );
  mark(canvas, cellAlong(path, share), isLost && message.progress >= 1 ? "✗" : arrowOf(path), tone);
  // A label that stays in place is easier to read than one that travels with the tip.
  const anchor = cellAlong(path, 0.5) ?? from;
  const text = sign + message.label;
  for (const width of [canvas.width - 2, 24, 14, 8]) {
    const label = ` ${shorten(text, width)} `;
    const spot = nearestSpot(canvas, anchor, cellsOf(label).length, path.map(cellAt));
    if (spot === null) continue;
    canvas.write(spot, label, tone);
    return;
  }
}

/** The free place for `length` cells that is closest to `anchor` and leaves the arrow visible. */
function nearestSpot(
  canvas: Canvas,
  anchor: Point,
  length: number,
  arrow: readonly Point[],
): Point | null {
  let best: Point | null = null;
  let least = Infinity;
  for (let y = 0; y < canvas.height; y++) {
    const crossed = arrow.filter((cell) => cell.y === y);
    for (let x = 0; x + length <= canvas.width; x++) {
      const beside = Math.max(0, x - anchor.x, anchor.x - (x + length - 1));
      const offCentre = Math.abs(x + length / 2 - anchor.x);
      const inward = Math.abs(x + length / 2 - canvas.width / 2);
      const distance = beside + 2.5 * Math.abs(y - anchor.y) + offCentre / 8 + inward / 100;
      if (distance >= least || !canvas.isFree({ x, y }, length)) continue;
      if (crossed.some((cell) => cell.x >= x && cell.x < x + length)) continue;
      [best, least] = [{ x, y }, distance];
    }
  }
  return best;
}
