import { graphemesOf, widthOf } from "../text/format.ts";
import { CELL_SIZE, PEN_ATTRIBUTES, SHAPE_PATTERN, shapeOf } from "./shapes.ts";

const MARGIN = 10;
const TEXT_BASELINE_OFFSET = 12;

/** The font size at which a character of the usual monospace fonts is as wide as a terminal cell. */
const FONT_SIZE = 13.3;

/** Escapes text for XML or HTML, including attributes. Characters that XML forbids become "?". */
export function escapeMarkup(text: string): string {
  return text
    .toWellFormed()
    .replaceAll(/[\p{Cc}\uFFFE\uFFFF]/gu, "?")
    .replaceAll(/[&<>"']/gu, (character) => `&#${character.charCodeAt(0)};`);
}

/** Renders lines of terminal output, with ANSI 256-colour codes, as a self-contained SVG. */
export function renderSvg(lines: readonly string[], columns: number, title: string): string {
  return svgDocument(
    [renderPieces(splitIntoPieces(lines))],
    { columns, rows: lines.length },
    title,
  );
}

/**
 * Wraps `elements` in an SVG document, on a background the size of a terminal with these columns
 * and rows.
 */
export function svgDocument(
  elements: readonly string[],
  size: { readonly columns: number; readonly rows: number },
  title: string,
): string {
  const width = size.columns * CELL_SIZE.width + 2 * MARGIN;
  const height = size.rows * CELL_SIZE.height + 2 * MARGIN;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" role="img" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="'DejaVu Sans Mono',Menlo,Consolas,monospace" font-size="${FONT_SIZE}">`,
    `<title>${escapeMarkup(title)}</title>`,
    `<rect width="100%" height="100%" rx="6" fill="${BACKGROUND}"/>`,
    ...elements,
    "</svg>\n",
  ].join("\n");
}

/**
 * Renders {@link Piece}s of terminal output (words, symbols, lines and backgrounds) as SVG
 * elements. Box-drawing and block characters become paths, one for each line style and colour. The
 * text elements come after the paths.
 */
export function renderPieces(pieces: readonly Piece[]): string {
  const paths = new Map<string, string>();
  const texts = new Map<string, string>();
  for (const piece of pieces) {
    const [x, y] = [MARGIN + piece.column * CELL_SIZE.width, MARGIN + piece.row * CELL_SIZE.height];
    const shape = shapeOf(piece.text);
    if (shape === null) {
      const style = `fill="${piece.colour}"${piece.isBold ? ' font-weight="bold"' : ""}`;
      texts.set(
        style,
        (texts.get(style) ?? "") + textMarkup(piece.text, x, y + TEXT_BASELINE_OFFSET),
      );
    } else {
      const paint = shape.pen === "area" || shape.pen === "shade" ? "fill" : "stroke";
      const style = `${paint}="${piece.colour}" ${PEN_ATTRIBUTES[shape.pen]}`.trimEnd();
      paths.set(style, (paths.get(style) ?? "") + pathStartingAt(x, y, shape.data));
    }
  }
  // Put filled paths first: they include the backgrounds, which would otherwise cover what is drawn
  // on them.
  const fillPriority = ([style]: readonly [string, string]): number =>
    Number(style.startsWith("fill"));
  return [
    ...[...paths]
      .toSorted((left, right) => fillPriority(right) - fillPriority(left))
      .map(([style, data]) => `<path ${style} d="${data}"/>`),
    ...[...texts].map(([style, elements]) => `<g ${style}>${elements}</g>`),
  ].join("");
}

/**
 * Makes relative path data start at (x, y). Its first relative move is merged into the absolute
 * move, to save bytes.
 */
function pathStartingAt(x: number, y: number, data: string): string {
  const [move = "", right = "0", down = "0"] = /^m(-?\d+) (-?\d+)/u.exec(data) ?? [];
  return `M${x + Number(right)} ${y + Number(down)}${data.slice(move.length)}`;
}

/** Each group of words gets an explicit position and length, because fonts differ in width. */
function textMarkup(text: string, x: number, y: number): string {
  const isOneGlyph = text.length === 1 || (text.length === 2 && graphemesOf(text).length === 1);
  const lengthAttribute = isOneGlyph ? "" : ` textLength="${widthOf(text) * CELL_SIZE.width}"`;
  return `<text x="${x}" y="${y}"${lengthAttribute}>${escapeMarkup(text)}</text>`;
}

/**
 * A run of terminal cells in one row that is drawn as a unit: a few words, a symbol, a box-drawing
 * line or a background.
 */
export interface Piece {
  readonly row: number;
  readonly column: number;
  readonly text: string;
  readonly colour: string;
  readonly isBold: boolean;
}

const BACKGROUND = "#14181f";
const FOREGROUND = "#d8dee9";

/** The hex code of an xterm colour numbered 16 or above: a 6x6x6 colour cube, followed by 24 greys. */
function xtermColourToHex(colour: number): string {
  const levels = [36, 6, 1].map((stride) => {
    if (colour >= 232) return 8 + 10 * (colour - 232);
    const step = Math.floor((colour - 16) / stride) % 6;
    return step === 0 ? 0 : 55 + 40 * step;
  });
  return `#${Buffer.from(levels).toString("hex")}`;
}

const ANSI_STYLE_CODE = new RegExp(String.raw`${String.fromCharCode(27)}\[([\d;]*)m`, "u");

/**
 * Matches a symbol, such as an arrow. Symbols are often drawn in a fallback font with a different
 * width, so each symbol starts a new piece with its own position.
 */
const SYMBOL = String.raw`[\u2010-\u2BFF](?:\u200D\S|[\p{M}\p{Emoji_Modifier}])*`;
const WORD = String.raw`(?:\u200D\S|\p{M}|[^\s\u2010-\u2BFF])+`;
const PIECE_PATTERN = new RegExp(`${SHAPE_PATTERN}|(?:${SYMBOL}|${WORD})(?: ${WORD})*`, "gu");

/** Splits lines of terminal output, with ANSI 256-colour codes, into pieces. */
export function splitIntoPieces(lines: readonly string[]): Piece[] {
  return lines.flatMap((line, row) => {
    const parts = ["0", ...line.split(ANSI_STYLE_CODE)];
    const pieces: Piece[] = [];
    let column = 0;
    for (let at = 0; at < parts.length; at += 2) {
      const [code = "", text = ""] = parts.slice(at, at + 2);
      pieces.push(...piecesOfStyledText(code.split(";"), text, row, column));
      column += widthOf(text);
    }
    return pieces;
  });
}

function piecesOfStyledText(
  codes: readonly string[],
  styledText: string,
  row: number,
  startColumn: number,
): Piece[] {
  const colour = codes.at(-2) === "5" ? xtermColourToHex(Number(codes.at(-1))) : FOREGROUND;
  const hasBackground = codes.includes("48") && styledText !== "";
  const pieces = [...styledText.matchAll(PIECE_PATTERN)].map(({ index, 0: text }) => ({
    row,
    column: startColumn + widthOf(styledText.slice(0, index)),
    text,
    colour: hasBackground ? BACKGROUND : colour,
    isBold: codes[0] === "1",
  }));
  if (!hasBackground) return pieces;
  const background = {
    row,
    column: startColumn,
    text: "█".repeat(widthOf(styledText)),
    colour,
    isBold: false,
  };
  return [background, ...pieces];
}
