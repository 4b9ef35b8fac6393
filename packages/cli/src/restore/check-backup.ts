import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

import type { BackupErrorCode, BackupSummary } from "@quorate/wire/backup";
import { BackupError } from "@quorate/wire/backup";

import { throwIfInterrupted } from "../process/interrupts.ts";
import { CommandError } from "../shell/errors.ts";

/** As packages/node/src/lab/check-backup.ts defines it. */
type Verdict = { summary: BackupSummary } | { code: BackupErrorCode; message: string };

/**
 * Checks a backup in the helper program, which has the node's loader.
 *
 * @throws BackupError, or the error of `input`.
 */
export async function checkBackup(
  input: AsyncIterable<Uint8Array | string>,
  onBytes: (bytes: number) => void,
): Promise<BackupSummary> {
  const program = fileURLToPath(import.meta.resolve("#lab"));
  const child = spawn(process.execPath, [program, "check-backup"]);
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  // The helper stops reading as soon as it has rejected the file.
  child.stdin.on("error", () => undefined);
  try {
    for await (const chunk of input) {
      const error = await new Promise((resolve) => child.stdin.write(chunk, resolve));
      if (error instanceof Error) break;
      onBytes(chunk.length);
    }
  } finally {
    child.stdin.end();
  }
  const [stdout, stderr] = await ended;
  throwIfInterrupted(child.signalCode);
  if (child.exitCode !== 0) {
    const why = [child.signalCode === null ? stderr : `the check was ended by ${child.signalCode}`];
    throw new CommandError("failed", "the backup could not be checked", { why });
  }
  const verdict = JSON.parse(stdout) as Verdict;
  if ("summary" in verdict) return verdict.summary;
  throw new BackupError(verdict.code, verdict.message);
}
