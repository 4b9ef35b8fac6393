/*
 * Draws box-drawing, block and braille characters as SVG paths. If they were drawn as SVG text,
 * some fonts would leave gaps between them or misalign them.
 */

/**
 * The size of a character cell in pixels. With this size, braille dots fall on a square grid and
 * all coordinates are integers.
 */
export const CELL_SIZE = { width: 8, height: 16 } as const;

/** The SVG attributes of each pen, apart from the colour. A pen is a style of stroke or fill. */
export const PEN_ATTRIBUTES = {
  light: 'fill="none"',
  heavy: 'fill="none" stroke-width="3"',
  dashed: 'fill="none" stroke-dasharray="4 4"',
  heavyDashed: 'fill="none" stroke-width="3" stroke-dasharray="5 3"',
  dots: 'fill="none" stroke-width="2.6" stroke-linecap="round" stroke-dasharray="0 4"',
  area: "",
  shade: 'opacity=".3"',
} as const;

export type Pen = keyof typeof PEN_ATTRIBUTES;

/** Path data, relative to the top left corner of a cell. */
export interface Shape {
  readonly pen: Pen;
  readonly data: string;
}

/**
 * Characters whose repetitions, such as `────`, are drawn as one shape. In the path data, `W`
 * stands for the total width.
 */
const REPEATABLE_SHAPES: Readonly<Record<string, readonly [Pen, string]>> = {
  "─": ["light", "m0 8hW"],
  "━": ["heavy", "m0 8hW"],
  "═": ["light", "m0 6hWm-W 4hW"],
  "╌": ["dashed", "m0 8hW"],
  "┄": ["dashed", "m0 8hW"],
  "┈": ["dashed", "m0 8hW"],
  "▀": ["area", "hWv8h-Wz"],
  "░": ["shade", "hWv16h-Wz"],
  ...Object.fromEntries(
    "▁▂▃▄▅▆▇█".split("").map((glyph, at) => [glyph, ["area", `m0 16hWv-${2 * at + 2}h-Wz`]]),
  ),
};

const SINGLE_CELL_SHAPES: Readonly<Record<string, readonly [Pen, string]>> = {
  "│": ["light", "m4 0v16"],
  "┃": ["heavy", "m4 0v16"],
  "║": ["light", "m2 0v16m4 0v-16"],
  "╎": ["dashed", "m4 2v14"],
  "┆": ["dashed", "m4 2v14"],
  "┊": ["dashed", "m4 2v14"],
  "╏": ["heavyDashed", "m4 0v16"],
  "╭": ["light", "m4 16v-4q0-4 4-4"],
  "╮": ["light", "m4 16v-4q0-4-4-4"],
  "╰": ["light", "m4 0v4q0 4 4 4"],
  "╯": ["light", "m4 0v4q0 4-4 4"],
  "┌": ["light", "m4 16v-8h4"],
  "┐": ["light", "m4 16v-8h-4"],
  "└": ["light", "m4 0v8h4"],
  "┘": ["light", "m4 0v8h-4"],
  "├": ["light", "m4 0v16m0-8h4"],
  "┤": ["light", "m4 0v16m0-8h-4"],
  "┬": ["light", "m0 8h8m-4 0v8"],
  "┴": ["light", "m0 8h8m-4 0v-8"],
  "┼": ["light", "m0 8h8m-4-8v16"],
  "╔": ["light", "m2 16v-10h6m0 4h-2v6"],
  "╗": ["light", "m6 16v-10h-6m0 4h2v6"],
  "╚": ["light", "m2 0v10h6m0-4h-2v-6"],
  "╝": ["light", "m6 0v10h-6m0-4h2v-6"],
  "▷": ["light", "m1 4l6 4-6 4z"],
  "►": ["area", "m0 3l9 5-9 5z"],
  "◄": ["area", "m8 3l-9 5 9 5z"],
  "▲": ["area", "m-1 12l5-9 5 9z"],
  "▼": ["area", "m-1 4l5 9 5-9z"],
  ...Object.fromEntries(
    "▏▎▍▌▋▊▉".split("").map((glyph, at) => [glyph, ["area", `h${at + 1}v16h-${at + 1}z`]]),
  ),
};

/** The source of a regular expression for one piece of text that {@link shapeOf} can draw. */
export const SHAPE_PATTERN: string = [
  String.raw`[\u2800-\u28FF]+`,
  ...Object.keys(REPEATABLE_SHAPES).map((glyph) => `${glyph}+`),
  `[${Object.keys(SINGLE_CELL_SHAPES).join("")}]`,
].join("|");

/** The shape of a piece that matches {@link SHAPE_PATTERN}; null for other text. */
export function shapeOf(piece: string): Shape | null {
  if (/^[\u2800-\u28FF]+$/u.test(piece)) return { pen: "dots", data: braillePathData(piece) };
  const [pen, data] = REPEATABLE_SHAPES[piece.charAt(0)] ?? SINGLE_CELL_SHAPES[piece] ?? [];
  if (pen === undefined || data === undefined) return null;
  return { pen, data: data.replaceAll("W", String(piece.length * CELL_SIZE.width)) };
}

/** The bits of a braille character's left and right dot, for each of its rows. */
const DOT_BITS_BY_ROW = [
  [0x01, 0x08],
  [0x02, 0x10],
  [0x04, 0x20],
  [0x40, 0x80],
] as const;
const DOT_SPACING = 4;

/**
 * The path data for braille text. Each horizontal run of dots is one line, which the stroke's dash
 * pattern renders as separate dots.
 */
function braillePathData(piece: string): string {
  const codes = Array.from(piece, (glyph) => glyph.charCodeAt(0));
  let data = "";
  let cursor = { x: 0, y: 0 };
  for (const [row, bits] of DOT_BITS_BY_ROW.entries()) {
    const dots = codes.flatMap((code) => bits.map((bit) => ((code & bit) === 0 ? " " : "o")));
    for (const { index, 0: run } of dots.join("").matchAll(/o+/gu)) {
      const [x, y] = [(index + 0.5) * DOT_SPACING, (row + 0.5) * DOT_SPACING];
      const length = (run.length - 1) * DOT_SPACING + 1;
      data += `m${x - cursor.x} ${y - cursor.y}h${length}`;
      cursor = { x: x + length, y };
    }
  }
  return data;
}
