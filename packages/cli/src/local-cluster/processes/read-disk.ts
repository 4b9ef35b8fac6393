import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import type { DiskReading } from "@quorate/node/playback";
import { errorText } from "@quorate/wire/text";

/**
 * Reads the Raft state in a stopped node's data directory. A child process does the work, so that a
 * long log does not block the caller. Never rejects.
 */
export async function readDisk(directory: string, signal: AbortSignal): Promise<DiskReading> {
  try {
    const scratch = await mkdtemp(join(tmpdir(), "quorate-data-"));
    try {
      return await runJob(directory, scratch, signal);
    } finally {
      await rm(scratch, { recursive: true, force: true });
    }
  } catch (error) {
    return { problem: errorText(error) };
  }
}

async function runJob(
  directory: string,
  scratch: string,
  signal: AbortSignal,
): Promise<DiskReading> {
  signal.throwIfAborted();
  const program = fileURLToPath(import.meta.resolve("#cli-jobs"));
  const child = spawn(process.execPath, [program, "read-disk", directory, scratch], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  // Not spawn's own `signal`, which reports the abort while the child may still write to `scratch`.
  signal.addEventListener("abort", () => child.kill("SIGKILL"));
  const [stdout, stderr] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, "close"),
  ]);
  if (child.exitCode === 0) return JSON.parse(stdout) as DiskReading;
  return { problem: stderr === "" ? `the reader was ended by ${child.signalCode}` : stderr };
}
