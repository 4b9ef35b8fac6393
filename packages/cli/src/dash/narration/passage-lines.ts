import { wrapWords } from "../text/sentences.ts";
import type { Passage } from "./audience.ts";

const MARKS: Readonly<Record<Passage["kind"], string>> = {
  title: "",
  text: "",
  legend: "  ",
  logs: "  ",
  simulated: "  ",
  quote: "  > ",
  check: "✓ ",
};

/** Formats a passage as plain lines. Everything except logs is wrapped to `columns`. */
export function passageLines({ kind, text }: Passage, columns: number): string[] {
  const mark = MARKS[kind];
  const lines =
    kind === "logs" || kind === "simulated"
      ? text.split("\n")
      : wrapWords([text], { columns: columns - mark.length, rows: Infinity });
  return lines.map((line, at) => (at === 0 ? mark : " ".repeat(mark.length)) + line);
}
