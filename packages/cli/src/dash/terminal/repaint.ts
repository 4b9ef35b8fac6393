import { paintedWidthOf } from "../text/format.ts";

/**
 * Starts a repaint: turns synchronized output (mode 2026) on to avoid tearing, and autowrap (mode
 * 7) off so that nothing scrolls. `END` undoes both.
 */
const BEGIN = "\u001B[?2026h\u001B[?7l";
const END = "\u001B[H\u001B[?7h\u001B[?2026l";
const ERASE_SCREEN = "\u001B[2J";
const ERASE_REST_OF_LINE = "\u001B[K";

/** What is on a terminal of this size. */
export interface Screen {
  readonly columns: number;
  readonly rows: number;
  readonly lines: readonly string[];
}

/** The output that turns `before` into `after`: only the changed lines, unless the size changed. */
export function repaint(before: Screen | null, after: Screen): string {
  const isSameSize = before?.columns === after.columns && before.rows === after.rows;
  let output = isSameSize ? "" : ERASE_SCREEN;
  for (let row = 0; row < after.rows; row += 1) {
    const line = after.lines[row] ?? "";
    if (line === (isSameSize ? (before.lines[row] ?? "") : "")) continue;
    // Do not erase after a full-width line: the cursor is still on its last cell, and that
    // character would be erased too.
    const erase = paintedWidthOf(line) < after.columns ? ERASE_REST_OF_LINE : "";
    output += `\u001B[${row + 1}H${line}${erase}`;
  }
  return output === "" ? "" : BEGIN + output + END;
}
