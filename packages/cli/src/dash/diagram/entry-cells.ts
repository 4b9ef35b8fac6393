import { cellsOf, type Ink } from "./canvas.ts";
import type { SceneEntry } from "./scene.ts";

/** A piece of text in one colour. */
export type Span = readonly [text: string, ink: Ink];

export function widthOfSpans(spans: readonly Span[]): number {
  return spans.reduce((sum, [text]) => sum + cellsOf(text).length, 0);
}

/** An entry in the colour of its term. Its brackets tell its stage without colours too. */
export function entryCell({ name, term, stage }: Omit<SceneEntry, "index">): Span {
  if (name === null) return ["·", "dim"];
  if (stage === "stored") return [`(${name})`, { term, fill: "open" }];
  return [`[${name}${stage === "applied" ? "✓" : ""}]`, { term, fill: "solid" }];
}

/** The end of a log in `width` cells. Bookkeeping gives way before any write does. */
export function logCells(log: readonly SceneEntry[], width: number): Span[] {
  const label: Span = ["log ", "dim"];
  if (log.length === 0) return [["log empty", "dim"]];
  // A write takes at least three cells, so earlier ones cannot fit, and are not measured.
  const writes = log
    .filter(({ name }) => name !== null)
    .slice(-Math.ceil(width / 3))
    .map(entryCell);
  if (writes.length === 0) return [label, ...log.slice(4 - width).map(entryCell)];
  const widths = writes.map((write) => widthOfSpans([write]));
  let spare = widths.reduce((left, one) => left - one, width);
  if (spare >= 4 + log.length - writes.length) return [label, ...log.map(entryCell)];
  if (spare >= 0) return spare >= 4 ? [label, ...writes] : writes;
  while (spare < 1 && widths.length > 1) spare += widths.shift() ?? 0;
  const shown = writes.slice(-widths.length);
  return spare < 1 ? shown : [["…", "dim"], ...shown];
}
