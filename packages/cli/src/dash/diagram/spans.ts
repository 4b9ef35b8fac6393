import { printable, truncate } from "../text/format.ts";
import { type Canvas, toTerminalCells, type CellStyle, type Point } from "./canvas.ts";

/** A piece of text in one colour. */
export type Span = readonly [text: string, ink: CellStyle];

export function widthOfSpans(spans: readonly Span[]): number {
  return spans.reduce((sum, [text]) => sum + toTerminalCells(text).length, 0);
}

/** Sanitizes `text`, and truncates it to at most `width` cells. */
export function shorten(text: string, width: number): string {
  const cells = toTerminalCells(text);
  return cells.length <= width ? text : truncate(printable(cells.join("")), width);
}

/**
 * Shortens a label such as "AppendEntries 123" by cutting its words, never the digits of its
 * trailing number: a truncated number would read as a different one.
 */
export function shortenLabel(label: string, width: number): string {
  const [, words, number = ""] = /^(.*?)(\d[\d-]*)$/u.exec(label) ?? [];
  if (words === undefined || toTerminalCells(label).length <= width) return shorten(label, width);
  if (!words.endsWith(" ") || number.length > width) return shorten(`${words}…`, width);
  const wordsWidth = width - number.length - 1;
  return wordsWidth > 3 ? `${shorten(words, wordsWidth)} ${number}` : number;
}

export function writeSpans(
  canvas: Canvas,
  start: Point,
  spans: readonly Span[],
  width: number,
): void {
  let { x } = start;
  for (const [text, style] of spans) {
    x = canvas.write({ x, y: start.y }, shorten(text, start.x + width - x), style);
  }
}
