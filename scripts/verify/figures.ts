/** The README's headline figures are those of the tables in docs/reference/performance.md. */
import { readFileSync } from "node:fs";

const README = "README.md";
const PERFORMANCE = "docs/reference/performance.md";

interface Figure {
  /** The words that follow the number in the README. */
  readonly words: string;
  /** The first cell of its row in the performance page. */
  readonly row: string;
  /** The heading of its column. */
  readonly column: string;
}

const FIGURES: readonly Figure[] = [
  { words: "writes per second", row: "put, 256 clients", column: "per second" },
  { words: "linearizable reads per second", row: "get, 256 clients", column: "per second" },
  { words: "ms after the leader is killed", row: "the leader is killed", column: "p50" },
];

const NUMBER = String.raw`\d[\d,]*(?:\.\d+)?`;

export function checkFigures(): string {
  const faults = mismatchedFigures(readFileSync(README, "utf8"), readFileSync(PERFORMANCE, "utf8"));
  return faults.join("\n");
}

/** One message for each figure that differs between the two texts, or is missing from either. */
export function mismatchedFigures(readme: string, performance: string): string[] {
  const prose = readme.replace(/\s+/gu, " ");
  return FIGURES.flatMap(({ words, row, column }) => {
    const claimed = new RegExp(`(${NUMBER}) ${words}`, "u").exec(prose)?.[1];
    const measured = new RegExp(NUMBER, "u").exec(findCell(performance, row, column) ?? "")?.[0];
    if (claimed === undefined) return [`${README}: no figure for "${words}"`];
    if (measured === undefined) return [`${PERFORMANCE}: no figure for "${row}" in "${column}"`];
    if (claimed === measured) return [];
    return [`${README}: claims ${claimed} ${words}, but ${PERFORMANCE} has ${measured}`];
  });
}

function findCell(markdown: string, row: string, column: string): string | undefined {
  for (const [table] of markdown.matchAll(/(?:^\|.*\n?)+/gmu)) {
    const [heading = [], ...rows] = table.split("\n").map(splitCells);
    const cell = rows.find(([first]) => first === row)?.[heading.indexOf(column)];
    if (cell !== undefined) return cell;
  }
  return undefined;
}

function splitCells(line: string): string[] {
  return line
    .split("|")
    .slice(1, -1)
    .map((cell) => cell.trim());
}
