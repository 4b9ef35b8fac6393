import { graphemesOf, widthOf } from "./format.ts";

const CELL = { width: 8.4, height: 18, baseline: 13.5 } as const;
const MARGIN = 10;
const INK = "#d8dee9";
const PAPER = "#14181f";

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

/** Escapes text for XML or HTML, including attributes. Characters that XML forbids become "?". */
export function escapeMarkup(text: string): string {
  return text
    .toWellFormed()
    .replaceAll(/[\p{Cc}\uFFFE\uFFFF]/gu, "?")
    .replaceAll(/[&<>"']/gu, (sign) => `&#${sign.charCodeAt(0)};`);
}

/** Renders lines painted in 256 colours as a self-contained SVG. */
export function svgOf(lines: readonly string[], columns: number, title: string): string {
  const width = Math.ceil(columns * CELL.width) + 2 * MARGIN;
  const height = lines.length * CELL.height + 2 * MARGIN;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" role="img" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="'DejaVu Sans Mono',Menlo,Consolas,monospace" font-size="14">`,
    `<title>${escapeMarkup(title)}</title>`,
    `<rect width="100%" height="100%" rx="6" fill="${PAPER}"/>`,
    ...lines.map((line, row) => lineMarkup(line, MARGIN + row * CELL.height)),
    "</svg>\n",
  ].join("\n");
}

function lineMarkup(line: string, top: number): string {
  const parts = ["0", ...line.split(CODE)];
  let markup = "";
  let column = 0;
  for (let at = 0; at < parts.length; at += 2) {
    const [code = "", text = ""] = parts.slice(at);
    markup += runMarkup(code.split(";"), text, column, top);
    column += widthOf(text);
  }
  return markup;
}

/** Each group of words gets an explicit position and length, because fonts differ in width. */
function runMarkup(codes: readonly string[], text: string, start: number, top: number): string {
  const colour = COLOURS[codes.at(-1) ?? ""] ?? INK;
  const isSolid = codes.includes("48");
  const xOf = (column: number): string => (MARGIN + column * CELL.width).toFixed(1);
  const lengthOf = (piece: string): string => (widthOf(piece) * CELL.width).toFixed(1);
  const style = `y="${top + CELL.baseline}" fill="${isSolid ? PAPER : colour}"${codes[0] === "1" ? ' font-weight="bold"' : ""}`;
  const pieces = [...text.matchAll(/\S+(?: \S+)*/gu)].map(({ index, 0: piece }) => {
    const fitted =
      graphemesOf(piece).length > 1
        ? ` textLength="${lengthOf(piece)}" lengthAdjust="spacingAndGlyphs"`
        : "";
    return `<text x="${xOf(start + widthOf(text.slice(0, index)))}" ${style}${fitted}>${escapeMarkup(piece)}</text>`;
  });
  const ground = `<rect x="${xOf(start)}" y="${top}" width="${lengthOf(text)}" height="${CELL.height}" fill="${colour}"/>`;
  return (isSolid ? ground : "") + pieces.join("");
}
