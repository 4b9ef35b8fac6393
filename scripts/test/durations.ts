import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { isSystemTest, tierOf } from "./test-files.ts";

/** Seconds by test file. */
export type Durations = ReadonlyMap<string, number>;

/** A long file that started last would leave the other processes with nothing to do. */
export function longestFirst(files: readonly string[], known: Durations): string[] {
  const secondsOf = (file: string): number => known.get(file) ?? typicalSeconds(file);
  return files.toSorted((one, other) => secondsOf(other) - secondsOf(one));
}

/** For a file that has never run here, as in a fresh clone. */
function typicalSeconds(file: string): number {
  const seconds = /\.slow\.|\/proof\//u.test(file) ? 15 : tierOf(file) === "fast" ? 0.5 : 2;
  return isSystemTest(file) ? seconds + 8 : seconds;
}

/** Reads what {@link saveDurations} wrote, and skips any other line. */
export function readDurations(path: string): Durations {
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  const lines = [...text.matchAll(/^(\d+\.\d)\t\w+\t(.+)$/gmu)];
  return new Map(lines.map(([, seconds, file = ""]) => [file, Number(seconds)]));
}

/** Updates the table at `path`: seconds, tier and file, longest first. Drops deleted files. */
export function saveDurations(path: string, measured: Durations): void {
  const lines = [...new Map([...readDurations(path), ...measured])]
    .filter(([file]) => existsSync(file))
    .sort(([, one], [, other]) => other - one)
    .map(([file, seconds]) => `${seconds.toFixed(1)}\t${tierOf(file)}\t${file}\n`);
  // Another run may read it at the same time.
  const tempPath = `${path}.${process.pid}`;
  writeFileSync(tempPath, lines.join(""));
  renameSync(tempPath, path);
}
