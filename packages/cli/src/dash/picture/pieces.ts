import { widthOf } from "../text/format.ts";
import { SHAPED } from "./shapes.ts";

/** A part of a screen that is drawn in one go: a few words, a symbol, a line or a background. */
export interface Piece {
  readonly row: number;
  readonly column: number;
  readonly text: string;
  readonly colour: string;
  readonly isBold: boolean;
}

export const PAPER = "#14181f";
const INK = "#d8dee9";

/** Keyed by the SGR codes in `paint.ts`: tones, then terms. */
const COLOURS: Readonly<Record<string, string>> = {
  2: "#8591a3",
  31: "#ff6b6b",
  32: "#6fd08c",
  33: "#f0c674",
  38: "#3fb8d8",
  140: "#af87d7",
  60: "#4a5470",
  166: "#d55e00",
  74: "#56b4e9",
  214: "#e69f00",
  175: "#cc79a7",
  227: "#f0e442",
  36: "#009e73",
};

const CODE = new RegExp(String.raw`${String.fromCharCode(27)}\[([\d;]*)m`, "u");

/** Symbols often come from a fallback font of another width, so each starts a new piece. */
const SYMBOL = String.raw`[\u2010-\u2BFF]`;
const WORD = String.raw`[^\s\u2010-\u2BFF]+`;
const PIECE = new RegExp(`${SHAPED}|(?:${SYMBOL}|${WORD})(?: ${WORD})*`, "gu");

/** Splits lines painted in 256 colours into pieces. */
export function piecesOf(lines: readonly string[]): Piece[] {
  return lines.flatMap((line, row) => {
    const parts = ["0", ...line.split(CODE)];
    const pieces: Piece[] = [];
    let column = 0;
    for (let at = 0; at < parts.length; at += 2) {
      const [code = "", text = ""] = parts.slice(at, at + 2);
      pieces.push(...piecesOfRun(code.split(";"), text, row, column));
      column += columnsOf(text);
    }
    return pieces;
  });
}

function piecesOfRun(codes: readonly string[], run: string, row: number, start: number): Piece[] {
  const colour = COLOURS[codes.at(-1) ?? ""] ?? INK;
  const isSolid = codes.includes("48") && run !== "";
  const pieces = [...run.matchAll(PIECE)].map(({ index, 0: text }) => ({
    row,
    column: start + columnsOf(run.slice(0, index)),
    text,
    colour: isSolid ? PAPER : colour,
    isBold: codes[0] === "1",
  }));
  if (!isSolid) return pieces;
  const ground = { row, column: start, text: "█".repeat(columnsOf(run)), colour, isBold: false };
  return [ground, ...pieces];
}

/** Like `widthOf`, which is slow for the lines and dots that fill most of a screen. */
export function columnsOf(text: string): number {
  return /^[ -~\u2500-\u259F\u2800-\u28FF]*$/u.test(text) ? text.length : widthOf(text);
}
