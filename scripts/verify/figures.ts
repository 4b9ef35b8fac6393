/** The README's headline figures are those of the tables in docs/reference/performance.md. */
import { readFileSync } from "node:fs";

const README = "README.md";
const PERFORMANCE = "docs/reference/performance.md";

export function checkFigures(): string {
  const faults = mismatchedFigures(readFileSync(README, "utf8"), readFileSync(PERFORMANCE, "utf8"));
  return faults.join("\n");
}

/** One message for each cell in the README's "Figures" that the performance page does not have in the same row and column. */
export function mismatchedFigures(readme: string, performance: string): string[] {
  const claimed = readCells(
    readme.split(/^## /mu).find((part) => part.startsWith("Figures")) ?? "",
  );
  if (claimed.size === 0) return [`${README}: no table under "Figures"`];
  const measured = readCells(performance);
  return [...claimed]
    .filter(([place, cell]) => measured.get(place) !== cell)
    .map(
      ([place, cell]) =>
        `${README}: claims ${cell} for ${place}, but ${PERFORMANCE} has ${measured.get(place) ?? "no such figure"}`,
    );
}

/** The cells of all tables, by the names of their row and column. */
function readCells(markdown: string): Map<string, string> {
  const cells = new Map<string, string>();
  for (const [table] of markdown.matchAll(/(?:^\|.*\n?)+/gmu)) {
    const [heading = [], , ...rows] = table.split("\n").map(splitCells);
    for (const [row, ...values] of rows) {
      for (const [at, value] of values.entries()) {
        cells.set(`"${row}" in "${heading[at + 1]}"`, value);
      }
    }
  }
  return cells;
}

function splitCells(line: string): string[] {
  return line
    .split("|")
    .slice(1, -1)
    .map((cell) => cell.trim());
}
