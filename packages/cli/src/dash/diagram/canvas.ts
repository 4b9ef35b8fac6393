import { graphemesOf, isSingleWidth, printable, widthOf } from "../text/format.ts";
import type { Paint, Tone } from "../text/paint.ts";

/**
 * A position on the canvas, normally measured in terminal character cells. Parameters named `dot`
 * use a finer unit: the dots of braille characters, which serve as pixels. See {@link DOTS_PER_CELL}.
 */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/** A rectangle of cells. */
export interface Rect extends Point {
  readonly width: number;
  readonly height: number;
}

/**
 * A named colour, or the colour assigned to a Raft term. A term's colour is used for the background
 * if `fill` is `solid`, and for the text if it is `open`.
 */
export type CellStyle = Tone | { readonly term: number; readonly fill: "solid" | "open" };

/** A braille character has two columns of four dots. */
export const DOTS_PER_CELL = { x: 2, y: 4 } as const;

const BRAILLE_BLANK = 0x28_00;
const BRAILLE_BIT_BY_DOT = [0x01, 0x08, 0x02, 0x10, 0x04, 0x20, 0x40, 0x80] as const;

/**
 * Splits `text` into one string per terminal column, with unprintable characters replaced by "?". A
 * character that is two columns wide is followed by an empty string.
 */
export function toTerminalCells(text: string): readonly string[] {
  if (isSingleWidth(text)) return text.split("");
  return graphemesOf(printable(text)).flatMap((glyph) => {
    const width = widthOf(glyph);
    // Replace a combining mark with "?", because it would merge with the cell before it.
    if (width === 0 || graphemesOf(`a${glyph}a`).length !== 3) return ["?"];
    return [glyph, ...Array.from({ length: width - 1 }, () => "")];
  });
}

/** A grid of text, with a layer of braille dots behind it. Drawing outside of it has no effect. */
export class Canvas {
  readonly width: number;
  readonly height: number;
  readonly #glyphs: (string | undefined)[];
  readonly #styles: CellStyle[];
  readonly #dots: Uint8Array;

  constructor(width: number, height: number) {
    this.width = width;
    this.height = height;
    this.#glyphs = Array<string | undefined>(width * height).fill(undefined);
    this.#styles = Array<CellStyle>(width * height).fill("plain");
    this.#dots = new Uint8Array(width * height);
  }

  /** Writes `text` and returns the column after it. */
  write({ x, y }: Point, text: string, style: CellStyle): number {
    const cells = toTerminalCells(text);
    if (!this.#contains({ x, y }, cells.length)) return x;
    if (cells.length > 0) {
      this.#eraseWideCharAt(y * this.width + x);
      this.#eraseWideCharAt(y * this.width + x + cells.length);
    }
    for (const [offset, glyph] of cells.entries()) {
      this.#glyphs[y * this.width + x + offset] = glyph;
      this.#styles[y * this.width + x + offset] = style;
    }
    return x + cells.length;
  }

  /** Sets a dot. A cell can have only one colour, so its existing dots of another colour are erased. */
  plot(dot: Point, style: CellStyle): void {
    const cell = cellAt(dot);
    if (!this.isFree(cell, 1)) return;
    const index = cell.y * this.width + cell.x;
    const existingDots = this.#styles[index] === style ? (this.#dots[index] ?? 0) : 0;
    this.#dots[index] =
      existingDots |
      (BRAILLE_BIT_BY_DOT[
        (dot.y % DOTS_PER_CELL.y) * DOTS_PER_CELL.x + (dot.x % DOTS_PER_CELL.x)
      ] ?? 0);
    this.#styles[index] = style;
  }

  /** Whether `length` cells from `start` are on the canvas and hold no text. */
  isFree(start: Point, length: number): boolean {
    if (!this.#contains(start, length)) return false;
    const first = start.y * this.width + start.x;
    for (let index = first; index < first + length; index++) {
      if (this.#glyphs[index] !== undefined) return false;
    }
    return true;
  }

  lines(paint: Paint): string[] {
    return Array.from({ length: this.height }, (_, y) => this.#renderLine(y, paint));
  }

  /**
   * Erases a wide character that spans the boundary before cell `index`, so that new text does not
   * overwrite only half of it.
   */
  #eraseWideCharAt(index: number): void {
    if (this.#glyphs[index] !== "") return;
    let [first, end] = [index, index];
    while (this.#glyphs[first] === "") first -= 1;
    while (this.#glyphs[end] === "") end += 1;
    this.#glyphs.fill(" ", first, end);
  }

  #contains({ x, y }: Point, length: number): boolean {
    return x >= 0 && y >= 0 && x + length <= this.width && y < this.height;
  }

  #renderLine(y: number, paint: Paint): string {
    let line = "";
    let sameStyleText = "";
    let style: CellStyle = "plain";
    const paintSameStyleText = (): string =>
      typeof style === "string"
        ? paint.tone(style, sameStyleText)
        : paint.term(style.term, sameStyleText, style.fill);
    for (let index = y * this.width; index < (y + 1) * this.width; index++) {
      const cellStyle = this.#styles[index] ?? "plain";
      if (cellStyle !== style) {
        line += paintSameStyleText();
        [sameStyleText, style] = ["", cellStyle];
      }
      const dots = this.#dots[index] ?? 0;
      sameStyleText +=
        this.#glyphs[index] ?? (dots === 0 ? " " : String.fromCodePoint(BRAILLE_BLANK + dots));
    }
    return line + paintSameStyleText();
  }
}

/** The cell that contains a dot. */
export function cellAt(dot: Point): Point {
  return { x: Math.floor(dot.x / DOTS_PER_CELL.x), y: Math.floor(dot.y / DOTS_PER_CELL.y) };
}
