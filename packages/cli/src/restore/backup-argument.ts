import { createWriteStream, rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { BackupError } from "@quorate/wire/backup";
import { openBackup, type OpenedBackup } from "@quorate/wire/founding";
import { ProgressLine } from "../output/progress-line.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";

/** What `--from -` stands for. */
export const STDIN_PATH = "/dev/stdin";

/**
 * Verifies the file of `--from`, before anything is started, deleted or reserved.
 *
 * @throws CommandError `failed`.
 */
export async function openBackupArgument(
  context: CommandContext,
  path: string,
): Promise<OpenedBackup> {
  if (path === "-" || path === STDIN_PATH) return openPipedBackup(context);
  using line = new ProgressLine(context.stderr, context.options.quiet);
  let share = 0;
  line.show(() => `  verifying the backup: ${Math.floor(100 * share)} %`);
  try {
    return await openBackup(path, { onProgress: (bytes, total) => (share = bytes / total) });
  } catch (error) {
    throw unreadableBackup(path, error);
  }
}

/** Standard input must be kept, because every node needs it. */
async function openPipedBackup(context: CommandContext): Promise<OpenedBackup> {
  let folder: string | null = null;
  const remove = (): void => {
    if (folder !== null) rmSync(folder, { recursive: true, force: true });
  };
  // Ctrl-C exits at once, and must not leave the cluster's data in the temporary folder.
  process.once("exit", remove);
  try {
    folder = await mkdtemp(join(tmpdir(), "quorate-restore-"));
    const path = join(folder, "backup");
    await pipeline(context.stdin, createWriteStream(path, { mode: 0o600 }));
    return await openBackup(path);
  } catch (error) {
    if (error instanceof BackupError) throw unreadableBackup("standard input", error);
    throw new CommandError("failed", `cannot keep standard input in ${tmpdir()}`, {
      why: [(error as Error).message],
      try: ["set TMPDIR to a folder with enough space, or name a file"],
      cause: error,
    });
  } finally {
    process.off("exit", remove);
    remove();
  }
}

/** Returns other errors unchanged. */
export function unreadableBackup(path: string, error: unknown): unknown {
  if (!(error instanceof BackupError)) return error;
  return new CommandError("failed", `cannot restore ${path}: ${error.message}`, {
    why: ["nothing was restored"],
    try: ["quorate snapshot status FILE   (checks another backup)"],
    cause: error,
  });
}
