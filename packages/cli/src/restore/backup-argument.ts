import { createWriteStream, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import type { ArchiveGoal, ArchiveRefusal, RestoredArchive } from "@quorate/wire/backup";
import { BackupError } from "@quorate/wire/backup";
import { openBackup, type OpenedBackup } from "@quorate/wire/founding";
import { ProgressLine } from "../output/progress-line.ts";
import type { CommandContext } from "../input/context.ts";
import type { PointInTimeFlags } from "../input/point-in-time.ts";
import { makeScratchFolder } from "../process/scratch-folder.ts";
import { CommandError } from "../shell/errors.ts";
import { findArchive, runArchiveJob } from "./archive-job.ts";
import { restoreRefusedError, timeText } from "./archive-wording.ts";

/** The path that represents standard input, which the user selects with `--from -`. */
export const STDIN_PATH = "/dev/stdin";

/**
 * The backup that the `--from` option selects: a backup file, or a point in time in an archive. An
 * archive is a continuous backup of the cluster's log.
 */
export interface BackupArgument extends OpenedBackup {
  /** The absolute path of the backup file, or the location of the archive. */
  readonly path: string;
  /**
   * The flag that selects this point in time, with a leading space, such as ` --to-rev 42`. The CLI
   * appends the flag to the commands that it suggests. Empty if neither `--to` nor `--to-rev` was
   * given.
   */
  readonly pointInTimeFlag: string;
  /** Null for a backup file. */
  readonly archive: RestoredArchive | null;
}

/**
 * Opens the backup that `--from` selects. A backup file is verified, and an archive is replayed up
 * to the requested point. Call this before starting or changing any node, so that a bad backup has
 * no effect. Returns null if `--from` was not given.
 * @throws CommandError
 */
export async function openBackupArgument(
  context: CommandContext,
  { from, to, toRev }: PointInTimeFlags & { readonly from?: string },
): Promise<BackupArgument | null> {
  const location = from === undefined ? null : await findArchive(from, context.environment);
  if (location !== null) {
    return openArchive(context, location, { revision: toRev, timeMs: to?.getTime() });
  }
  if (to !== undefined || toRev !== undefined) {
    throw new CommandError(
      "usage",
      `${to === undefined ? "--to-rev" : "--to"} needs --from with an archive`,
      {
        why: from === undefined ? [] : [`${from} is neither a directory nor s3://BUCKET/PREFIX`],
      },
    );
  }
  if (from === undefined) return null;
  const path = from === "-" ? STDIN_PATH : resolve(from);
  const backup = await (path === STDIN_PATH ? openPipedBackup(context) : openFile(context, from));
  return { ...backup, path, pointInTimeFlag: "", archive: null };
}

function openArchive(
  context: CommandContext,
  location: string,
  goal: ArchiveGoal,
): Promise<BackupArgument> {
  return withTemporaryFile("the replayed state", async (path) => {
    const archive = await runArchiveJob<RestoredArchive | ArchiveRefusal>(context, location, {
      goal,
      path,
    });
    if (archive.kind !== "restored") throw restoreRefusedError(location, archive);
    const { revision, timeMs } = goal;
    // Use the absolute time, because "10m ago" would select another state when the command is
    // repeated.
    const timeFlag = timeMs === undefined ? "" : ` --to ${timeText(timeMs)}`;
    const pointInTimeFlag = revision === undefined ? timeFlag : ` --to-rev ${revision}`;
    const backup = await openFile(context, path);
    const isNewest = pointInTimeFlag === "";
    return { ...backup, path: location, pointInTimeFlag, archive, later: archive.later, isNewest };
  });
}

async function openFile(context: CommandContext, path: string): Promise<OpenedBackup> {
  using progress = new ProgressLine(context.stderr, context.options.quiet);
  let fraction = 0;
  progress.show(() => `  verifying the backup: ${Math.floor(100 * fraction)} %`);
  try {
    return await openBackup(path, { onProgress: (bytes, total) => (fraction = bytes / total) });
  } catch (error) {
    throw toUnreadableBackupError(path, error);
  }
}

/**
 * Opens a backup from standard input. The input is first copied to a temporary file, because a pipe
 * can be read only once, and the backup must be uploaded to each node.
 */
function openPipedBackup(context: CommandContext): Promise<OpenedBackup> {
  return withTemporaryFile("standard input", async (path) => {
    await pipeline(context.stdin, createWriteStream(path, { mode: 0o600 }));
    return await openBackup(path);
  });
}

/**
 * Calls `open` with the path of a temporary file, and unlinks the file when `open` returns.
 * Descriptors that `open` has opened stay valid.
 */
async function withTemporaryFile<T>(
  contentDescription: string,
  open: (path: string) => Promise<T>,
): Promise<T> {
  let folder: string | null = null;
  const removeFolder = (): void => {
    if (folder !== null) rmSync(folder, { recursive: true, force: true });
  };
  // Ctrl-C exits at once, and must not leave the cluster's data in the temporary folder.
  process.once("exit", removeFolder);
  try {
    folder = await makeScratchFolder("restore");
    return await open(join(folder, "backup"));
  } catch (error) {
    if (error instanceof BackupError || error instanceof CommandError) {
      throw toUnreadableBackupError(contentDescription, error);
    }
    throw new CommandError("failed", `cannot keep ${contentDescription} in ${tmpdir()}`, {
      why: [(error as Error).message],
      try: ["set TMPDIR to a folder with enough space"],
      cause: error,
    });
  } finally {
    process.off("exit", removeFolder);
    removeFolder();
  }
}

/** Turns a BackupError into a CommandError. Returns other errors unchanged. */
export function toUnreadableBackupError(path: string, error: unknown): unknown {
  if (!(error instanceof BackupError)) return error;
  return new CommandError("failed", `cannot restore ${path}: ${error.message}`, {
    why: ["nothing was restored"],
    try: [
      error.code === "unsupportedVersion"
        ? "upgrade Quorate, and repeat this command"
        : "quorate snapshot status FILE   (checks another backup)",
    ],
    cause: error,
  });
}
