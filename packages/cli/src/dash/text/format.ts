import stringWidth from "string-width";
import { formatBytes } from "@quorate/wire/text";

/**
 * ASCII and the dashboard's own glyphs, which all take one column. Measuring other text needs
 * grapheme segmentation, which is too slow for every line of every frame.
 */
const SINGLE_WIDTH_TEXT = /^[ -~·×±§–—…‖←-↓≠─-◔★☆♥✓✗\u2800-\u28FF]*$/u;

/** Matches an ANSI colour code. It has a capture group, so that `split` keeps the codes. */
export const COLOUR_CODE: RegExp = new RegExp(
  String.raw`(${String.fromCharCode(27)}\[[\d;]*m)`,
  "gu",
);

const SEGMENTER = new Intl.Segmenter();

/** Whether each code unit of `text` is a character of one column. */
export function isSingleWidth(text: string): boolean {
  return SINGLE_WIDTH_TEXT.test(text);
}

/** Caches text widths, because every frame measures nearly the same lines. */
const WIDTH_CACHE = new Map<string, number>();
const WIDTH_CACHE_MAX = 1000;

/** Columns that `text` takes on a terminal. */
export function widthOf(text: string): number {
  if (SINGLE_WIDTH_TEXT.test(text)) return text.length;
  const width = WIDTH_CACHE.get(text) ?? stringWidth(text);
  if (WIDTH_CACHE.size >= WIDTH_CACHE_MAX) WIDTH_CACHE.clear();
  WIDTH_CACHE.set(text, width);
  return width;
}

/**
 * The width in terminal columns of painted text, which is text with ANSI colour codes. The codes
 * take no columns.
 */
export function paintedWidthOf(text: string): number {
  return widthOf(text.replaceAll(COLOUR_CODE, ""));
}

/**
 * Pads or truncates text that contains ANSI colour codes to exactly `columns`. Truncated text loses
 * its colours.
 */
export function fitPainted(text: string, columns: number): string {
  const paddingColumns = columns - paintedWidthOf(text);
  return paddingColumns < 0
    ? padOrTruncate(text.replaceAll(COLOUR_CODE, ""), columns)
    : text + " ".repeat(paddingColumns);
}

/**
 * Replaces control and invisible characters with "?", so that text from the network is safe to
 * print on a terminal. Zero-width joiners within emoji and within Persian or Indic words are kept.
 */
export function printable(text: string): string {
  return text.replaceAll(
    /(?!(?<=[^\p{ASCII}\p{C}])\p{Join_Control})[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    "?",
  );
}

/** Splits `text` into user-perceived characters. */
export function graphemesOf(text: string): readonly string[] {
  if (SINGLE_WIDTH_TEXT.test(text)) return text.split("");
  return Array.from(SEGMENTER.segment(text), ({ segment }) => segment);
}

/** As many whole characters from the start of `text` as fit in `columns`. */
export function prefixThatFits(text: string, columns: number): string {
  if (SINGLE_WIDTH_TEXT.test(text)) return text.slice(0, Math.max(0, columns));
  let width = 0;
  for (const { segment, index } of SEGMENTER.segment(text)) {
    width += widthOf(segment);
    if (width > columns) return text.slice(0, index);
  }
  return text;
}

/** Like {@link truncate}, but keeps the end of `text`. */
export function truncateStart(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  const characters = graphemesOf(text);
  let width = 1;
  const lastDroppedIndex = characters.findLastIndex(
    (character) => (width += widthOf(character)) > columns,
  );
  return `…${characters.slice(lastDroppedIndex + 1).join("")}`;
}

/** Truncates `text` to at most `columns`, with an ellipsis if it was too long. */
export function truncate(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  return columns <= 0 ? "" : `${prefixThatFits(text, columns - 1)}…`;
}

/** Splits `text` into words with their separators, and other characters. A long word is several. */
function wordsOf(text: string): string[] {
  const parts = text.split(/([\p{L}\p{N}][\p{L}\p{N}\p{M}]{0,9}[ -/:=_]?)/u);
  return parts.flatMap((part, at) => (at % 2 === 1 ? part : graphemesOf(part)));
}

/**
 * Shortens each text to `columns`. Keys in a list often share a long prefix, so shared words give
 * way, from the left, until the words where it first differs from each other text are in sight.
 */
export function truncateDistinctly(texts: readonly string[], columns: number): string[] {
  const all = texts.map(wordsOf);
  return all.map((words) => {
    const kept = [0, ...all.map((other) => words.findIndex((word, at) => word !== other[at]))];
    const last = Math.max(...kept);
    const shown = [...words];
    const fits = (): boolean =>
      widthOf(shown.slice(0, last + 2).join("")) < columns || widthOf(shown.join("")) <= columns;
    for (let at = 1; at < last && !fits(); at += 1) {
      if (!kept.includes(at)) shown[at] = kept.includes(at - 1) ? "…" : "";
    }
    return truncate(shown.join(""), columns);
  });
}

/** Pads or truncates `text` to exactly `columns`. */
export function padOrTruncate(
  text: string,
  columns: number,
  align: "left" | "right" = "left",
): string {
  const kept = truncate(text, columns);
  const padding = " ".repeat(Math.max(0, columns - widthOf(kept)));
  return align === "left" ? kept + padding : padding + kept;
}

/** Formats a number in at most `columns` columns, abbreviating if necessary: 1234567 as "1.2M". */
export function compactCount(value: number, columns: number): string {
  const plain = String(value);
  if (plain.length <= columns) return plain;
  for (const [unit, size] of UNITS) {
    const scaled = value / size;
    if (scaled < 1000) {
      const precise = scaled.toFixed(1) + unit;
      return precise.length <= columns ? precise : Math.floor(scaled) + unit;
    }
  }
  return "big";
}

const UNITS: readonly (readonly [string, number])[] = [
  ["k", 1e3],
  ["M", 1e6],
  ["G", 1e9],
  ["T", 1e12],
  ["P", 1e15],
];

/** A coarse duration: "8s", "4m", "3h", "2d". */
export function compactDuration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 100) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 100) return `${minutes}m`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours}h` : `${Math.floor(hours / 24)}d`;
}

/** A latency without its unit: "0.3", "8.4", "120". */
export function compactLatency(ms: number | null): string {
  if (ms === null) return "-";
  return ms < 9.95 ? ms.toFixed(1) : String(Math.round(ms));
}

/** Formats a size of memory or disk space: "70M". */
export function compactBytes(size: number): string {
  return formatBytes(size, "compact");
}

/** Local time of day: "12:04:31", or "12:04:31.250". */
export function timeOfDay(atMs: number, precision: "s" | "ms"): string {
  const date = new Date(atMs);
  const twoDigits = (part: number) => String(part).padStart(2, "0");
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(twoDigits).join(":");
  return precision === "s" ? time : `${time}.${String(date.getMilliseconds()).padStart(3, "0")}`;
}
