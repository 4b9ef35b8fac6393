/**
 * Helper program for the `quorate` command. Takes a job name and its arguments, and prints the
 * result as JSON, or the error on stderr.
 */
import { rmSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import type { ArchiveJob, BackupErrorCode, BackupSummary } from "@quorate/wire/backup";
import { BackupDecoder, BackupError } from "@quorate/wire/backup";
import { errorText } from "@quorate/wire/text";
import type { DirectoryReport } from "../inspection/directory-report.ts";
import { type DiskReading, readDiskState } from "../inspection/disk-state.ts";
import { inspectDirectory } from "../inspection/inspect-directory.ts";
import { finishBackupContent } from "../kv/snapshot/backup-content.ts";
import { KvRestorer } from "../kv/snapshot/kv-restorer.ts";
import type { StorageErrorRecord } from "../storage/failures/storage-error.ts";
import { StorageError, toErrorRecord } from "../storage/failures/storage-error.ts";
import { runArchiveJob } from "../archive/archive-program.ts";
import { checkApp } from "./check-app.ts";

// A hang-up reaches the command's whole process group.
if (process.env["QUORATE_NOHUP"] === "1") process.on("SIGHUP", () => undefined);

async function run([
  job,
  firstArg = "",
  secondArg = "",
  thirdArg = "",
]: readonly string[]): Promise<unknown> {
  if (job === "check-backup") return await checkBackup(process.stdin);
  if (job === "check-app") return await checkApp(firstArg, secondArg);
  if (job === "archive") return await runArchiveJob(JSON.parse(firstArg) as ArchiveJob);
  if (job === "read-disk") return await readDisk(firstArg, secondArg);
  if (job === "inspect" || job === "verify") {
    return await inspectOrVerifyData(firstArg, secondArg, job === "verify", Number(thirdArg));
  }
  // Loaded last, so that the jobs above do not pay for the Raft core and the stepped cluster.
  const { runLabJob } = await import("../lab/lab-jobs.ts");
  return await runLabJob(job, firstArg, secondArg, thirdArg);
}

try {
  process.stdout.write(JSON.stringify((await run(process.argv.slice(2))) ?? null));
} catch (error) {
  process.stderr.write(errorText(error));
  process.exitCode = 1;
}

/**
 * Implements `quorate snapshot status`. Validates a backup as a restore would, but does not build a
 * store from it.
 */
async function checkBackup(
  input: AsyncIterable<Uint8Array>,
): Promise<{ summary: BackupSummary } | { code: BackupErrorCode; message: string }> {
  const validator = new KvRestorer(null);
  const decoder = new BackupDecoder((content) => validator.write(content));
  try {
    for await (const chunk of input) decoder.write(chunk);
    const summary = decoder.finish();
    finishBackupContent(validator, summary.header);
    return { summary };
  } catch (error) {
    if (error instanceof BackupError) return { code: error.code, message: error.message };
    throw error;
  }
}

/** Reads a stopped node's disk for the dashboard. */
async function readDisk(directory: string, scratchDirectory: string): Promise<DiskReading> {
  // The other nodes are in a failover, and this one may be starting again.
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  try {
    return await readDiskState(directory, scratchDirectory);
  } finally {
    rmSync(scratchDirectory, { recursive: true, force: true });
  }
}

/** Implements `quorate data`. Sends each new percentage of progress to the parent process. */
async function inspectOrVerifyData(
  directory: string,
  scratchDirectory: string,
  verifiesContent: boolean,
  entryCount: number,
): Promise<{ report: DirectoryReport } | { refusal: StorageErrorRecord }> {
  let sentPercent = -1;
  const onProgress = (fraction: number): void => {
    const percent = Math.floor(100 * fraction);
    if (percent !== sentPercent) process.send?.(percent, () => undefined);
    sentPercent = percent;
  };
  try {
    return {
      report: await inspectDirectory({
        directory,
        scratchDirectory,
        verifiesContent,
        entryCount,
        onProgress,
      }),
    };
  } catch (error) {
    if (error instanceof StorageError) return { refusal: toErrorRecord(error) };
    throw error;
  } finally {
    // The parent `quorate` command also removes the scratch directory, but cannot if it was killed.
    rmSync(scratchDirectory, { recursive: true, force: true });
  }
}
