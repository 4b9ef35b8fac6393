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
  const writes = log.filter(({ name }) => name !== null).map(entryCell);
  if (writes.length === 0) return [label, ...log.slice(4 - width).map(entryCell)];
  const choices = [
    [label, ...log.map(entryCell)],
    [label, ...writes],
    writes,
    ...writes.slice(1).map((_, at): Span[] => [["…", "dim"], ...writes.slice(at + 1)]),
  ];
  return choices.find((spans) => widthOfSpans(spans) <= width) ?? writes.slice(-1);
}
