import { COLOUR_CODE, graphemesOf, widthOf } from "./format.ts";

/** The ASCII replacement for every glyph that the dashboard draws. */
const ASCII_BY_GLYPH: Readonly<Record<string, string>> = {
  "★": "*",
  "●": "o",
  "◐": "c",
  "◇": "l",
  "✗": "x",
  "‖": "=",
  "≠": "#",
  "✓": "+",
  "■": "#",
  "▸": ">",
  "►": ">",
  "─": "-",
  "│": "|",
  "╭": "+",
  "╮": "+",
  "╰": "+",
  "╯": "+",
  "┤": "+",
  "├": "+",
  "╷": "|",
  "·": ".",
  "…": "~",
  "–": "-",
  "—": "-",
  "♥": "@",
  "░": "%",
  "▁": "_",
  "▂": ".",
  "▃": ":",
  "▄": "-",
  "▅": "=",
  "▆": "+",
  "▇": "*",
  "█": "#",
  "↑": "^",
  "↓": "v",
  "━": "=",
  "╌": "-",
  "◌": "-",
  "±": "~",
  "§": "S",
  "←": "<",
  "→": ">",
  "×": "x",
  "┃": "]",
  "▷": ">",
  "△": "^",
  "┬": "+",
  "┴": "+",
  "┼": "+",
  "☆": "*",
  "◔": "p",
  "□": ".",
  "╔": "#",
  "╗": "#",
  "╚": "#",
  "╝": "#",
  "═": "=",
  "║": "H",
  "╎": ":",
  "╏": "X",
  "┌": "+",
  "┐": "+",
  "└": "+",
  "┘": "+",
  "◄": "<",
  "▲": "^",
  "▼": "v",
};

/**
 * Converts a line, which may contain colour codes, to ASCII of the same width. A character without
 * a replacement becomes one "?" for each terminal cell that it takes.
 */
export function toAscii(line: string): string {
  return line
    .split(COLOUR_CODE)
    .map((part) => (ASCII.test(part) ? part : graphemesOf(part).map(glyphToAscii).join("")))
    .join("");
}

const ASCII = /^\p{ASCII}*$/u;

function glyphToAscii(glyph: string): string {
  if (ASCII.test(glyph)) return glyph;
  return ASCII_BY_GLYPH[glyph] ?? brailleToAscii(glyph) ?? "?".repeat(widthOf(glyph));
}

/** The bits of a braille character's four rows of dots, from the top. */
const BRAILLE_ROWS = [0x09, 0x12, 0x24, 0xc0] as const;

/**
 * Approximates a braille character, which the dashboard uses to draw lines, in ASCII. It becomes
 * "#" if all dots are set, ":" if at least three rows have dots, or else a mark at the height of
 * the topmost dots.
 */
function brailleToAscii(glyph: string): string | null {
  const dots = glyph.charCodeAt(0) - 0x2800;
  if (dots < 0 || dots > 0xff) return null;
  if (dots === 0xff) return "#";
  const rows = BRAILLE_ROWS.map((bits) => (dots & bits) !== 0);
  if (rows.filter(Boolean).length >= 3) return ":";
  return "'-._"[rows.indexOf(true)] ?? " ";
}
