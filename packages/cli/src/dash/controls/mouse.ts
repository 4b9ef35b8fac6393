import { stripVTControlCharacters } from "node:util";
import { toTerminalCells } from "../diagram/canvas.ts";

/**
 * The escape sequence that asks the terminal to report clicks and wheel movements (xterm mode
 * 1000), in the format that this file parses (SGR, mode 1006). Not every terminal supports it.
 */
export const MOUSE_ON = "\u001B[?1000h\u001B[?1006h";
export const MOUSE_OFF = "\u001B[?1006l\u001B[?1000l";

const BUTTON_PRESS_PATTERN = new RegExp(
  String.raw`${String.fromCharCode(27)}\[<(\d+);(\d+);(\d+)M`,
  "gu",
);
const KEYS_BY_WHEEL_BUTTON: Readonly<Record<string, string>> = { 64: "up", 65: "down" };

/** What a mouse action stands for: a press of a keyboard key, or the selection of a node. */
export type MouseTarget = { readonly key: string } | { readonly nodeId: string };

/**
 * Parses the mouse events in the terminal's `input`, and returns the key press or node that each
 * stands for. `lines` is the text on the screen, which shows what was clicked.
 */
export function mouseTargets(input: string, lines: readonly string[]): MouseTarget[] {
  return [...input.matchAll(BUTTON_PRESS_PATTERN)].flatMap(([, button = "", column, row]) => {
    const key = KEYS_BY_WHEEL_BUTTON[button];
    if (key !== undefined) return { key };
    return button === "0"
      ? clickTargets(lines.map(toOneCharPerCell), Number(column) - 1, Number(row) - 1)
      : [];
  });
}

/**
 * Rewrites a line so that each terminal cell is exactly one UTF-16 code unit. A column number is
 * then a string index.
 */
function toOneCharPerCell(line: string): string {
  return toTerminalCells(stripVTControlCharacters(line))
    .map((cell) => (cell.length === 1 ? cell : "?"))
    .join("");
}

/** Maps the key labels in the footer, in both Unicode and ASCII forms, to key names. */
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

function clickTargets(lines: readonly string[], column: number, row: number): MouseTarget[] {
  const line = lines[row] ?? "";
  // The footer starts at the last horizontal rule, and lists tabs and shortcuts. Each item is a
  // keyboard key and its description, such as "q quit". Two spaces separate the items.
  const footerRow = lines.findLastIndex((text) => /^[─-]/u.test(text));
  if (row < footerRow || footerRow < 0) {
    const nodeId = clickedTableNode(lines, column, row) ?? clickedDiagramNode(lines, column, row);
    return nodeId === undefined ? [] : [{ nodeId }];
  }
  const items = [...line.matchAll(/(\[\]|[^\s(:[─-]+)(?:[ :][a-z]\w*)+/gu)];
  const item = items.find(({ index, 0: text }) => index <= column && column < index + text.length);
  if (item?.[1] === undefined) return [];
  // A two-character label such as "↑↓" names two keyboard keys. Use the second key if its character
  // was clicked, and otherwise the first.
  const label = item[1].length === 2 ? item[1].charAt(column === item.index + 1 ? 1 : 0) : item[1];
  return [{ key: KEYS_BY_LABEL[label] ?? label }];
}

/**
 * Finds the node whose table row was clicked. A row starts at its panel's left edge, with the
 * selection marker and the node's name.
 */
function clickedTableNode(
  lines: readonly string[],
  column: number,
  row: number,
): string | undefined {
  const line = lines[row] ?? "";
  const panelLeftColumn = line.slice(0, column + 1).search(/(?<=^|[│|])[│|](?!.*[│|]{2})/u);
  // Ignore clicks in the "Cluster" panel, which holds a diagram of the nodes. In ASCII mode, a
  // node's box at the left edge of that panel would be mistaken for a table row.
  const topEdge = lines
    .slice(0, row)
    .findLast((text) => /[╭+]/u.test(text.charAt(panelLeftColumn)));
  if (topEdge?.startsWith("Cluster ", panelLeftColumn + 3) === true) return undefined;
  return /^[│|][ ▸>] (\w\S*)/u.exec(line.slice(Math.max(0, panelLeftColumn)))?.[1];
}

const NODE_BOX_TOP_PATTERN = /[╭╔+#][ ▸>](\S+) [^╮╗+#]*[╮╗+#]/gu;
const NODE_BOX_MAX_ROWS = 6;
const NODE_LABEL_PATTERN = /[ ▸>][^\s▸>](\S+) T\d+/gu;

/**
 * Finds the node that was clicked in the diagram. A node is drawn as a box with its name in the top
 * edge, or as a one-line label.
 */
function clickedDiagramNode(
  lines: readonly string[],
  column: number,
  row: number,
): string | undefined {
  const line = lines[row] ?? "";
  const matchAtColumn = (text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].find(
      ({ index, 0: found }) => index <= column && column < index + found.length,
    );
  for (let top = row; top > row - NODE_BOX_MAX_ROWS; top -= 1) {
    const box = matchAtColumn(lines[top] ?? "", NODE_BOX_TOP_PATTERN);
    if (box !== undefined && /[╭╔│║╎╰╚+#|H:]/u.test(line.charAt(box.index))) return box[1];
  }
  return matchAtColumn(line, NODE_LABEL_PATTERN)?.[1];
}
