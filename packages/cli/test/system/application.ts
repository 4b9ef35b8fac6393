import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";

import { killOnExit } from "@quorate/testkit/process-exit";
import { onLoopback, REPOSITORY } from "./manual.ts";

/**
 * Runs a program of the manual against the cluster whose first node has `port`. Returns its exit
 * code, stderr and stdout.
 */
export async function runApplication(
  context: TestContext,
  source: string,
  port: number,
): Promise<readonly [code: number | null, errors: string, printed: string]> {
  const file = join(packageFolder(context), "application.mts");
  writeFileSync(file, onLoopback(source, port));
  return runFile(file);
}

/** A temporary folder inside the package: only a file there finds the package by its name. */
export function packageFolder(context: TestContext): string {
  const folder = mkdtempSync(join(REPOSITORY, ".quorate", "application-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Runs a program in Node.js. Returns its exit code, stderr and stdout. */
export async function runFile(
  file: string,
): Promise<readonly [code: number | null, errors: string, printed: string]> {
  const application = killOnExit(spawn(process.execPath, [file], { timeout: 60_000 }));
  const [printed, errors, [code]] = await Promise.all([
    text(application.stdout),
    text(application.stderr),
    once(application, "exit") as Promise<[number | null]>,
  ]);
  return [code, errors, printed];
}
