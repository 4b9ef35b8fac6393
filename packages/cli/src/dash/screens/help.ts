import { fit, truncate } from "../format.ts";
import { type Binding, KEYMAP, keyLabel } from "../keymap.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";

/** The help page: every key and symbol. */
export function helpLines(
  size: { readonly columns: number; readonly rows: number },
  paint: Paint,
  firstRow = 0,
): readonly string[] {
  const lines = [
    rule("Keys", "Esc closes this page", size.columns, paint),
    ...KEYMAP.browse.map(keyLine),
    rule("Nodes", "", size.columns, paint),
    ...NODE_SIGNS,
    rule("Log: one column per entry, one colour per term", "", size.columns, paint),
    ...LOG_SIGNS,
  ];
  return lines
    .slice(firstRow, firstRow + size.rows)
    .map((line) => (line.startsWith(" ") ? cut(line, size) : line));
}

function cut(line: string, size: { readonly columns: number }): string {
  return truncate(line, size.columns);
}

function keyLine({ keys, help }: Binding): string {
  return ` ${fit(keys.map(keyLabel).join(" "), 14)} ${help}`;
}

const NODE_SIGNS = [
  " ★ LEADER  ● follower  ◇ learner  ◐ candidate (pre: in the pre-vote phase)",
  " ✗ down: connection refused   ‖ silent: connected, but not responding",
  " ? lost: unreachable   ≠ cut off: on the minority side of a partition",
  " 12? last known value, from before contact was lost   ♥ heartbeat interval",
];

const LOG_SIGNS = [
  " 7 committed entry (last digit of its term)   ⁷ uncommitted entry",
  " · missing   ░ compacted, or term unknown",
  " ! conflicts with the leader's entry, and will be replaced",
  " Under load, a column is many entries:  T7 ━━ committed   ╌╌ uncommitted",
  " Below a log: c its commitIndex, m and n the leader's matchIndex and nextIndex",
  " * two or more of c, m and n in the same column",
];

/** Total number of lines on the page. */
export const HELP_ROWS: number = KEYMAP.browse.length + NODE_SIGNS.length + LOG_SIGNS.length + 3;
