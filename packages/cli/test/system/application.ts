import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

export const REPOSITORY: string = fileURLToPath(new URL("../../../..", import.meta.url));

/** The programs in a page of the manual, by its path in the repository. */
export function programsOf(page: string): string[] {
  const markdown = readFileSync(join(REPOSITORY, page), "utf8");
  return [...markdown.matchAll(/^```ts\n(?<program>.*?)^```$/gmsu)].map(
    ({ groups }) => groups?.["program"] ?? "",
  );
}

/**
 * Runs a program of the manual against the cluster whose first node has `port`. How it ended: its exit code,
 * what it said to stderr, and what it printed.
 */
export async function runApplication(
  context: TestContext,
  source: string,
  port: number,
): Promise<readonly [code: number | null, errors: string, printed: string]> {
  // Only a file of the package finds the package by its name.
  const folder = mkdtempSync(join(REPOSITORY, ".quorate", "application-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "application.mts");
  // Every address: the cluster of `npm start` may be running at those of the documents.
  writeFileSync(file, source.replaceAll(/127\.0\.0\.1:700\d/gu, `127.0.0.1:${port}`));
  return runFile(file);
}

/** Runs a program in Node.js: its exit code, what it said to stderr, and what it printed. */
export async function runFile(
  file: string,
): Promise<readonly [code: number | null, errors: string, printed: string]> {
  const application = spawn(process.execPath, [file], { timeout: 60_000 });
  const [printed, errors, [code]] = await Promise.all([
    text(application.stdout),
    text(application.stderr),
    once(application, "exit") as Promise<[number | null]>,
  ]);
  return [code, errors, printed];
}
