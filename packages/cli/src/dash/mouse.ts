import { stripVTControlCharacters } from "node:util";

/** Presses and the wheel, in the SGR encoding (xterm's modes 1000 and 1006). Other terminals ignore it. */
export const MOUSE_ON = "\u001B[?1000h\u001B[?1006h";
export const MOUSE_OFF = "\u001B[?1006l\u001B[?1000l";

const PRESS = new RegExp(String.raw`${String.fromCharCode(27)}\[<(\d+);(\d+);(\d+)M`, "gu");
const WHEEL: Readonly<Record<string, string>> = { 64: "up", 65: "down" };

/** A key, or the line of a node. */
export type Pointed = { readonly key: string } | { readonly nodeId: string };

/** What the mouse reports in `input` mean on a screen of `lines`. */
export function pointedAt(input: string, lines: readonly string[]): Pointed[] {
  return [...input.matchAll(PRESS)].flatMap(([, button = "", column, row]) => {
    const key = WHEEL[button];
    if (key !== undefined) return { key };
    return button === "0"
      ? clicked(lines.map(stripVTControlCharacters), Number(column) - 1, Number(row) - 1)
      : [];
  });
}

/** Also in their ASCII forms. */
const KEYS_BY_LABEL: Readonly<Record<string, string>> = {
  Enter: "enter",
  Esc: "escape",
  "←": "left",
  "<": "left",
  "→": "right",
  ">": "right",
  "↑": "up",
  "^": "up",
  "↓": "down",
  v: "down",
};

function clicked(lines: readonly string[], column: number, row: number): Pointed[] {
  const line = lines[row] ?? "";
  // The tabs and the keys stand from the last rule on: each begins with its key, and two spaces part them.
  const footerRow = lines.findLastIndex((text) => /^[─-]/u.test(text));
  if (row < footerRow || footerRow < 0) {
    const nodeId = /^[ ▸>] (\S+)/u.exec(line)?.[1];
    return nodeId === undefined ? [] : [{ nodeId }];
  }
  const items = [...line.matchAll(/(\[\]|[^\s([─-]+)(?: [a-z]\w*)+/gu)];
  const item = items.find(({ index, 0: text }) => index <= column && column < index + text.length);
  if (item?.[1] === undefined) return [];
  // Two signs are two keys.
  const label = item[1].length === 2 ? item[1].charAt(column === item.index + 1 ? 1 : 0) : item[1];
  return [{ key: KEYS_BY_LABEL[label] ?? label }];
}
