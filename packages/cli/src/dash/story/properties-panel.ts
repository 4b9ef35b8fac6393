import type { Violations } from "@quorate/node/playback";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { FRAME_ROWS, panel } from "../widgets/layout.ts";

const PROPERTIES = [
  ["Election Safety", "a term has at most one leader"],
  ["Leader Append-Only", "a leader never deletes or overwrites its entries"],
  ["Log Matching", "logs that share an entry are equal up to it"],
  ["Leader Completeness", "every later leader has each committed entry"],
  ["State Machine Safety", "no two nodes apply different entries at one index"],
] as const;

const LABEL_WIDTH = 25;

/** Lists the properties of Raft's Figure 3, each with its meaning or with its first violation. */
export function propertiesPanel(
  violations: Violations,
  columns: number,
  paint: Paint,
): readonly string[] {
  const textSize = { columns: columns - LABEL_WIDTH - 2, rows: Infinity };
  const lines = PROPERTIES.flatMap(([name, meaning]) => {
    const violation = violations.get(name);
    const holds = violation === undefined;
    const label = ` ${holds ? "✓" : "✗"} ${name}`;
    return wrapWords([printable(violation ?? meaning)], textSize).map(
      (text, row) =>
        paint.tone(holds ? "good" : "bad", (row === 0 ? label : "").padEnd(LABEL_WIDTH)) +
        paint.tone(holds ? "plain" : "bold", text),
    );
  });
  const heading = {
    title: "Figure 3",
    caption: violations.size === 0 ? "all five hold" : `${violations.size} of 5 violated`,
  };
  return panel(heading, { columns, rows: lines.length + FRAME_ROWS }, paint, () => lines);
}
